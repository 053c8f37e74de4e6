package cache_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// A relay is a source that says what a test tells it, with the test's evidence.
type relay struct {
	can    registry.Capabilities
	events chan registry.Event

	mu       sync.Mutex // protects the fields below
	id       string     // of the only instance of each name
	evidence registry.Evidence
	calls    int
}

func newRelay(can registry.Capabilities) *relay {
	return &relay{can: can, id: "a", events: make(chan registry.Event)}
}

func (s *relay) Can() registry.Capabilities { return s.can }

func (s *relay) says(id string, e registry.Evidence) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.id, s.evidence = id, e
}

func (s *relay) attest(ctx context.Context) (id string, calls int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	registry.Attest(ctx, s.evidence)
	s.calls++
	return s.id, s.calls
}

func recordOf(id string, revision registry.Revision) *registry.Record {
	return &registry.Record{Instances: []registry.Instance{instance(id)}, Wishes: registry.NoWishes, Revision: revision}
}

func (s *relay) Lookup(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	id, _ := s.attest(ctx)
	if name == "none" {
		return nil, registry.ErrNotFound
	}
	return recordOf(id, registry.Revision{Token: id}), nil
}

func (s *relay) List(ctx context.Context) ([]string, error) {
	s.attest(ctx)
	return []string{"web"}, nil
}

func (s *relay) Watch(ctx context.Context, _ registry.Revision, _ []string, emit func(registry.Event)) error {
	for {
		select {
		case e := <-s.events:
			s.attest(ctx)
			emit(e)
			registry.EndRound(ctx)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (s *relay) WatchList(ctx context.Context, emit func([]string)) error {
	for ; ctx.Err() == nil; time.Sleep(time.Second) {
		s.attest(ctx)
		emit([]string{"web"})
	}
	return ctx.Err()
}

func (s *relay) emits(events ...registry.Event) {
	for _, e := range events {
		s.events <- e
	}
	synctest.Wait()
}

// followed returns a cache that watches all names of s, and holds web.
func (s *relay) followed(t *testing.T, revision registry.Revision) *cache.Cache {
	r := unwatched("r", s)
	r.Watch, r.WarmAll = true, true
	c := open(t, nil, r)
	time.Sleep(time.Second)
	s.emits(registry.Event{Kind: registry.EventUpsert, Name: "web", Record: recordOf("a", revision)}, registry.Event{Kind: registry.EventSynced})
	return c
}

func relayed(age time.Duration) registry.Evidence {
	return registry.Evidence{Asked: time.Now().Add(-age), Relayed: true}
}

func beginsWith(t *testing.T, want string) func(registry.Answer, error) {
	return func(a registry.Answer, err error) {
		t.Helper()
		if got := describe(a, err); !strings.HasPrefix(got, want) {
			t.Errorf("%s; want %s", got, want)
		}
	}
}

var watchesAll = registry.Capabilities{Watch: true, WatchAll: true}

func TestTheFirstChangeAfterAFailureConfirmsNoOtherName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelay(watchesAll)
		c := s.followed(t, registry.Revision{})
		s.says("a", registry.Evidence{Asked: time.Now()})
		s.emits(registry.Event{Kind: registry.EventUnreadable, Err: errors.New("down")})
		time.Sleep(5 * time.Minute)
		s.says("a", registry.Evidence{})
		s.emits(registry.Event{Kind: registry.EventDelete, Name: "other", Deliberate: true})
		beginsWith(t, "r: a stale age=5m0s")(cached(c, "web"))
		s.emits(registry.Event{Kind: registry.EventAlive})
		beginsWith(t, "r: a age=0s")(cached(c, "web"))
	})
}

func TestAChangeOfAPollConfirmsNoOtherName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelay(watchesAll)
		c := s.followed(t, registry.Revision{})
		time.Sleep(20 * time.Second)
		s.says("a", registry.Evidence{Asked: time.Now().Add(-time.Second)})
		s.emits(registry.Event{Kind: registry.EventDelete, Name: "other", Deliberate: true})
		beginsWith(t, "r: a age=20s")(cached(c, "web"))
		s.emits(registry.Event{Kind: registry.EventAlive})
		beginsWith(t, "r: a age=1s")(cached(c, "web"))
	})
}

func TestOnlyTheRegistrysWordMakesAWatchedEntryYounger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelay(watchesAll)
		c, confirmed := s.followed(t, registry.Revision{}), time.Now()
		s.says("a", registry.Evidence{Asked: confirmed})
		time.Sleep(5 * time.Minute)
		s.says("a", registry.Evidence{})
		s.emits(registry.Event{Kind: registry.EventAlive, Asked: confirmed}, registry.Event{Kind: registry.EventUnreadable, Err: errors.New("down")})
		beginsWith(t, "r: a stale age=5m0s")(cached(c, "web"))
		s.says("a", relayed(10*time.Second))
		s.emits(registry.Event{Kind: registry.EventAlive})
		beginsWith(t, "r: a age=10s")(cached(c, "web"))
		s.says("a", registry.Evidence{Asked: time.Now(), Relayed: true, Stale: true})
		s.emits(registry.Event{Kind: registry.EventAlive})
		beginsWith(t, "r: a stale age=0s")(cached(c, "web"))
		if _, degraded := c.Ready(); !strings.Contains(strings.Join(fault.Texts(degraded), ""), "already stale") {
			t.Errorf("degraded: %q; want the stale answer", degraded)
		}
		s.says("a", registry.Evidence{})
		s.emits(registry.Event{Kind: registry.EventAlive})
		beginsWith(t, "r: a age=0s")(cached(c, "web"))
	})
}

func TestAWatchedListIsAsOldAndAsStaleAsItsEvidence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelay(registry.Capabilities{List: true, WatchList: true})
		r := unwatched("r", s)
		r.Watch = true
		c := open(t, nil, r)
		for _, stale := range []bool{false, true, false} {
			e := relayed(10 * time.Second)
			e.Stale = stale
			s.says("a", e)
			time.Sleep(2 * time.Second)
			if page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); err != nil || page.Age != e.Age() || page.Stale != stale {
				t.Errorf("%+v, %v; want the age %s, and stale: %t", page, err, e.Age(), stale)
			}
		}
	})
}

func TestAnAnswerOfACacheInBetweenIsFreshOnlyWhileThatIsTrue(t *testing.T) {
	short := 10 * time.Second
	for want, row := range map[string]struct {
		age, left  time.Duration
		stale      bool
		ttl, bound *time.Duration // set on the registry; bound is stale_if_error
	}{
		"r: a age=5s":            {age: 5 * time.Second},
		"r: a stale age=1s":      {age: time.Second, stale: true},
		"r: a stale age=1m0s":    {age: time.Minute},
		"r: a age=2m0s":          {age: 2 * time.Minute, left: time.Minute},
		"r: a stale age=3m0s":    {age: 3 * time.Minute, left: time.Minute, ttl: &short},
		"r: a stale age=72h0m0s": {age: 72 * time.Hour},
		"registry failed":        {age: time.Hour, bound: &short},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, e := newRelay(registry.Capabilities{}), relayed(row.age)
			if e.Stale = row.stale; row.left > 0 {
				e.Until = time.Now().Add(row.left)
			}
			s.says("a", e)
			r := unwatched("r", s)
			r.Overrides.TTL, r.Overrides.StaleIfError = row.ttl, row.bound
			a, err := open(t, nil, r).Lookup(t.Context(), query("web"))
			beginsWith(t, want)(a, err)
			if err != nil && !strings.Contains(err.Error(), "1h0m0s old") {
				t.Errorf("%v; want the age as the reason", err)
			}
		})
	}
}

func TestACacheInBetweenUndoesNeitherAChangeNorAnInvalidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelay(registry.Capabilities{})
		c, old := open(t, nil, unwatched("r", s)), relayed(5*time.Second)
		s.says("new", registry.Evidence{})
		beginsWith(t, "r: new")(c.Lookup(t.Context(), query("web")))
		s.says("old", old)
		time.Sleep(time.Minute)
		beginsWith(t, "r: new stale")(c.Lookup(t.Context(), query("web")))
		invalidate(t, c, registry.ModeHard, registry.Selector{All: true})
		if _, err := c.Lookup(t.Context(), query("db")); err == nil || !strings.Contains(err.Error(), "before a hard invalidation") {
			t.Errorf("%v; want the old answer refused", err)
		}
	})
}

// Whatever makes an answer unfit, its source would give the same one again.
func TestASourceWithOldAnswersIsNotAskedInALoop(t *testing.T) {
	for what, prepare := range map[string]func(*testing.T, *relay, *cache.Cache){
		"its watch is silent": func(_ *testing.T, s *relay, _ *cache.Cache) { s.says("a", registry.Evidence{Asked: time.Now()}) },
		"it is called stale": func(_ *testing.T, s *relay, _ *cache.Cache) {
			s.says("a", registry.Evidence{Relayed: true, Stale: true})
		},
		"it is invalidated": func(t *testing.T, s *relay, c *cache.Cache) {
			s.says("a", relayed(time.Second))
			invalidate(t, c, registry.ModeSoft, registry.Selector{All: true})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newRelay(watchesAll)
			c := s.followed(t, registry.Revision{})
			prepare(t, s, c)
			defer c.Subscribe(registry.Subscribe{Names: []string{"web", "none"}}).Close()
			_, _ = c.Lookup(t.Context(), query("none"))
			for range 300 {
				beginsWith(t, "r: a")(c.Lookup(t.Context(), query("web")))
				time.Sleep(time.Second)
			}
			most := 100
			if what == "it is called stale" { // that is an outage, whose end the node looks for once a second
				most += 300
			}
			if _, calls := s.attest(t.Context()); calls > most {
				t.Errorf("%s: %d calls in five minutes", what, calls)
			}
		})
	}
}

func TestAWatchThatKnowsOfNoResetIsBelieved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelay(watchesAll)
		c := s.followed(t, registry.Revision{Epoch: 7, Order: 5})
		s.emits(registry.Event{Kind: registry.EventUpsert, Name: "web", Record: recordOf("b", registry.Revision{Order: 6})})
		beginsWith(t, "r: b age=0s")(cached(c, "web"))
	})
}

func TestAnAbsenceIsAsOldAsTheListThatProvesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelay(registry.Capabilities{List: true, WatchList: true})
		s.says("a", relayed(10*time.Second))
		r := unwatched("r", s)
		r.Watch = true
		c := open(t, nil, r)
		time.Sleep(time.Second / 2)
		if a, err := c.Lookup(t.Context(), query("db")); !errors.Is(err, registry.ErrNotFound) || a.Age < 10*time.Second {
			t.Errorf("%s, %s old; want the list's age", describe(a, err), a.Age)
		}
		s.says("a", registry.Evidence{})
		beginsWith(t, "r: a age=0s")(c.Lookup(t.Context(), now("db")))
	})
}

func TestAnAbsenceThatIsOldWhenItComesIsTheSameForEachLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelay(registry.Capabilities{})
		s.says("a", relayed(time.Minute))
		c := open(t, nil, unwatched("r", s))
		for range 3 {
			if a, err := c.Lookup(t.Context(), query("none")); !errors.Is(err, registry.ErrNotFound) || a.Age != time.Minute || !a.Stale {
				t.Errorf("%s, %s old; want a stale absence with its age", describe(a, err), a.Age)
			}
		}
		if _, calls := s.attest(t.Context()); calls != 3 {
			t.Errorf("%d calls; want those of one fetch", calls-1)
		}
		s.says("a", registry.Evidence{})
		invalidate(t, c, registry.ModeVerify, registry.Selector{All: true})
		if a, err := c.Lookup(t.Context(), query("none")); !errors.Is(err, registry.ErrNotFound) || a.Age != 0 {
			t.Errorf("%s, %s old; want a new absence after an invalidation", describe(a, err), a.Age)
		}
	})
}

func TestNothingStaleProvesAnAbsence(t *testing.T) {
	replica := registry.Capabilities{Replica: true, Interval: time.Minute}
	for what, row := range map[string]struct {
		can  registry.Capabilities
		age  time.Duration
		said registry.Evidence
		want error
	}{
		"a stale answer of a parent": {said: registry.Evidence{Relayed: true, Stale: true}, want: registry.ErrRegistryFailed},
		"a copy that is fresh":       {can: replica, age: time.Minute, want: registry.ErrNotFound},
		"a copy in an outage":        {can: replica, age: time.Hour, want: registry.ErrRegistryFailed},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newRelay(row.can)
			row.said.Asked = time.Now().Add(-row.age)
			s.says("a", row.said)
			c := open(t, nil, unwatched("r", s))
			for range 2 {
				if _, err := c.Lookup(t.Context(), query("none")); !errors.Is(err, row.want) {
					t.Errorf("%s: %v; want %v", what, err, row.want)
				}
			}
		})
	}
}

func TestAStaleRoundOfAWatchDeletesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelay(registry.Capabilities{Watch: true, WatchAll: true, PushEmpty: true})
		c := s.followed(t, registry.Revision{})
		s.says("a", registry.Evidence{Relayed: true, Stale: true})
		s.emits(registry.Event{Kind: registry.EventDelete, Name: "web"}, registry.Event{Kind: registry.EventSynced})
		beginsWith(t, "r: a stale")(cached(c, "web"))
	})
}

func TestAStaleListRemovesNoName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := listRelay{newRelay(registry.Capabilities{List: true, WatchList: true, PushEmpty: true})}
		r := unwatched("r", s)
		r.Watch = true
		c := open(t, nil, r)
		for _, step := range []struct {
			names string
			stale bool
			want  int
		}{{"db web", false, 2}, {"web", true, 2}, {"web", false, 1}} {
			s.says(step.names, registry.Evidence{Relayed: true, Stale: step.stale})
			time.Sleep(2 * time.Second)
			if page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); err != nil || len(page.Rows) != step.want {
				t.Errorf("after %+v: %+v, %v", step, page.Rows, err)
			}
		}
	})
}

// A listRelay lists the words that it is told to say.
type listRelay struct{ *relay }

func (s listRelay) List(ctx context.Context) ([]string, error) {
	names, _ := s.attest(ctx)
	return strings.Fields(names), nil
}

func (s listRelay) WatchList(ctx context.Context, emit func([]string)) error {
	for put := watch.Lists(emit); ctx.Err() == nil; time.Sleep(time.Second) {
		names, _ := s.List(ctx)
		put(names)
	}
	return ctx.Err()
}

// A lister answers from a copy that is a minute old. For a newer answer it reads a list of
// the registry, which it keeps for all callers that it is new enough for.
type lister struct {
	*relay
	listedAt time.Time // relay.mu protects both
	listed   string
}

func (s *lister) Lookup(ctx context.Context, _ string, _ *registry.Record) (*registry.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	id, age := s.id, time.Minute
	if registry.IsReadThrough(ctx) {
		if s.listedAt.Before(registry.WantedSince(ctx)) {
			s.listedAt, s.listed = time.Now(), s.id
		}
		id, age = s.listed, time.Since(s.listedAt)
	}
	registry.Aged(ctx, age)
	return recordOf(id, registry.Revision{Token: id}), nil
}

func TestAnAnswerFromBetweenAnInvalidationAndAChangeDoesNotUndoTheChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &lister{relay: newRelay(watchesAll)}
		r := unwatched("r", s)
		r.Watch = true
		c := open(t, hourly, r)
		s.emits(registry.Event{Kind: registry.EventUpsert, Name: "web", Record: recordOf("a", registry.Revision{Token: "a"})}, registry.Event{Kind: registry.EventSynced})
		beginsWith(t, "r: a")(c.Lookup(t.Context(), query("web")))
		invalidate(t, c, registry.ModeVerify, registry.Selector{All: true})
		time.Sleep(time.Second)
		beginsWith(t, "r: a")(c.Lookup(t.Context(), query("other")))
		time.Sleep(time.Second)
		s.says("b", registry.Evidence{})
		s.emits(registry.Event{Kind: registry.EventUpsert, Name: "web", Record: recordOf("b", registry.Revision{Token: "b"})})
		beginsWith(t, "r: a age=1s")(c.Lookup(t.Context(), query("unchanged")))
		beginsWith(t, "r: b")(c.Lookup(t.Context(), query("web")))
	})
}
