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
	mu         sync.Mutex         // protects the fields below
	names      map[string]emitted // each has the text of its record instead of the record, or neither
	folded     map[string]bool    // the names in lower case, and perhaps deleted ones; nil: not made yet
	deliberate bool
	evidence   registry.Evidence
	until      time.Time // when the next round is overdue
}

// apply takes the emits of a round.
func (s *state) apply(c *call, evidence registry.Evidence, lasts time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.lists(s.names == nil) {
		s.names, s.folded, s.deliberate = map[string]emitted{}, nil, c.deliberate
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
	s.evidence, s.until = evidence, time.Now().Add(lasts)
}

// remove takes out a name that was reported as changed, and has turned out to be gone.
func (s *state) remove(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.names, name)
}

// current returns the evidence for a watch's state, and whether that will do for the caller.
// s may be nil.
func (s *state) current(ctx context.Context) (e registry.Evidence, ok bool) {
	if s == nil || !heedsAge(ctx) {
		return e, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	e = s.evidence
	newEnough := !registry.IsReadThrough(ctx) || !e.Relayed && e.Asked.After(registry.WantedSince(ctx))
	return e, newEnough && !e.Stale && time.Now().Before(s.until)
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
		return nil, guest.Fail("output", e.err)
	case e.text == nil:
		return nil, errNeedsLookup
	}
	c := call{record: e.text, expiry: expiry{in: e.expiry.left()}, deliberate: deliberate}
	return c.found(name)
}

// lookUpWatched answers from the state of the running watch, if the lookup would download all
// names. It returns nil twice if the registry must be asked. The caller's record may be newer
// than the state, so the state can only confirm it.
func (a *Adapter) lookUpWatched(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	g := a.current.Load()
	s, looksUp := g.watched.Load(), g.offers[guest.ExportLookup]
	evidence, ok := s.current(ctx)
	if !ok || looksUp && !g.pages.forAll.Load() {
		return nil, nil
	}
	rec, err := s.lookUp(name)
	if err != nil {
		mayFoldCase := looksUp && s.has(name)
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

// lookUpPolled is the lookup of a module that has none. Only a new poll proves an absence.
func (a *Adapter) lookUpPolled(ctx context.Context, name string) (*registry.Record, error) {
	need := shared.Need[state]{Name: name, Sole: true, Reuse: func(s *state) bool { return s.has(name) || shared.IsRecheck(ctx) }}
	s, err := a.current.Load().whole.Get(ctx, need, a.readState)
	if err != nil {
		return nil, err
	}
	return s.lookUp(name)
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
	s, err := g.whole.Get(ctx, shared.Need[state]{}, a.readState)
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
	if !a.current.Load().offers[guest.ExportLookup] { // so the pool is free for polls, and keeps the guest's login
		err = a.with(ctx, func(i *instance) (err error) {
			s, err = i.pollAll(ctx)
			return err
		})
		return s, err
	}
	ctx, w, end, err := a.newWatch(ctx, nil, nil)
	if err != nil {
		return nil, err
	}
	defer end()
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
	c, _, err := i.pollFrom(ctx, nil)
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
	s.apply(c, c.asSent, 0)
	return s, nil
}

// noState is the error of a call whose time has ended while it waited for another's poll.
func noState(ctx context.Context) error {
	return guest.Fail("guest", &codeError{guest.CodeTimeout, "TIMEOUT: a poll is under way: " + context.Cause(ctx).Error()})
}
