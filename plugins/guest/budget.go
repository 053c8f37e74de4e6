package guest

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/tetratelabs/wazero/api"
)

// A budget is what one call of an adapter may use: its fuel, which it gets in
// slices, and its time.
type budget struct {
	ctx          context.Context
	total, spent int64
	slice        int32 // the value to which the counter was last set
	grace        int   // how many host functions were called after ctx had ended
}

// graceCalls is how many host functions still work after the time of a call is
// up, so that the guest can report what it was waiting for.
const graceCalls = 8

var errOutOfTime = errors.New("its time is over")

// An outOfFuel is the error of a call that used all its fuel.
type outOfFuel struct{ spent, total int64 }

func (o *outOfFuel) Error() string {
	return fmt.Sprintf("out of fuel: %d used of %d; limits.fuel of the manifest raises it, to %d at most", o.spent, o.total, mostAdapterFuel)
}

// CallWithin calls an export of the guest, with the fuel that the manifest asks
// for. The call must end before ctx does. CallWithin returns the guest's code,
// and the fuel that was used. After an error, which is a [*Failure], the
// instance must not be used again.
func (i *Instance) CallWithin(ctx context.Context, f api.Function) (code int32, spent int64, err error) {
	b := &budget{ctx: ctx, total: int64(i.Program.Module.Manifest.Limits.Fuel)}
	i.forget()
	i.Descriptors.Begin()
	i.budget = b
	defer func() { i.budget = nil }()
	b.give(i)
	i.stack[0] = 0
	err = f.CallWithStack(i.ctx, i.stack[:])
	b.account(i)
	if err != nil {
		return 0, b.spent, i.explainWithin(err, b)
	}
	return api.DecodeI32(i.stack[0]), b.spent, nil
}

// Renew gives the call under way all its fuel again, and returns how much it had used.
// Only a host function may call it, during [Instance.CallWithin].
func (i *Instance) Renew() (spent int64) {
	b := i.budget
	b.account(i)
	spent, b.spent = b.spent, 0
	b.give(i)
	i.forget()
	return spent
}

// refill adds up the fuel that was used, and gives the guest the next slice. If
// there is no more fuel or time, it panics, which ends the call.
func (b *budget) refill(i *Instance) {
	b.account(i)
	if b.spent >= b.total {
		panic(&outOfFuel{b.spent, b.total})
	}
	if b.ctx.Err() != nil {
		if b.grace++; b.grace > graceCalls {
			panic(errOutOfTime)
		}
	}
	b.give(i)
}

func (b *budget) account(i *Instance) {
	b.spent += int64(b.slice) - int64(i.Left())
	b.slice = i.Left()
}

func (b *budget) give(i *Instance) {
	b.slice = int32(min(sliceFuel, b.total-b.spent))
	i.fuel.Set(api.EncodeI32(b.slice))
}

// explainWithin returns the error of a call with a budget, in words for the
// plugin's author.
func (i *Instance) explainWithin(err error, b *budget) error {
	if e, ok := errors.AsType[*outOfFuel](err); ok {
		return Fail("fuel", errors.Join(e, i.lastWords()))
	}
	if errors.Is(err, errOutOfTime) {
		return Fail("deadline", errors.Join(fmt.Errorf("its time is over: %w", context.Cause(b.ctx)), i.lastWords()))
	}
	if !i.Program.refills && i.Left() < 0 {
		return Fail("fuel", fmt.Errorf("out of fuel: more than %d units between two calls of the host; a module that imports %s.%s gets more by itself", sliceFuel, importFuel.Module, importFuel.Name))
	}
	i.fuel.Set(0) // fuel was not the reason, so explain must not take it for that
	return i.explain(err, 0)
}

// fund gives the guest the fuel for a call without a budget. If the guest can
// ask for more, it gets only the first slice.
func (i *Instance) fund(n int32) {
	first := n
	if i.Program.refills {
		first = min(n, sliceFuel)
	}
	i.reserve = n - first
	i.fuel.Set(api.EncodeI32(first))
}

// refund gives the guest the next slice, if it has used up the last one. If
// there is no more, it panics, which ends the call.
func (i *Instance) refund() {
	left := i.Left()
	if left >= 0 || !i.Program.refills {
		return
	}
	if i.reserve == 0 {
		panic(errNoFuel)
	}
	i.fuel.Set(api.EncodeI32(left + i.draw(sliceFuel)))
}

// draw takes up to n units from the fuel that the guest has yet to get.
func (i *Instance) draw(n int32) int32 {
	n = min(n, i.reserve)
	i.reserve -= n
	return n
}

// fuelLeft tells the guest how much fuel is left. If the call has a budget,
// link has given it the next slice just before.
func (i *Instance) fuelLeft(stack []uint64) {
	stack[0] = i.fuel.Get()
	if b := i.budget; b != nil {
		stack[0] = uint64(min(b.total-b.spent, math.MaxInt32))
	}
}

var errNoFuel = errors.New("no fuel is left")

// Charge takes the cost of n bytes off the fuel. Call it before the bytes are
// used. If too little fuel is left, it panics, which ends the call. A call with
// a budget ends at the next host function instead.
func (i *Instance) Charge(n int) {
	if b := i.budget; b != nil {
		b.spent += logFuel + int64(n)
		return
	}
	left := int64(i.Left()) - logFuel - int64(n)
	if left < 0 {
		left += int64(i.draw(int32(min(-left, math.MaxInt32))))
	}
	if left < 0 {
		left += int64(i.draw(int32(min(-left, initFuel))))
	}
	i.fuel.Set(api.EncodeI32(int32(max(left, -1))))
	if left < 0 {
		panic(errNoFuel)
	}
}
