package calls

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/plugins/guest"
)

// ErrEnded is the error of a call whose context has ended between its steps.
var ErrEnded = errors.New("its time is over")

var errForNothing = guest.Fail("output", errors.New("it waits, and has neither a request under way nor a timer"))

// A Call is one call of an export, with all its steps. It can be run again, and keeps its tasks then.
type Call struct {
	Used    guest.Usage
	Said    string // the last text of error_set
	Trouble error  // what error_get reads
	Clock   Clock  // nil: time is real

	Alarms int  // how often wake_after has resumed it
	Ended  bool // the host has ended the call, and the guest is only to forget it
	Cost   bool // a step has broken its instance, or filled its memory
	Pause  bool // if the present step ends in a wait, [Call.Run] returns; see [Call.Paused]

	id    int32
	grown uint32        // bytes that its steps have added to the memory
	alarm time.Duration // of wake_after; 0: none
	tasks
}

// A Clock is the time of a fixture, which jumps to the next thing that happens.
type Clock interface {
	Wait(ctx context.Context, patience time.Duration, ready func() bool) error
}

// Run calls an export, and resumes the call until it has a result. Host functions get
// owner from [Owner]. The error is [ErrEnded] or a [*guest.Failure], such as [ErrLost].
func (c *Call) Run(ctx context.Context, i *Instance, f api.Function, owner any) (code int32, err error) {
	c.Used, c.Said, c.Trouble = guest.Usage{Bounded: c.Used.Bounded}, "", nil
	c.Ended, c.id, c.grown = false, 0, 0
	c.ignoreAll()
	return c.steps(ctx, i, f, owner)
}

// Paused reports whether [Call.Run] has returned although the guest still waits. The owner must
// then call [Call.Resume] or [Call.Abandon], which another goroutine may do.
func (c *Call) Paused() bool { return c.Pause && c.id != 0 }

// Resume goes on with a paused call at once, and returns like [Call.Run].
func (c *Call) Resume(ctx context.Context, i *Instance, owner any) (code int32, err error) {
	return c.steps(ctx, i, i.resume, owner)
}

func (c *Call) steps(ctx context.Context, i *Instance, f api.Function, owner any) (code int32, err error) {
	for c.Pause = false; ; {
		if err = i.enter(ctx); err != nil {
			break
		}
		code, err = c.step(ctx, i, f, owner)
		if i.leave(); c.id == 0 || c.Pause {
			return code, err
		}
		if err = c.Used.Exhausted(i.Program.Module); err == nil {
			err = c.wait(ctx, i)
		}
		if f = i.resume; err != nil {
			break
		}
	}
	if errors.Is(err, ErrLost) {
		return 0, err
	}
	if c.Abandon(i, owner); ctx.Err() != nil {
		return 0, ErrEnded
	}
	return 0, err
}

// step runs the guest, whose instance is locked. Afterwards the call has an id only if it waits.
func (c *Call) step(ctx context.Context, i *Instance, f api.Function, owner any) (code int32, err error) {
	if c.id == 0 {
		for i.Calls++; c.id == 0 || i.waiting[c.id] != nil; i.lastID = c.id {
			c.id = i.lastID%math.MaxInt32 + 1
		}
	}
	i.owner, i.present, c.alarm = owner, c, 0
	size := i.Guest.Memory().Size()
	code, err = i.Step(ctx, f, &c.Used)
	if i.present = nil; i.Said != "" && !c.Ended {
		c.Said = i.Said
	}
	if c.grown += i.Guest.Memory().Size() - size; i.Grown() {
		c.Cost = c.Cost || c.grown > guest.OwnMemory
		i.crowded.Store(i.Calls > 1 && (i.resume != nil || c.Used.Bounded))
		i.retired.Store(true)
	}
	if err != nil {
		c.Cost = true
		i.retired.Store(true)
		close(i.broken)
	}
	if code == guest.CodeWaiting && i.resume != nil && !c.Ended {
		c.stay(i)
	} else {
		delete(i.waiting, c.id)
		c.id = 0
	}
	return code, err
}

func (c *Call) stay(i *Instance) {
	if i.waiting == nil {
		i.waiting = map[int32]*Call{}
	}
	c.prepare()
	i.waiting[c.id] = c
}

// wait returns when the call has a reason to resume.
func (c *Call) wait(ctx context.Context, i *Instance) error {
	switch {
	case ctx.Err() != nil:
		return ErrEnded
	case c.collect():
		return nil
	case c.awaited == 0 && c.alarm == 0:
		return errForNothing
	case c.Clock != nil:
		patience := c.alarm
		if patience == 0 {
			patience = math.MaxInt64
		}
		return c.Clock.Wait(ctx, patience, c.collect)
	case c.awaited == 0 && i.Program.Skip(c.alarm):
		return nil
	}
	return c.sleep(ctx, i)
}

func (c *Call) sleep(ctx context.Context, i *Instance) error {
	var alarm <-chan time.Time
	if c.alarm > 0 {
		timer := time.NewTimer(c.alarm)
		defer timer.Stop()
		alarm = timer.C
	}
	for {
		select {
		case <-c.signal:
			if ctx.Err() != nil { // its requests have ended with it, which is no news
				return ErrEnded
			}
			if c.collect() {
				return nil
			}
		case <-alarm:
			c.Alarms++
			i.Program.Skip(c.alarm)
			return nil
		case <-i.broken:
			return ErrLost
		case <-ctx.Done():
			return ErrEnded
		}
	}
}

// Abandon makes the guest forget a call that waits. If the instance is too busy for that,
// it would keep the call's memory for good, so it retires.
func (c *Call) Abandon(i *Instance, owner any) {
	if c.id == 0 {
		return
	}
	i.bereft.Store(true)
	const patience = 3 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if i.enter(ctx) != nil {
		i.retired.Store(true)
		return
	}
	defer i.leave()
	used := c.Used
	c.Ended, c.Used = true, guest.Usage{Bounded: true, Steps: used.Steps}
	_, _ = c.step(ctx, i, i.resume, owner) // its result does not count
	c.Used = used
}
