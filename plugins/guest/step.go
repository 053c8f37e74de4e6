package guest

import (
	"context"
	"fmt"
	"time"

	"github.com/tetratelabs/wazero/api"
)

// A Usage is what the steps of one call have used together.
type Usage struct {
	// Bounded gives the call a second of work, unless the manifest sets a limit of fuel. Its
	// context then ends only its waits, so that a client cannot break an instance by leaving.
	Bounded bool

	Fuel    int64
	Worked  time.Duration
	Granted time.Duration // of work, beyond the second; see [Instance.Grant]
	Steps   int
}

// Renew forgets the work and the fuel that a call has used. Call it between two steps.
func (u *Usage) Renew() { u.Fuel, u.Worked = 0, 0 }

// Exhausted returns a [*Failure] if the call may make no further step.
func (u *Usage) Exhausted(m *Module) error {
	if !u.Bounded || m.Manifest.Limits.Fuel != 0 || u.Worked <= callWork+u.Granted {
		return nil
	}
	return Fail("deadline", fmt.Errorf("it has not ended after %s of work in %d steps: look for an endless loop, or do less in one call", (callWork+u.Granted).Round(workShown), u.Steps))
}

// Step calls an export of the guest, as one step of a call that may wait between its steps. The call has
// the fuel that the manifest asks for, if it does, and must end before ctx does. Step adds to used, and
// returns the guest's code. After an error, which is a [*Failure], the instance must not be used again.
func (i *Instance) Step(ctx context.Context, f api.Function, used *Usage) (code int32, err error) {
	i.forget()
	if used.Steps++; used.Steps == 1 {
		i.Descriptors.Begin()
	}
	b := &i.budget
	*b = budget{call: f, ctx: ctx, outlasts: used.Bounded, total: endless, spent: used.Fuel, began: used.Fuel, ends: used.Fuel + sliceFuel, worked: used.Worked}
	switch {
	case i.fueled:
		b.total = int64(i.Program.Module.Manifest.Limits.Fuel)
	case used.Bounded:
		b.work, b.since = callWork+used.Granted, time.Now() // even the first slice counts, because a loop may consist of short steps
	}
	i.give()
	i.stack[0] = 0
	err = f.CallWithStack(i.ctx, i.stack[:])
	if used.Fuel, used.Worked = i.Spent(), b.worked; b.work > 0 {
		used.Worked += min(time.Since(b.since), time.Duration(used.Fuel-b.began)*slowestUnit)
		used.Granted = b.work - callWork
	}
	if err != nil {
		err = i.explain(err)
	} else {
		code = api.DecodeI32(i.stack[0])
	}
	b.ctx, b.outlasts = nil, false
	if b.since.IsZero() {
		b.worked = 0 // fund would not notice it
	}
	return code, err
}

// Grant gives a bounded call more time for work, up to most in all. Only a host function may call it, during a step.
func (i *Instance) Grant(more, most time.Duration) {
	if b := &i.budget; b.work > 0 {
		b.work = max(b.work, min(b.work+more, most))
	}
}
