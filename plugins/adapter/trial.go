package adapter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"strings"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
	"github.com/edgecache/edgecache/registry"
)

// A Trial runs an adapter's module without a node, one call after the other. A
// fixture provides the answers of the registry. Trials are for tests of
// plugins, and not safe for concurrent use.
type Trial struct {
	gen    *generation
	script *script
	poller *instance // the instance that polls; nil: there was no poll yet
	made   *[]*Case  // the cases of all calls of Call; a pointer, so that a Trial stays comparable
}

// NewTrial compiles a module for one of wazero's engines, with the
// configuration of a fixture. The caller closes the trial.
func NewTrial(m *guest.Module, f *Fixture, interpreted bool, logger *slog.Logger) (*Trial, error) {
	o := Defaults()
	o.Name, o.Config, o.Pool, o.interpreted = "fixture", f.Config, 1, interpreted
	s := &script{Fixture: f, used: map[string]int{}}
	if f.takesTime() {
		s.clock = &clock{}
	}
	counts := &guest.Stats{}
	out := &sender{transport: s, manifest: &m.Manifest, dial: s.dial, query: s.query, standIns: f.Secrets, seed: maphash.MakeSeed(), stats: counts, clock: s.clock, chance: chance{seed: f.Seed}}
	g, err := newGeneration(&o, m, out, f.keep(m, logger), logger, counts)
	if err != nil {
		return nil, err
	}
	if s.clock != nil {
		s.clock.program = g.Program
	}
	return &Trial{gen: g, script: s, made: new([]*Case)}, nil
}

// keep returns the values with which a module begins, or nil if it may keep none.
func (f *Fixture) keep(m *guest.Module, logger *slog.Logger) *keep {
	if !m.Manifest.KV {
		return nil
	}
	k := openKeep("", "", logger)
	for key, value := range f.Values {
		k.set(key, []byte(value), 0)
	}
	return k
}

// Close ends the guest.
func (t *Trial) Close() {
	t.closePoller()
	t.gen.close()
}

func (t *Trial) closePoller() {
	if t.poller != nil {
		t.poller.Close()
		t.poller = nil
	}
}

// An Outcome is the result of a call.
type Outcome struct {
	Record *registry.Record // not sealed
	Names  []string
	Fuel   int64         // how much the call used; of a watch, the most between two commits
	Took   time.Duration // without what Repeat does before the call
	Memory uint32        // bytes of the instance afterwards

	polled  polled
	watched watched
	answer  []byte // the record of a lookup, as the guest wrote it
	whole   *state // of the poll that has answered a lookup or a list; nil: none has

	deliberate bool // of a lookup or a poll
}

// trialTime is the time limit of a call.
const trialTime = 10 * time.Second

// Call makes the call of a case. The error is that of the call: a [*Failure],
// [registry.ErrNotFound] or [registry.ErrNotModified].
func (t *Trial) Call(c *Case) (out Outcome, err error) {
	t.script.mark()
	*t.made = append(*t.made, c)
	return t.call(context.Background(), c)
}

// Repeat is like Call, but the guest gets the same answers as in the last Call. A dialogue
// cannot be wound back, so with sockets all earlier calls are made again in new instances.
func (t *Trial) Repeat(c *Case) (Outcome, error) {
	t.script.rewind()
	if len(t.script.Sockets) > 0 && len(*t.made) > 0 {
		t.closePoller()
		t.gen.pool.CloseIdle(func(*calls.Instance) bool { return true })
		t.gen.out.chance.instances = 0
		t.script.used, t.gen.kept = map[string]int{}, t.script.keep(t.gen.Module, t.gen.Logger)
		if i, err := t.gen.acquire(context.Background(), false); err == nil { // otherwise the calls have the error
			t.gen.pool.Release(i.Instance, true)
		}
		for _, before := range (*t.made)[:len(*t.made)-1] {
			_, _ = t.call(context.Background(), before) // Call has reported the result
		}
	}
	return t.call(context.Background(), c)
}

var errStuck = fmt.Errorf("it has computed for %s", trialTime)

func (t *Trial) call(ctx context.Context, c *Case) (out Outcome, err error) {
	defer func(began time.Time) { out.Took = time.Since(began) }(time.Now())
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	var stuck *time.Timer
	if clock := t.gen.out.clock; clock != nil {
		stuck = time.AfterFunc(trialTime, func() { end(errStuck) })
		defer stuck.Stop()
		t.gen.Stand(cmp.Or(c.now, max(t.gen.Now(), time.Now().UnixMilli())))
		clock.ctx, clock.expire, clock.stalled = ctx, func() { end(context.DeadlineExceeded) }, nil
		if clock.end = clock.now() + trialTime.Milliseconds(); c.Poll != nil {
			clock.end = clock.now() + pollTime.Milliseconds()
		}
	} else {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, cmp.Or(c.Watch, c.limit, trialTime))
		defer cancel()
		t.gen.Stand(c.now)
	}
	switch {
	case c.Watch > 0:
		return t.watch(ctx, c.Watch, stuck)
	case c.Poll != nil:
		return t.poll(ctx, *c.Poll)
	}
	a := &Adapter{lineage: &lineage{}}
	a.current.Store(t.gen)
	err = a.with(ctx, func(i *instance) (err error) {
		out, err = i.try(ctx, c)
		return err
	})
	return out, err
}

// try makes the lookup or the list of a case.
func (i *instance) try(ctx context.Context, c *Case) (out Outcome, err error) {
	var have *registry.Record
	if c.Have != "" {
		have = &registry.Record{Revision: registry.Revision{Token: c.Have}}
	}
	if c.Lookup != "" {
		out.Record, err = i.lookUp(ctx, c.Lookup, have)
		out.deliberate = errors.Is(err, registry.ErrDeleted) || err == nil && out.Record.Deliberate
		if err == nil && len(out.Record.DataErrors) > 0 { // a node would leave out the unreadable part, but the plugin's author must hear of it
			out.Record, err = nil, guest.Fail("output", errors.New(out.Record.DataErrors[0].String()))
		}
	} else if out.Names, err = i.listAll(ctx); err == nil {
		if _, first := i.gen.leftOut(); first != nil && i.list != nil {
			out.Names, err = nil, guest.Fail("output", first)
		}
	}
	out.Fuel, out.Memory, out.answer = i.spent, i.Guest.Memory().Size(), i.answer
	out.whole, i.whole = i.whole, nil
	return out, err
}

// A polled is the result of a poll.
type polled struct {
	emits  emits
	cursor string
	wait   time.Duration
}

type emits []emitted

func (e emits) String() string {
	list := make([]string, len(e))
	for i := range e {
		list[i] = e[i].String()
	}
	return fmt.Sprintf("%d: %s", len(e), strings.Join(list, ", "))
}

// dataError returns what a node would leave out of a poll or a commit. The author must hear of it, as
// for lookups. A repeated name is only logged, because a plugin may replay a history.
func (i *instance) dataError(c *call, whole bool) error {
	if err := c.nameless.First(); err != nil {
		return guest.Fail("output", err)
	}
	for _, e := range c.emits {
		switch {
		case e.err != nil:
			return guest.Fail("output", e.err)
		case e.rec != nil && len(e.rec.DataErrors) > 0:
			return guest.Fail("output", fmt.Errorf("emit of %s: %s", e.name, e.rec.DataErrors[0]))
		}
	}
	return i.gen.admit(c, whole, nil)
}

func (e emitted) String() string {
	return strings.TrimSpace([...]string{"upsert", "delete", "invalidate", "again"}[e.op] + " " + e.name)
}

func (t *Trial) poll(ctx context.Context, cursor string) (out Outcome, err error) {
	if t.poller == nil {
		if t.poller, err = t.gen.instantiate(); err != nil {
			return out, err
		}
	}
	i, c := t.poller, &call{ctx: ctx, polls: true, recorded: true, most: maxPolled}
	if i.poll == nil {
		return out, errors.New("the module has no ec_poll")
	}
	if cursor != "" {
		c.from = &cursor
	}
	wait, err := i.timed(i.poll, c)
	out.Fuel, out.Memory = i.spent, i.Guest.Memory().Size()
	switch {
	case err != nil:
		t.closePoller()
		return out, err
	case c.fault != nil:
		return out, c.fault
	case wait < 0:
		return out, c.failed(c.Said, wait)
	case c.unanswered() != nil && (len(c.emits) == 0 || c.recalled):
		return out, c.unanswered()
	}
	if err := i.dataError(c, c.lists(cursor == "")); err != nil {
		return out, err
	}
	out.deliberate = c.deliberate
	out.polled = polled{emits: c.emits, wait: time.Duration(wait) * time.Millisecond}
	if c.next != nil {
		out.polled.cursor = *c.next
	}
	return out, nil
}
