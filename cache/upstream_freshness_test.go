package cache_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A scripted source gives the answer that was set last. Each call takes 200 ms,
// which is longer than a stale answer waits.
type scripted struct {
	mu     sync.Mutex // protects answer
	answer func() (*registry.Record, error)
}

func (s *scripted) set(answer func() (*registry.Record, error)) *scripted {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer = answer
	return s
}

func (s *scripted) gives(id string, w registry.Freshness) *scripted {
	return s.set(func() (*registry.Record, error) {
		return &registry.Record{Instances: []registry.Instance{instance(id)}, Wishes: w}, nil
	})
}

func (s *scripted) errs(err error) { s.set(func() (*registry.Record, error) { return nil, err }) }

func (s *scripted) Can() registry.Capabilities { return registry.Capabilities{} }

func (s *scripted) Lookup(context.Context, string, *registry.Record) (*registry.Record, error) {
	time.Sleep(200 * time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.answer()
}

// expiring returns the cache directives of a value that ends, and that may be served for
// grace after that while its registry fails.
func expiring(end, grace time.Duration) registry.Freshness {
	w := registry.NoWishes
	w.Expires, w.StaleIfError = end, end+grace
	return w
}

// generous returns a registry whose own windows are all long.
func generous(s registry.Source) cache.Registry {
	r, long := unwatched("r", s), time.Hour
	r.Overrides = cache.Overrides{TTL: &long, StaleWhileRevalidate: &long, StaleIfError: &long}
	return r
}

func wantAnswer(t *testing.T, c *cache.Cache, q *registry.Query, want string) registry.Answer {
	t.Helper()
	a, err := c.Lookup(t.Context(), q)
	got := ids(a)
	if e, ok := errors.AsType[*registry.LookupError](err); ok {
		got = e.Err.Error()
	} else if a.Stale {
		got += " stale"
	}
	if got != want {
		t.Errorf("got %q (%s), want %q", got, describe(a, err), want)
	}
	return a
}

func TestNoSettingExtendsAValueThatExpires(t *testing.T) {
	for _, end := range []time.Duration{500 * time.Millisecond, 15 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			s := new(scripted).gives("a", expiring(end, time.Hour))
			c := open(t, nil, generous(s))
			if a := wantAnswer(t, c, query("web"), "a"); a.Age+a.TTL != end {
				t.Errorf("it is fresh up to the age %s, want %s", a.Age+a.TTL, end)
			}
			s.gives("a", expiring(time.Millisecond, time.Hour)) // what a refresh ahead finds
			time.Sleep(end + time.Second)
			s.errs(registry.ErrNotFound)
			only, hurried := query("web"), query("web")
			only.OnlyCached, hurried.Timeout = true, time.Millisecond
			wantAnswer(t, c, only, "not cached")
			wantAnswer(t, c, hurried, "registry timed out")
			wantAnswer(t, c, query("web"), "not found")
		})
	}
}

func TestAValueThatHasExpiredIsServedInAnOutageAsLongAsItsRegistryAllows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(scripted).gives("a", expiring(10*time.Second, time.Minute))
		c := open(t, nil, generous(s))
		wantAnswer(t, c, query("web"), "a")
		s.errs(errIO)
		time.Sleep(time.Minute)
		wantAnswer(t, c, query("web"), "a stale")
		time.Sleep(11 * time.Second)
		wantAnswer(t, c, query("web"), "registry failed")
	})
}

func TestAWatchDoesNotExtendAValueThatExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.PutRecord(&registry.Record{Key: web.Key, Instances: []registry.Instance{instance("a")}, Wishes: expiring(5*time.Second, 0)})
		c := open(t, nil, watched("r", f))
		synctest.Wait()
		wantAnswer(t, c, query("web"), "a")
		if a := wantAnswer(t, c, query("web"), "a"); a.TTL > 5*time.Second {
			t.Errorf("it is fresh for %s", a.TTL)
		}
	})
}

func TestStaleIfErrorOfTheRegistryIsNotRaisedByTheOtherWindow(t *testing.T) {
	for _, swr := range []time.Duration{registry.Unsaid, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			s := new(scripted).gives("a", registry.Freshness{TTL: time.Second, StaleWhileRevalidate: swr})
			c := open(t, func(o *cache.Options) { o.RefreshAhead = 0 }, unwatched("r", s))
			wantAnswer(t, c, query("web"), "a")
			s.errs(errIO)
			time.Sleep(4 * time.Second)
			if swr > 0 {
				wantAnswer(t, c, query("web"), "a stale") // nobody knows of the outage yet
				time.Sleep(300 * time.Millisecond)
			}
			wantAnswer(t, c, query("web"), "registry failed")
		})
	}
}

func TestASlowRegistryThatAllowsNoStaleAnswerStillAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, unwatched("r", new(scripted).gives("a", expiring(100*time.Millisecond, 0))))
		wantAnswer(t, c, query("web"), "a stale")
	})
}

func TestTheCacheDirectivesOfAConfirmationStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(scripted).gives("a", expiring(time.Minute, 0))
		c := open(t, nil, generous(s))
		wantAnswer(t, c, query("web"), "a")
		s.errs(&registry.NotModified{Wishes: expiring(time.Second, 0)})
		if a := wantAnswer(t, c, now("web"), "a"); a.Record.Wishes.Expires != time.Second {
			t.Errorf("the disk and peers get %+v", a.Record.Wishes)
		}
	})
}

func TestNoAnswerOrListIsOlderThanStaleIfError(t *testing.T) {
	for _, watch := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := fill(registrytest.NewFake("r"))
			r := unwatched("r", f)
			r.Watch, f.Alive = watch, 20*time.Second
			c := open(t, func(o *cache.Options) { o.StaleIfError = 3 * time.Second }, r)
			for second := range 60 {
				if second == 40 {
					f.SetError(errRefused)
				}
				a, err := c.Lookup(t.Context(), query("web"))
				absence, _ := c.Lookup(t.Context(), query("none"))
				page, _ := c.Names(t.Context(), &registry.NamesQuery{Limit: 10, Bounded: true})
				if age := max(a.Age, absence.Age, page.Age); age > 3*time.Second || err != nil && second < 40 {
					t.Fatalf("watch: %t, second %d: an age of %s, %v", watch, second, age, err)
				}
				time.Sleep(time.Second)
				synctest.Wait() // a lookup that crosses a sign of life may tell the age from before it
			}
		})
	}
}
