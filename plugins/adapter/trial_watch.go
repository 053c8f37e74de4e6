package adapter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
)

// mostCommits ends the trial of a watch that commits without letting time pass.
const mostCommits = 10_000

// A Commit is what a watch must pass on with one commit.
type Commit struct {
	Complete   bool          `yaml:"complete,omitempty"`   // the emits are the whole state
	Deliberate bool          `yaml:"deliberate,omitempty"` // it must say that what it lacks was removed on purpose
	By         time.Duration `yaml:"by,omitempty"`         // the latest time, from the start of the watch; 0: any
	Emits      []Emit        `yaml:"emits,omitempty"`
}

// A watched is the result of a watch. Like a node, it holds back the parts of a whole
// state until that is complete.
type watched struct {
	commits    []committed
	heartbeats int // commits without emits that followed a word of the registry
}

type committed struct {
	complete   bool
	deliberate bool
	at         time.Duration
	emits      emits
}

func (c committed) String() string {
	return fmt.Sprintf("{at %s, complete: %t, emits %s}", c.at, c.complete, c.emits)
}

// A trialWatch is one call of ec_watch in a trial.
type trialWatch struct {
	watched
	instance *instance
	call     *call
	clock    *clock      // nil: the watch runs in real time
	stuck    *time.Timer // ends a guest that computes for too long between two commits; nil in real time
	began    int64       // in Unix ms, like end
	end      int64
	heard    time.Time
	made     int   // how many commits there were
	fuel     int64 // the most that was used between two of them
}

func (t *Trial) watch(ctx context.Context, length time.Duration, stuck *time.Timer) (out Outcome, err error) {
	if !t.gen.offers[guest.ExportWatch] {
		return out, errors.New("the module has no ec_watch")
	}
	i, err := t.gen.instantiate()
	if err != nil {
		return out, err
	}
	defer i.Close()
	now := t.gen.Now()
	w := &trialWatch{instance: i, clock: t.gen.out.clock, stuck: stuck, began: now, end: now + length.Milliseconds()}
	c := &call{ctx: ctx, polls: true, recorded: true, most: maxPolled, commit: w.commit, beat: t.gen.options.Poll}
	w.call = c
	w.hear()
	code, err := i.do(i.watch, c)
	out.watched, out.Fuel, out.Memory = w.watched, max(w.fuel, i.spent), i.Guest.Memory().Size()
	// A guest whose wait ends together with the watch sees that no time is left, and gives up.
	over := errors.Is(context.Cause(ctx), context.DeadlineExceeded) || code == guest.CodeTimeout && w.clock != nil && w.clock.left() <= 0
	switch {
	case c.fault != nil && !errors.Is(c.fault, context.DeadlineExceeded):
		return out, c.fault
	case over && (w.clock == nil || w.clock.end == w.end):
		return out, nil
	case over:
		return out, guest.Fail("deadline", errSilent)
	}
	return out, c.ended(c.Said, code, err)
}

// hear gives the guest time until the end of the watch, or until it counts as silent.
func (w *trialWatch) hear() {
	if w.heard = w.call.heard; w.clock != nil {
		w.clock.end = min(w.end, w.clock.now()+streamSilence.Milliseconds())
	}
}

func (w *trialWatch) commit(complete bool) error {
	c, i := w.call, w.instance
	if w.made++; w.made > mostCommits {
		return guest.Fail("output", fmt.Errorf("it has made more than %d commits; a watch must wait for its registry", mostCommits))
	}
	if c.ctx.Err() != nil {
		return context.Cause(c.ctx)
	}
	if w.stuck != nil {
		w.stuck.Reset(trialTime)
	}
	w.fuel = max(w.fuel, i.Renew())
	c.noteSockets(i)
	news, whole := c.heard.After(w.heard), c.lists(len(w.commits) == 0)
	if news {
		w.hear()
	}
	switch {
	case whole && complete || !whole && len(c.emits)+c.nameless.Len() > 0:
		return w.passOn(whole)
	case news && !whole:
		w.heartbeats++
		c.nextRound()
	case !news && w.clock != nil:
		return w.clock.Wait(c.ctx, idleCommit, func() bool { return false })
	}
	return nil
}

func (w *trialWatch) passOn(whole bool) error {
	c := w.call
	if err := c.unanswered(); err != nil && whole {
		return err
	}
	if err := w.instance.dataError(c, whole); err != nil {
		return err
	}
	w.commits = append(w.commits, committed{whole, c.deliberate, time.Duration(w.instance.Program.Now()-w.began) * time.Millisecond, c.emits})
	c.emits, c.emitted = nil, 0
	c.nextRound()
	return nil
}

func (c *Case) judgeWatch(w watched) error {
	for i, got := range w.commits[:min(len(w.commits), len(c.Commits))] {
		want := &c.Commits[i]
		switch err := judgeEmits(got.emits, want.Emits); {
		case err != nil:
			return fmt.Errorf("commit %d: %w", i, err)
		case got.complete != want.Complete:
			return fmt.Errorf("commit %d is %s, want complete: %t", i, got, want.Complete)
		case want.Deliberate && !got.deliberate:
			return fmt.Errorf("commit %d: %w", i, errNotDeliberate)
		case want.By > 0 && got.at > want.By:
			return fmt.Errorf("commit %d is %s, want it by %s", i, got, want.By)
		}
	}
	if len(w.commits) != len(c.Commits) {
		return fmt.Errorf("its commits are %.1000s, want %d", fmt.Sprint(w.commits), len(c.Commits))
	}
	if w.heartbeats < c.Heartbeats {
		return fmt.Errorf("it has made %d empty commits after a word of the registry, want at least %d", w.heartbeats, c.Heartbeats)
	}
	return nil
}

// takesTime reports whether the fixture needs a [clock].
func (f *Fixture) takesTime() bool {
	return len(f.Sockets) > 0 || slices.ContainsFunc(f.Exchanges, func(e Exchange) bool { return e.streams() || e.After > 0 }) ||
		slices.ContainsFunc(f.Cases, func(c Case) bool { return c.Watch > 0 })
}
