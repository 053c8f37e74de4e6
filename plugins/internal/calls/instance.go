package calls

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/plugins/guest"
)

// ErrLost ends a call whose instance another call has broken, or holds for too long.
var ErrLost = guest.Fail("busy", errors.New("another call has broken or blocked its instance"))

// An Instance is a run of a guest that calls may share.
type Instance struct {
	guest.Instance
	Base any // what the kind of plugin keeps for each instance; it is the owner while there is no call

	starting sync.Once
	failed   error // why it has not started
	resume   api.Function

	lock    chan struct{} // has a value during a step; it protects the guest and the fields below
	owner   any
	present *Call
	waiting map[int32]*Call
	lastID  int32

	broken  chan struct{} // closed when a step has failed
	steps   atomic.Uint64
	busy    atomic.Int32 // calls that are in a step or wait for the lock
	retired atomic.Bool  // it takes no further calls
	bereft  atomic.Bool  // the host has ended a call that waited here
	crowded atomic.Bool  // its memory is nearly full, and more than one call may have filled it

	users  int       // the pool's mu protects this field and the next
	worked time.Time // when its last call began
}

func newInstance() *Instance {
	i := &Instance{lock: make(chan struct{}, 1), broken: make(chan struct{})}
	i.Outer = i
	return i
}

// Owner returns the owner that [Call.Run] got for the call that a host function serves.
func Owner(g *guest.Instance) any {
	i := g.Outer.(*Instance)
	if i.owner == nil {
		return i.Base
	}
	return i.owner
}

// Grown reports whether an instance should be replaced because of its memory.
// That must be at least half of the limit. It must also have doubled since the
// start, or have grown by half of what it may grow. Or other instances wait for it.
func (i *Instance) Grown() bool {
	size, first, most := uint64(i.Guest.Memory().Size()), uint64(i.First), uint64(i.Program.Module.Manifest.Limits.MemoryPages)<<16
	large := size > first && size >= most/2 && size >= min(2*first, (first+most)/2)
	return large || i.Exceeds()
}

func (i *Instance) isBroken() bool {
	select {
	case <-i.broken:
		return true
	default:
		return false
	}
}

// enter locks the instance for a step. Its error is [ErrLost], or that of ctx.
func (i *Instance) enter(ctx context.Context) (err error) {
	i.busy.Add(1)
	select {
	case i.lock <- struct{}{}:
	default:
		if err = i.queue(ctx); err != nil {
			i.busy.Add(-1)
			return err
		}
	}
	if i.steps.Add(1); i.isBroken() {
		i.leave()
		return ErrLost
	}
	return nil
}

// queue waits for the lock. It gives up if a single step takes a third of the time that
// the call has left, so that the call can still succeed in another instance.
func (i *Instance) queue(ctx context.Context) error {
	const leastPatience = 100 * time.Millisecond
	patience := guest.MostWait
	if deadline, ok := ctx.Deadline(); ok {
		patience = max(time.Until(deadline)/3, leastPatience)
	}
	ticker := time.NewTicker(patience)
	defer ticker.Stop()
	for step := i.steps.Load(); ; step = i.steps.Load() {
		select {
		case i.lock <- struct{}{}:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-ticker.C:
			if i.steps.Load() == step {
				i.retired.Store(true)
				return ErrLost
			}
		}
	}
}

func (i *Instance) leave() {
	i.busy.Add(-1)
	<-i.lock
}

// Attempts decides whether to repeat a call that others may have made fail. There are at most three.
type Attempts struct {
	Alone bool // the next attempt needs a new instance to itself
	lost  bool
	last  bool
}

// RepeatIfBereft reports whether to repeat a call that has gone wrong after another one was ended. That may
// have left a rejected promise in a global variable, so the instance takes no further calls.
func (a *Attempts) RepeatIfBereft(i *Instance) bool {
	if a.last || !i.bereft.Load() {
		return false
	}
	i.retired.Store(true)
	a.Alone, a.last = true, true
	return true
}

// Repeat reports whether to repeat a call that has failed in an instance.
func (a *Attempts) Repeat(i *Instance, err error) bool {
	switch {
	case a.last:
		return false
	case errors.Is(err, ErrLost) && !a.lost:
		a.lost = true
	case errors.Is(err, ErrLost), i.crowded.Load():
		a.Alone, a.last = true, true
	default:
		return false
	}
	return true
}
