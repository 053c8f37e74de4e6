package guest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"time"

	"github.com/tetratelabs/wazero/api"
)

// A budget is what one call may use, and what it has used. A call gets its fuel in
// slices. Between them the host adds up its time, lets others run, or ends it.
type budget struct {
	call  api.Function
	ctx   context.Context // ends the call of an adapter; nil: the call has no deadline, and cannot wait
	grace int             // how many host functions were called after ctx had ended

	outlasts bool // ctx ends only the waits of the call, and not its work

	total, spent int64 // fuel
	counter      int32 // the value that the counter had when spent was last right
	began, ends  int64 // the values of spent between which the slice lies
	before       int64 // the fuel of the slice before

	work, worked time.Duration // work is 0 if the time has no bound
	unpaced      time.Duration // the part of worked that the pacer has not heard of
	since        time.Time     // when the slice began; zero for the first, so that a short call reads no clock
}

const (
	endless = math.MaxInt64 // as a total of fuel

	// graceCalls is how many host functions still work after the time of a call is
	// up, so that the guest can report what it was waiting for.
	graceCalls = 8

	// slowestUnit is more than a unit of fuel takes even if each load misses the
	// processor's cache. A slice that took longer has waited: for a processor, for a
	// registry, or in a stopped process. That is no work of the guest.
	slowestUnit = 10 * time.Nanosecond

	// workShown is the precision with which errors name a limit of work.
	workShown = 100 * time.Millisecond

	// maxStack bounds the bytes of a call's stack. wazero's own bound is 100 MB.
	maxStack = 16 << 20
)

var (
	errOutOfTime = errors.New("its time is over")
	errNoFuel    = errors.New("no fuel is left")
	errTooSlow   = errors.New("it has worked too long")
	errTooDeep   = errors.New("stack overflow")
)

// ErrGaveWay ends a call for which [Instance.GivesWay] returned true.
var ErrGaveWay = Fail("busy", errors.New("a slow call gave way to others"))

// fund begins a call that the fuel bounds if the manifest sets a limit of fuel, and
// otherwise the time of its work.
func (i *Instance) fund(fuel int32, work time.Duration) {
	b := &i.budget
	if b.began != 0 || !b.since.IsZero() || b.grace != 0 { // most calls of filters have changed nothing but spent
		*b = budget{}
	}
	b.total, b.work, b.spent, b.ends = endless, work, 0, sliceFuel
	if i.fueled {
		b.total, b.work = int64(fuel), 0
	}
	i.give()
}

// Renew gives the call under way all its fuel again, and returns how much it had used.
// Only a host function may call it, during [Instance.Step].
func (i *Instance) Renew() (spent int64) {
	b := &i.budget
	spent = i.Spent()
	b.spent, b.began, b.ends = 0, b.began-spent, b.ends-spent
	i.give()
	i.forget()
	return spent
}

// Spent returns how much fuel the call under way, or the last one, has used.
func (i *Instance) Spent() int64 {
	return i.budget.spent + int64(i.budget.counter) - int64(api.DecodeI32(i.fuel.Get()))
}

// Left returns how much fuel the last call has left.
func (i *Instance) Left() int32 { return int32(min(i.budget.total-i.Spent(), math.MaxInt32)) }

// Worked returns for how long the last call has worked after its first slice.
func (i *Instance) Worked() time.Duration { return i.budget.worked }

func (i *Instance) fuelLeft(stack []uint64) { stack[0] = api.EncodeI32(i.Left()) }

// give sets the counter to what is left of the slice.
func (i *Instance) give() {
	b := &i.budget
	b.counter = int32(max(min(b.ends, b.total)-b.spent, -1))
	i.fuel.Set(api.EncodeI32(b.counter))
}

// refill runs before each host function. It begins the next slice if one is due. If
// there is no more fuel or time, it panics, which ends the call.
func (i *Instance) refill() {
	b := &i.budget
	spent := i.Spent()
	if spent > b.total {
		panic(errNoFuel)
	}
	if b.ctx != nil && !b.outlasts && b.ctx.Err() != nil {
		if b.grace++; b.grace > graceCalls {
			panic(errOutOfTime)
		}
	}
	if spent > b.ends {
		i.endSlice(spent - b.began)
		b.began, b.ends = spent, spent+sliceFuel
	}
	b.spent = spent
	i.give()
}

// endSlice adds up the time of a slice with this much fuel, and lets others run.
func (i *Instance) endSlice(fuel int64) {
	b, now := &i.budget, time.Now()
	if !b.since.IsZero() {
		// A long copy is charged in one slice, and runs in the next.
		took := min(now.Sub(b.since), time.Duration(max(fuel, b.before))*slowestUnit)
		b.worked, b.unpaced = b.worked+took, b.unpaced+took
	}
	b.since, b.before = now, fuel
	switch {
	case b.work > 0 && b.worked > b.work:
		panic(errTooSlow)
	case stackSize(b.call) > maxStack:
		panic(errTooDeep)
	case i.GivesWay != nil && i.GivesWay(b.worked):
		panic(ErrGaveWay)
	case b.unpaced >= quantum:
		ctx := b.ctx
		if ctx == nil || b.outlasts {
			ctx = context.Background()
		}
		pacing.yield(ctx, i, b.unpaced)
		b.since, b.unpaced = time.Now(), 0
	}
}

// stackSize returns the length of the stack that wazero has made for a function's
// calls. Its API neither tells nor limits that.
func stackSize(f api.Function) int {
	if stack := reflect.Indirect(reflect.ValueOf(f)).FieldByName("stack"); stack.Kind() == reflect.Slice {
		return stack.Len()
	}
	return 0
}

// Charge takes the cost of n bytes off the fuel. Call it before the bytes are
// used. If too little fuel is left, it panics, which ends the call. A call with
// a deadline ends at the next host function instead.
func (i *Instance) Charge(n int) {
	b := &i.budget
	b.spent += logFuel + int64(n)
	if b.ctx != nil {
		return
	}
	b.spent = i.Spent()
	if i.give(); b.spent > b.total {
		panic(errNoFuel)
	}
}

// overrun returns the failure of a call that its budget has ended, or else nil.
func (i *Instance) overrun(err error) *Failure {
	b := &i.budget
	if f, ok := errors.AsType[*Failure](err); ok {
		return f
	}
	switch {
	case errors.Is(err, errNoFuel):
		return Fail("fuel", withWords(fmt.Errorf("out of fuel: %d used of %d; without limits of fuel in its manifest, time would bound it instead", i.Spent(), b.total), i.lastWords()))
	case errors.Is(err, errTooSlow):
		advice := "look for an endless loop, or do less in one call"
		if Interprets() {
			advice += "; it runs in the slow interpreter, because the compiler needs " + CompilerNeeds
		}
		return Fail("deadline", withWords(fmt.Errorf("it has not ended after %s of work: %s", cmp.Or(b.work.Round(workShown), b.work), advice), i.lastWords()))
	case errors.Is(err, errOutOfTime):
		return Fail("deadline", errors.Join(fmt.Errorf("its time is over: %w", context.Cause(b.ctx)), i.lastWords()))
	}
	return nil
}
