package cache_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A copier answers from a copy, and renews that only for callers who need a
// newer one.
type copier struct {
	mu     sync.Mutex // a load asks for names and for the list at the same time
	down   bool
	asked  int
	copied time.Time
}

func (*copier) Can() registry.Capabilities { return registry.Capabilities{List: true} }

func (s *copier) renew(ctx context.Context) error {
	if s.copied.Before(registry.WantedSince(ctx)) {
		if s.down {
			return &registry.UpstreamError{Registry: "r", Err: errors.New("down")}
		}
		s.asked++
		s.copied = time.Now()
	}
	registry.Aged(ctx, time.Since(s.copied))
	return nil
}

func (s *copier) Lookup(ctx context.Context, _ string, _ *registry.Record) (*registry.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.renew(ctx); err != nil {
		return nil, err
	}
	return &registry.Record{Instances: []registry.Instance{instance(fmt.Sprint("copy", s.asked))}, Wishes: registry.NoWishes}, nil
}

func (s *copier) List(ctx context.Context) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.renew(ctx); err != nil {
		return nil, err
	}
	return []string{fmt.Sprint("copy", s.asked)}, nil
}

func TestACopyFromBeforeAnInvalidationIsNotFresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &copier{copied: time.Now()}
		c := open(t, func(o *cache.Options) { o.TTL = time.Hour }, unwatched("r", s))
		lookup := func(name, want string) {
			t.Helper()
			if got := describe(c.Lookup(t.Context(), query(name))); got != want {
				t.Errorf("%s: %s, want %s", name, got, want)
			}
		}
		time.Sleep(time.Second)
		lookup("before", "r: copy0 age=1s")
		invalidate := func(all registry.Selector) {
			t.Helper()
			time.Sleep(time.Second)
			c.Apply(&registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{all}})
			time.Sleep(time.Second)
		}
		invalidate(registry.Selector{All: true})
		lookup("one", "r: copy1 age=0s")
		lookup("two", "r: copy1 age=0s")
		if page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); err != nil || page.Stale || page.Rows[0].Name != "copy1" {
			t.Errorf("%+v, %v", page, err)
		}
		if s.asked != 1 {
			t.Errorf("the registry was asked %d times after one invalidation", s.asked)
		}
		invalidate(registry.Selector{Key: registry.Key{Name: "other"}})
		lookup("three", "r: copy1 age=2s") // it is not covered
		s.down = true
		lookup("other", "r: copy1 stale age=2s invalidated")
	})
}

func TestTheFirstLoadTakesWhatASourceHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &copier{copied: time.Now().Add(-time.Minute)}
		r := unwatched("r", s)
		r.WarmAll = true
		c := open(t, func(o *cache.Options) { o.TTL = time.Hour }, r)
		synctest.Wait()
		if ready, _ := c.Ready(); !ready || s.asked != 0 {
			t.Errorf("ready=%t after %d questions to the registry, want none", ready, s.asked)
		}
		time.Sleep(time.Second)
		if _, err := c.Refresh(t.Context(), []registry.Selector{{All: true}}); err != nil || s.asked != 1 {
			t.Errorf("%d questions for a refresh, %v; want one", s.asked, err)
		}
	})
}

func TestAnOldCopyIsNotAskedForAgainAndAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, calls := &copier{copied: time.Now()}, 0
		source := func(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
			calls++
			return s.Lookup(ctx, name, have)
		}
		c := open(t, func(o *cache.Options) { o.TTL, o.RefreshAhead = time.Minute, 0.2 }, unwatched("r", registry.SourceFunc(source)))
		for range 180 {
			if _, err := c.Lookup(t.Context(), query("web")); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if calls > 11 { // with the shortest pauses that their jitter allows
			t.Errorf("%d calls in three minutes", calls)
		}
	})
}

func TestAWatchMayReportWhatItReadBeforeAnInvalidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Put("web", instance("a"))
		w := &reporter{Fake: f, events: make(chan registry.Event)}
		c := open(t, func(o *cache.Options) { o.TTL = time.Hour }, cache.Registry{Name: "r", Kind: registry.KindService, Source: w, Watch: true})
		if _, err := askedTwice(c, "web"); err != nil {
			t.Fatal(err)
		}
		read := time.Now()
		time.Sleep(time.Second)
		f.Put("web", instance("new"))
		c.Apply(&registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{All: true}}})
		w.events <- registry.Event{Kind: registry.EventAlive}
		w.events <- registry.Event{Kind: registry.EventUpsert, Name: "web", Record: &registry.Record{Instances: []registry.Instance{instance("old")}, Wishes: registry.NoWishes}, Asked: read}
		synctest.Wait()
		if got := describe(c.Lookup(t.Context(), query("web"))); got != "r: new age=0s" {
			t.Errorf("%s; want what the registry has since the invalidation", got)
		}
	})
}

// A reporter is a registry whose watch says what a test tells it.
type reporter struct {
	*registrytest.Fake
	events chan registry.Event
}

func (*reporter) Can() registry.Capabilities { return registry.Capabilities{Watch: true} }

func (r *reporter) Watch(ctx context.Context, _ registry.Revision, _ []string, emit func(registry.Event)) error {
	for {
		select {
		case e := <-r.events:
			emit(e)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
