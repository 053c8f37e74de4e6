package cache_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A watchCounter counts the watches that begin. While it drops calls, they never get an answer.
type watchCounter struct {
	*registrytest.Fake
	begun *atomic.Int64
	drops atomic.Bool
}

func (s *watchCounter) Watch(ctx context.Context, from registry.Revision, names []string, emit func(registry.Event)) error {
	s.begun.Add(1)
	return s.Fake.Watch(ctx, from, names, emit)
}

func (s *watchCounter) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	if s.drops.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.Fake.Lookup(ctx, name, have)
}

func TestAStallEndsNoWatchAndFetchesNoNameAgain(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		var begun atomic.Int64
		counted := func(r *cache.Registry) {
			time.Sleep(900 * time.Millisecond) // so that the members notice the stall one after the other
			r.Retries, r.Source = 2, &watchCounter{Fake: r.Source.(*registrytest.Fake), begun: &begun}
		}
		c := newCrew(t, whole, counted, counted, counted)
		use := func() (calls int) {
			for _, m := range c.mates {
				calls -= m.fake.Calls("")
			}
			for range 37 {
				for _, m := range c.mates {
					m.answers(askedTwice)
				}
				time.Sleep(time.Second)
			}
			for _, m := range c.mates {
				calls += m.fake.Calls("")
			}
			return calls
		}
		use()
		usual, watches := use(), begun.Load()
		for range 4 {
			var stalls sync.WaitGroup
			for _, m := range c.mates {
				release := m.fake.Hold()
				stalls.Go(func() { time.Sleep(8*time.Second + 7*time.Millisecond); release() })
			}
			calls := use()
			stalls.Wait()
			if checks := 4 * len(c.mates); calls > usual+checks || begun.Load() != watches {
				t.Errorf("%d calls instead of %d, and %d new watches", calls, usual, begun.Load()-watches)
			}
		}
		c.mustFollow("2", c.mates...)
		c.oneWatchEach()
		if log := c.log.String(); strings.Contains(log, "registry lost") || strings.Contains(log, "reached again") {
			t.Errorf("a stall is logged as a loss:\n%s", log)
		}
		for _, m := range c.mates {
			time.AfterFunc(30*time.Second, m.fake.Hold())
		}
		use()
		use()
		if log := c.log.String(); !strings.Contains(log, "registry lost") || !strings.Contains(log, "reached again") {
			t.Errorf("a long silence is not logged:\n%s", log)
		}
	})
}

// A stallReporter has watches that report a stall themselves, as those of Nacos do.
type stallReporter struct {
	watchCounter
	emits sync.Map // by the context of each watch
}

func (s *stallReporter) Watch(ctx context.Context, from registry.Revision, names []string, emit func(registry.Event)) error {
	var mu sync.Mutex // protects the calls of emit
	inTurn := func(e registry.Event) {
		mu.Lock()
		defer mu.Unlock()
		emit(e)
	}
	s.emits.Store(ctx, inTurn)
	defer s.emits.Delete(ctx)
	return s.watchCounter.Watch(ctx, from, names, inTurn)
}

func (s *stallReporter) report(e registry.Event) {
	for _, emit := range s.emits.Range {
		emit.(func(registry.Event))(e)
	}
}

func TestNoMemberStandsInForAWatchThatReportsAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var begun atomic.Int64
		reporting := func(r *cache.Registry) {
			r.Source = &stallReporter{watchCounter: watchCounter{Fake: r.Source.(*registrytest.Fake), begun: &begun}}
		}
		c := newCrew(t, false, reporting, reporting, reporting)
		for _, m := range c.mates {
			m.answers(askedTwice)
		}
		time.Sleep(10 * time.Second)
		watches := begun.Load()
		for round := range 6 {
			for _, m := range c.mates {
				s, release := m.reg.Source.(*stallReporter), m.fake.Hold()
				time.AfterFunc(3500*time.Millisecond, func() {
					s.report(registry.Event{Kind: registry.EventUnreadable, Err: &registry.UpstreamError{Timeout: true, Err: context.DeadlineExceeded}})
				})
				time.AfterFunc(8*time.Second, func() { release(); s.report(registry.Event{Kind: registry.EventAlive}) })
			}
			time.Sleep(20*time.Second + time.Duration(round)*500*time.Millisecond) // so that the stalls meet the checks in each phase
		}
		if n := begun.Load() - watches; n != 0 {
			t.Errorf("%d new watches", n)
		}
	})
}

func TestAWatchBeginsAnewOnlyIfCallsWereLost(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		f := fill(registrytest.NewFake("r"))
		f.Caps.WatchAll, f.Caps.Interval, f.Alive = whole, time.Hour, time.Hour
		r, s := watched("r", f), &watchCounter{Fake: f, begun: new(atomic.Int64)}
		r.Source = s
		c := open(t, hourly, r)
		time.Sleep(time.Second) // a watch confirms only what is fetched after its first list
		askedTwice(c, "web")
		time.Sleep(time.Second)
		release := f.Hold()
		time.Sleep(25 * time.Second)
		release()
		time.Sleep(5 * time.Minute)
		if a, err := cached(c, "web"); err != nil || a.Stale || s.begun.Load() != 1 {
			t.Errorf("after a stall: %s, with %d watches in all", describe(a, err), s.begun.Load())
		}
		s.drops.Store(true)
		time.Sleep(25 * time.Second)
		s.drops.Store(false)
		if time.Sleep(time.Minute); s.begun.Load() != 2 {
			t.Errorf("after lost calls: %d watches in all", s.begun.Load())
		}
	})
}
