package adapter

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/fault"
	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// pollTime is the time limit of a poll, in which the guest may wait for a
// change.
const pollTime = shared.PollTime

// errReplaced ends the watches of a generation that is over.
var errReplaced = errors.New("another generation of the plugin has taken over, or it was closed")

var errClosed = guest.Fail("broken", errors.New("the adapter was closed"))

// Watch implements [registry.Watcher]. It streams or polls with an instance of its own. If
// names is empty, it watches all names.
func (a *Adapter) Watch(ctx context.Context, _ registry.Revision, names []string, emit func(registry.Event)) error {
	ctx, w, end, err := a.newWatch(ctx, names, emit)
	if err != nil {
		return a.failure(ctx, guest.ExportPoll, err)
	}
	defer end()
	g := w.gen
	if g.offers[guest.ExportWatch] {
		if err = w.stream(ctx); !isUnsupported(err) || w.cursor != nil {
			return a.failure(ctx, guest.ExportWatch, w.sign(err))
		}
	}
	for {
		wait := time.Duration(0)
		if g.offers[guest.ExportPoll] {
			wait, err = w.poll(ctx)
			err = w.sign(err)
		}
		if isUnsupported(err) {
			g.declines.Store(true)
			if a.onTrial {
				return err
			}
			<-ctx.Done() // the configured plugin does not poll: the watch never becomes live, but must not be started again and again
			err = context.Cause(ctx)
		}
		if err != nil {
			return a.failure(ctx, guest.ExportPoll, err)
		}
		if wait > a.options.Poll && wait < math.MaxInt32*time.Millisecond { // the longest wait stands for none of its own
			g.Notice("", fmt.Sprintf("the node polls again after %s, which the registry's key poll sets, and not after wait_ms", a.options.Poll))
		}
		if retry.Sleep(ctx, min(max(wait, leastPoll), a.options.Poll)) != nil {
			return a.failure(ctx, guest.ExportPoll, context.Cause(ctx))
		}
	}
}

// newWatch begins a watch. The context that it returns ends with the generation.
func (a *Adapter) newWatch(ctx context.Context, names []string, emit func(registry.Event)) (_ context.Context, w *watch, end func(), err error) {
	g, err := a.join()
	if err != nil {
		return ctx, nil, nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(g.ending, func() { cancel(errReplaced) })
	w = &watch{adapter: a, gen: g, names: names, emit: emit, state: new(state), changed: map[string]struct{}{}, releases: map[string][]release{}}
	return ctx, w, func() {
		if g.watched.CompareAndSwap(w.state, nil) && !w.likePoller {
			g.poller.outdate() // it may be older, and must not hide why the watch has ended
		}
		w.replace(nil)
		stop()
		cancel(nil)
		g.polled.Done()
	}, nil
}

// isUnsupported reports whether the guest has said that its configuration has no such call.
func isUnsupported(err error) bool {
	said, ok := errors.AsType[*codeError](err)
	return ok && said.code == guest.CodeUnsupported
}

// join counts a new watch for the generation that runs.
func (a *Adapter) join() (*generation, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	g := a.current.Load()
	if a.closed || g.ending.Err() != nil {
		return nil, errClosed
	}
	if !g.watches() {
		return nil, guest.Fail("guest", errors.New("the module has neither ec_watch nor ec_poll"))
	}
	g.polled.Add(1)
	return g, nil
}

// A watch is one call of Watch that is under way.
type watch struct {
	adapter  *Adapter
	gen      *generation
	instance *instance // nil: the next call needs a new one
	names    []string
	emit     func(registry.Event) // nil: the watch ends once it has the state
	state    *state
	cursor   *string // where the next poll goes on; nil: it reports all names

	changed  map[string]struct{}  // names that were reported since the last complete list
	releases map[string][]release // of the names that were reported with several versions
	due      []emitted            // names whose lookup failed and must be repeated

	confirmed  time.Time // the date of the last poll after which nothing was due
	likePoller bool      // its last poll was the poller's, whose state is therefore no older
}

// poll makes one call of ec_poll and passes on its events. It returns how long
// the guest wants to wait.
func (w *watch) poll(ctx context.Context) (time.Duration, error) {
	if w.cursor == nil && w.gen.onlyPolls() {
		r, err := w.gen.poller.take(ctx, w.confirmed, w.adapter.onTrial) // whose lookups have just polled
		if err != nil {
			return 0, err
		}
		w.replace(r.instance)
		w.likePoller = true
		w.state.pulse.include(&r.pulse)
		return w.endPoll(ctx, r.call, r.wait, r.evidence())
	}
	if err := w.prepare(ctx); err != nil {
		return 0, err
	}
	c, wait, err := w.instance.pollFrom(ctx, w.cursor, w.state, &w.state.pulse)
	w.likePoller = w.likePoller && err != nil && ctx.Err() != nil // a poll that the cache ends has shown nothing
	switch {
	case err != nil && ctx.Err() == nil && c.isStillWaiting():
		w.state.giveUp()
		w.startOver()
		return 0, nil
	case err != nil:
		return 0, err
	case !c.mayBeLongPoll(wait):
		w.gen.poller.learn(w.state.pulse.longestSilence())
	}
	return w.endPoll(ctx, c, wait, c.pollEvidence(wait))
}

// endPoll is the part of poll that follows a call which has succeeded.
func (w *watch) endPoll(ctx context.Context, c *call, wait int32, evidence registry.Evidence) (time.Duration, error) {
	if err := w.round(ctx, c, evidence); err != nil {
		return 0, err
	}
	switch {
	case wait != 0:
	case w.cursor == nil: // a long poll follows, and none has shown yet how long they wait
		w.state.expect(w.adapter.options.Poll, pollTime)
	default: // the registry's timer ends a long poll, and varies less than its speed
		w.state.expect(0, max(w.adapter.options.Poll+time.Second, 2*w.state.pulse.longestSilence()))
	}
	if w.cursor = c.next; w.cursor == nil {
		w.cursor = new(string)
	}
	if w.instance.Grown() {
		w.adapter.stats.Recycled.Add(1)
		w.replace(nil)
	}
	return time.Duration(wait) * time.Millisecond, nil
}

// pollFrom makes one call of ec_poll. known may be nil.
func (i *instance) pollFrom(ctx context.Context, cursor *string, known *state, p *pulse) (c *call, wait int32, err error) {
	ctx, cancel := context.WithTimeout(ctx, pollTime)
	defer cancel()
	c = &call{ctx: ctx, from: cursor, known: known, polls: true, recorded: true, most: maxPolled, pulse: p}
	p.restart()
	defer p.beat()
	switch wait, err = i.timed(i.poll, c); {
	case err != nil:
	case c.fault != nil:
		err = c.fault
	case wait < 0:
		err = c.failed(c.Said, wait)
	case len(c.emits) == 0 || c.recalled:
		err = c.unanswered()
	}
	c.late = ctx.Err() != nil
	return c, wait, c.diagnose(err)
}

var errHasState = errors.New("the host needed only the whole state")

// round passes on the emits of a poll or a commit, which rest on this evidence.
func (w *watch) round(ctx context.Context, c *call, evidence registry.Evidence) error {
	if err := w.gen.admit(c, c.lists(w.cursor == nil), w.state.list); err != nil {
		return err
	}
	registry.Attest(ctx, evidence)
	if w.cursor == nil && w.state.names != nil { // the watch has started over
		c.emits = slices.Insert(c.emits, 0, emitted{op: emitAnew})
	}
	if w.state.apply(c, evidence); w.emit == nil {
		return errHasState
	}
	w.state.expect(pollTime, 0) // the time that the events take is not the registry's
	defer w.state.expect(w.adapter.options.Poll, shared.Overdue(time.Second, w.state.pulse.longestSilence()))
	if w.gen.watched.Store(w.state); len(c.emits) > 0 {
		w.gen.outdate()
	}
	if err := w.pass(ctx, c); err != nil {
		return err
	}
	if len(w.due) == 0 {
		w.confirmed = evidence.Asked
	}
	w.adapter.stats.Well()
	return nil
}

// awaitTurn waits until the registry's rate allows a call of the guest. The cache
// does that for its own lookups and lists, but does not see the calls of a watch.
func awaitTurn(ctx context.Context) error {
	registry.Pace(ctx, math.MaxInt64)
	return context.Cause(ctx)
}

// mostDue bounds the names whose lookup is repeated after the next poll.
const mostDue = 1000

// prepare gets the instance and the turn for the next call. A new instance goes on from the cursor.
func (w *watch) prepare(ctx context.Context) (err error) {
	if w.instance != nil && w.instance.hasMovedSockets(ctx) {
		w.replace(nil)
	}
	if w.instance == nil {
		if w.instance, err = w.gen.instantiate(); err != nil {
			return err
		}
	}
	return awaitTurn(ctx)
}

// replace closes the instance. next may be nil.
func (w *watch) replace(next *instance) {
	if w.instance != nil {
		w.instance.Close()
	}
	w.instance = next
}

// sign is [generation.sign] for the last call of the watch, if that was its own.
func (w *watch) sign(err error) error {
	if w.instance == nil {
		return err
	}
	return w.gen.sign(w.instance, err)
}

// pass turns the emits of a poll into events.
func (w *watch) pass(ctx context.Context, c *call) error {
	whole := w.cursor == nil
	emits := c.emits
	if len(w.due) > 0 {
		emits, w.due = append(w.due, emits...), nil
	}
	for _, e := range emits {
		if e.op == emitAnew {
			whole = true
			w.forget(c.emits, c.deliberate)
			continue
		}
		if len(w.names) > 0 && !slices.Contains(w.names, e.name) {
			continue
		}
		if e.repeats() {
			if whole && shared.Repeat(ctx, e.name) {
				continue
			}
			e.read(e.text)
		}
		if e.op == emitInvalidate && w.gen.onlyPolls() {
			e.err = errNeedsLookup
		} else if e.op == emitInvalidate {
			if len(w.due) > 0 && len(w.due) < mostDue && !whole {
				w.due = append(w.due, e) // a lookup has just failed, so leave the others for the next poll
				continue
			}
			if err := awaitTurn(ctx); err != nil {
				return err
			}
			asked := time.Now()
			rec, err := w.adapter.Lookup(ctx, e.name, nil)
			switch {
			case err == nil:
				e.rec, e.expiry = rec, expiry{in: rec.Wishes.Expires, said: asked}
			case errors.Is(err, registry.ErrNotFound):
				w.state.remove(e.name)
			case isOfName(err):
				e.err = err
			case whole || len(w.due) == mostDue: // if the list lacked this name, the cache would take it for deleted
				return fmt.Errorf("%s: %w", e.name, err)
			default:
				w.due = append(w.due, e)
				continue
			}
		}
		w.settle(&e, c.deliberate)
		w.emit(e.event())
		if w.changed[e.name] = struct{}{}; e.rec == nil && e.err == nil {
			delete(w.changed, e.name)
		}
	}
	kind := registry.EventAlive
	if whole {
		kind = registry.EventSynced
		clear(w.changed)
		w.dropReleases(emits)
	}
	if len(w.due) > 0 { // these names have changed, so the poll does not confirm them
		registry.Attest(ctx, registry.Evidence{Asked: w.confirmed})
	}
	w.emit(registry.Event{Kind: kind, Deliberate: whole && c.deliberate})
	return nil
}

// settle brings the record of an emit into the form that the cache gets, and notes the
// order of its versions.
func (w *watch) settle(e *emitted, deliberate bool) {
	if e.rec != nil {
		e.rec.Deliberate = e.rec.Deliberate || deliberate
		w.adapter.settle(e.rec, w.releases[e.name])
		if w.gen.onlyPolls() && e.rec.Revision.Token == "" { // so that a member which has seen the same change needs no further poll
			e.rec.Revision.Token = versionOf(e.rec)
		}
	}
	if list := releasesOf(e.rec); list != nil {
		w.releases[e.name] = list
	} else {
		delete(w.releases, e.name)
	}
}

// dropReleases forgets the versions of the names that a whole state lacks.
func (w *watch) dropReleases(all []emitted) {
	kept := map[string][]release{}
	for _, e := range all {
		if list, ok := w.releases[e.name]; ok {
			kept[e.name] = list
		}
	}
	w.releases = kept
}

// event returns what the cache is told of the name.
func (e *emitted) event() registry.Event {
	switch {
	case e.err != nil:
		return registry.Event{Kind: registry.EventUnreadable, Name: e.name, Err: e.err}
	case e.rec != nil:
		e.rec.Wishes.Expires = e.expiry.left()
		return registry.Event{Kind: registry.EventUpsert, Name: e.name, Record: e.rec}
	}
	return registry.Event{Kind: registry.EventDelete, Name: e.name, Deliberate: true}
}

// isOfName reports whether a failure concerns one name alone.
func isOfName(err error) bool {
	up, ok := errors.AsType[*registry.UpstreamError](err)
	return ok && (up.NameOnly || up.Status != 0 && !up.Timeout && fault.IsNameStatus(up.Status))
}

// forget reports names as deleted that were reported since the last complete
// list, and are missing in all, a new complete list. The receiver would
// otherwise count them as part of the new list, which the next Synced event
// ends.
func (w *watch) forget(all []emitted, deliberate bool) {
	for _, e := range all {
		delete(w.changed, e.name)
	}
	for name := range w.changed {
		w.emit(registry.Event{Kind: registry.EventDelete, Name: name, Deliberate: deliberate})
	}
	clear(w.changed)
}
