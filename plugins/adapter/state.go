package adapter

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A state is the whole registry, as a poll or a stream has reported it. It stands in for the
// list and the lookup that a module lacks, and for a lookup that would download the same.
type state struct {
	latest bool // its poll has asked caches in between for the registry's latest state

	mu         sync.Mutex         // protects the fields below
	names      map[string]emitted // each has the text of its record instead of the record, or neither
	folded     map[string]bool    // the names in lower case, and perhaps deleted ones; nil: not made yet
	deliberate bool
	evidence   registry.Evidence
	until      time.Time     // when the next round is overdue, unless the registry is still answering
	maxSilence time.Duration // within that round
	pulse      pulse         // of the watch's polls
}

// apply takes the emits of a round.
func (s *state) apply(c *call, evidence registry.Evidence) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.lists(s.names == nil) {
		s.names, s.folded, s.deliberate = make(map[string]emitted, len(c.emits)), nil, c.deliberate
	}
	for _, e := range c.emits {
		switch e.op {
		case emitUpsert, emitInvalidate:
			e.rec, s.folded = nil, nil
			s.names[e.name] = e
		case emitDelete:
			delete(s.names, e.name)
		}
	}
	s.evidence = evidence
}

// last returns the last emit of a name, without its record, or the zero value. s may be nil.
func (s *state) last(name string) emitted {
	if s == nil {
		return emitted{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.names[name]
}

// expect notes that the next round begins within a pause.
func (s *state) expect(pause, maxSilence time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.until, s.maxSilence = time.Now().Add(pause+maxSilence), maxSilence
}

// giveUp notes that a round has run out of time. Its end is no answer, so it must not count as the end of a silence.
func (s *state) giveUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.maxSilence = 0
}

// remove takes out a name that was reported as changed, and has turned out to be gone.
func (s *state) remove(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.names, name)
}

// current returns the evidence for the state, and whether that will do for the caller.
// s may be nil.
func (s *state) current(ctx context.Context) (e registry.Evidence, ok bool) {
	if s == nil || !heedsAge(ctx) {
		return e, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	e = s.evidence
	firsthand := s.latest || !e.Relayed
	newEnough := !registry.IsReadThrough(ctx) || firsthand && e.Asked.After(registry.WantedSince(ctx))
	onTime := time.Now().Before(s.until) || s.pulse.silence() < s.maxSilence
	bothLatest := s.latest && registry.IsReadThrough(ctx) // the caller has said how old it may be
	return e, newEnough && !e.Stale && (onTime || bothLatest)
}

func heedsAge(ctx context.Context) bool { return registry.Attest(ctx, registry.Evidence{}) }

func (s *state) list() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.names))
}

// has reports whether the state has a name, in whatever case.
func (s *state) has(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.names[name]; ok {
		return true
	}
	if s.folded == nil {
		s.folded = map[string]bool{}
		for name := range s.names {
			s.folded[strings.ToLower(name)] = true
		}
	}
	return s.folded[strings.ToLower(name)]
}

var errNeedsLookup = guest.Fail("output", errors.New("its poll says only that the name has changed; the record, or a lookup, expected"))

// lookUp returns what the guest's lookup would.
func (s *state) lookUp(name string) (*registry.Record, error) {
	s.mu.Lock()
	e, ok := s.names[name]
	deliberate := s.deliberate
	s.mu.Unlock()
	switch {
	case !ok && deliberate:
		return nil, registry.ErrDeleted
	case !ok:
		return nil, registry.ErrNotFound
	case e.err != nil:
		return nil, unreadable{guest.Fail("output", e.err)}
	case e.text == nil:
		return nil, unreadable{errNeedsLookup}
	}
	c := call{record: e.text, expiry: expiry{in: e.expiry.left()}, deliberate: deliberate}
	return c.found(name)
}

// lookUpWatched answers from the state of the running watch, if the lookup would download all
// names. It returns nil twice if the registry must be asked. The caller's record may be newer
// than the state, so the state can only confirm it.
func (a *Adapter) lookUpWatched(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	g := a.current.Load()
	s := g.watched.Load()
	evidence, ok := s.current(ctx)
	if !ok || !g.pages.forAll.Load() {
		return nil, nil
	}
	rec, err := s.lookUp(name)
	if err != nil {
		mayFoldCase := s.has(name)
		ok = have == nil && errors.Is(err, registry.ErrNotFound) && !mayFoldCase
	} else if have != nil {
		a.settle(rec, releasesOf(have))
		rec.Key, rec.Kind = have.Key, have.Kind
		ok = !shared.InUse(ctx) && rec.ContentHash() == have.ContentHash()
		rec.Key = registry.Key{Name: name}
	}
	if !ok {
		return nil, nil
	}
	registry.Attest(ctx, evidence)
	registry.Spare(ctx)
	return rec, err
}

// An unreadable is the error of one record of a poll that has succeeded. No call has failed.
type unreadable struct{ error }

func (u unreadable) Unwrap() error { return u.error }

// polledState returns the state of a module without a lookup. It returns nil twice for any other.
func (a *Adapter) polledState(ctx context.Context) (*state, error) {
	for g := a.current.Load(); g.onlyPolls(); g = a.current.Load() {
		s, err := g.poller.read(ctx)
		switch {
		case !errors.Is(err, errReplaced):
			return s, err
		case a.current.Load() == g:
			return nil, errClosed
		}
	}
	return nil, nil
}

// listPolled is the list of a module that has none.
func (a *Adapter) listPolled(ctx context.Context) ([]string, error) {
	g := a.current.Load()
	s := g.watched.Load()
	if evidence, ok := s.current(ctx); ok {
		registry.Attest(ctx, evidence)
		return s.list(), nil
	}
	if g.declines.Load() {
		return nil, errNoList
	}
	s, err := a.polledState(ctx)
	if s == nil && err == nil {
		s, err = g.whole.Get(ctx, shared.Need[state]{}, a.readState)
	}
	switch {
	case isUnsupported(err):
		return nil, errNoList
	case err != nil:
		return nil, err
	}
	return s.list(), nil
}

var errNoList = fmt.Errorf("the plugin's configuration has neither a list nor polls: %w", errors.ErrUnsupported)

// readState makes a first poll, or follows a stream until that has reported all names.
func (a *Adapter) readState(ctx context.Context) (s *state, err error) {
	ctx, w, end, err := a.newWatch(ctx, nil, nil)
	if err != nil {
		return nil, err
	}
	defer end()
	if w.instance, err = w.gen.instantiate(); err != nil {
		return nil, err
	}
	i := w.instance
	if i.watch != nil {
		if err = w.follow(ctx); w.state.names != nil {
			return w.state, nil
		}
	}
	if i.poll != nil && (i.watch == nil || isUnsupported(err)) {
		s, err = i.pollAll(ctx)
	}
	return s, w.gen.sign(i, err)
}

// pollAll makes a poll without a cursor.
func (i *instance) pollAll(ctx context.Context) (*state, error) {
	if i.poll == nil { // another generation has just taken over
		return nil, guest.Fail("busy", errReplaced)
	}
	c, _, err := i.pollFrom(ctx, nil, nil, new(pulse))
	if err == nil {
		err = i.gen.admit(c, true, nil)
	}
	if err != nil {
		return nil, err
	}
	if c.asSent.Relayed {
		registry.Attest(ctx, c.asSent)
	}
	s := new(state)
	s.apply(c, c.asSent)
	if i.out.scripted() {
		i.whole = s
	}
	return s, nil
}

// noState is the error of a call whose time has ended while it waited for a poll.
func noState(ctx context.Context) error {
	return guest.Fail("guest", &codeError{guest.CodeTimeout, "TIMEOUT: a poll is under way: " + context.Cause(ctx).Error()})
}
