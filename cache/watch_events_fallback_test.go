package cache_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func hourly(o *cache.Options) { o.TTL = time.Hour }

func TestIfNobodyCanWatchEveryNodeSaysSoAndPolls(t *testing.T) {
	for name, cut := range cuts {
		t.Run(name, func(t *testing.T) {
			inBothWays(t, func(t *testing.T, whole bool) {
				c := newCrew(t, whole, alike, alike, alike)
				for _, m := range c.mates {
					m.answers(askedTwice)
				}
				var mends []func()
				for _, m := range c.mates {
					mends = append(mends, cut(m))
				}
				time.Sleep(40 * time.Second)
				for _, m := range c.mates {
					if got := m.answers(cached); got != "1 stale" || !strings.Contains(m.degraded(), "fresh for at most 5s") {
						t.Errorf("n%d: %q; degraded: %q", m.id, got, m.degraded())
					}
				}
				for _, mend := range mends {
					mend()
				}
				time.Sleep(2 * time.Minute)
				for _, m := range c.mates {
					if got := m.answersAgain(); got != "1" || m.degraded() != "" {
						t.Errorf("n%d afterwards: %q; degraded: %q", m.id, got, m.degraded())
					}
				}
				c.mustFollow("2", c.mates...)
			})
		})
	}
}

// quietWatches never say that they are synced, so they count as working after a while.
type quietWatches struct{ *registrytest.Fake }

func (quietWatches) Watch(ctx context.Context, _ registry.Revision, _ []string, _ func(registry.Event)) error {
	<-ctx.Done()
	return ctx.Err()
}

// No event tells of the end of such a watch.
func TestAWatchLeaseEndsWhenTheOwnerOfAQuietWatchLosesTheRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		quiet := func(r *cache.Registry) { r.Source = quietWatches{r.Source.(*registrytest.Fake)} }
		c := newCrew(t, false, quiet, quiet, quiet)
		for _, m := range c.mates {
			m.answers(askedTwice)
		}
		time.Sleep(20 * time.Second)
		for _, m := range c.mates {
			defer m.fake.Hold()()
		}
		time.Sleep(40 * time.Second)
		for _, m := range c.mates {
			if got := m.answers(cached); got != "1 stale" {
				t.Errorf("n%d: %q; degraded: %q", m.id, got, m.degraded())
			}
		}
	})
}

func TestASingleNodeShortensFreshnessWhenItsWatchEnds(t *testing.T) {
	for name, end := range map[string]func(*registrytest.Fake){
		"it fails":     func(f *registrytest.Fake) { f.SetError(errors.New("refused")) },
		"it is silent": func(*registrytest.Fake) {},
	} {
		t.Run(name, func(t *testing.T) {
			inBothWays(t, func(t *testing.T, whole bool) {
				f := fill(registrytest.NewFake("r"))
				f.Caps.WatchAll, f.Caps.Interval, f.Alive = whole, 10*time.Second, time.Hour
				c := open(t, hourly, watched("r", f))
				askedTwice(c, "web")
				time.Sleep(10 * time.Second)
				if a, err := cached(c, "web"); err != nil || a.Stale {
					t.Fatalf("while it is watched: %s", describe(a, err))
				}
				end(f)
				time.Sleep(15 * time.Second)
				_, degraded := c.Ready()
				if a, err := cached(c, "web"); a.TTL > 5*time.Second || !strings.Contains(strings.Join(fault.Texts(degraded), ";"), "watch for changes does not work") {
					t.Errorf("%s, fresh for %s; degraded: %q", describe(a, err), a.TTL, degraded)
				}
			})
		})
	}
}

func TestAFeedThatNobodyFollowsShortensTheFreshnessOfItsRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fed, other := fill(registrytest.NewFake("fed")), registrytest.NewFake("other")
		other.Put("db", instance("a"))
		list := []cache.Registry{unwatched("fed", fed), unwatched("other", other)}
		c := open(t, func(o *cache.Options) { o.TTL, o.RefreshAhead = time.Hour, 0 }, list...)
		ttl := func(registryName, name string) time.Duration {
			q := query(name)
			q.Registry = registryName
			a, _ := c.Lookup(t.Context(), q)
			return a.TTL
		}
		follow := func(alive bool, lasts time.Duration) {
			c.SetFeeds([]ownership.Lease{{Feed: "topic", Registry: "fed", Alive: alive}})
			time.Sleep(lasts)
		}
		ttl("fed", "web")
		follow(false, time.Second)
		if follow(true, time.Minute); ttl("fed", "web") < time.Minute {
			t.Error("a hand-over has shortened freshness")
		}
		fed.Put("web", instance("missed"))
		follow(false, 4*time.Second)
		o := cache.Defaults()
		if hourly(&o); c.Reload(list, o) != nil {
			t.Fatal("no reload")
		}
		if a, _ := cached(c, "web"); !a.Stale && ids(a) != "missed" {
			t.Errorf("the entry that was held is %s", describe(a, nil))
		}
		_, degraded := c.Ready()
		if ttl("fed", "web") > 5*time.Second || ttl("other", "db") < time.Minute || len(degraded) != 1 {
			t.Errorf("fresh for %s, and in another registry for %s; degraded: %q", ttl("fed", "web"), ttl("other", "db"), degraded)
		}
		follow(true, 10*time.Second)
		if _, degraded = c.Ready(); ttl("fed", "web") < time.Minute || len(degraded) != 0 {
			t.Errorf("afterwards fresh for %s; degraded: %q", ttl("fed", "web"), degraded)
		}
	})
}

func TestAnOwnersCopyOfTheSameAgeEndsTheFallback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		owner := &busyOwner{}
		c := open(t, func(o *cache.Options) { o.TTL, o.RefreshAhead, o.Members = time.Hour, 0, owner }, unwatched("r", fill(registrytest.NewFake("r"))))
		began := time.Now()
		a, _ := c.Lookup(t.Context(), query("web")) // the owner does not answer
		owner.answer(func(context.Context) (registry.Copy, registry.Position, bool) {
			return registry.Copy{Entry: registry.Entry{Key: a.Record.Key, Record: a.Record}, Age: time.Since(began), Fresh: true}, 1 << 40, true
		})
		for _, alive := range []bool{false, true} {
			c.SetFeeds([]ownership.Lease{{Feed: "topic", Registry: "r", Alive: alive}})
			time.Sleep(time.Minute)
		}
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || a.Stale {
			t.Error(describe(a, err))
		}
	})
}

func TestAnOwnersCopyOfTheSameAgeEndsARecheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		owner := &busyOwner{}
		c := open(t, func(o *cache.Options) { o.TTL, o.RefreshAhead, o.Members = time.Hour, 0, owner }, unwatched("r", fill(registrytest.NewFake("r"))))
		_, _ = c.Lookup(t.Context(), query("web")) // the owner does not answer
		invalidate(t, c, registry.ModeVerify, registry.Selector{All: true})
		began := time.Now()
		a, _ := c.Lookup(t.Context(), query("web"))
		owner.answer(func(context.Context) (registry.Copy, registry.Position, bool) {
			return registry.Copy{Entry: registry.Entry{Key: a.Record.Key, Record: a.Record}, Age: time.Since(began), Fresh: true}, 1 << 40, true
		})
		time.Sleep(time.Minute)
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || a.Stale {
			t.Error(describe(a, err))
		}
	})
}

func TestNewOwnersThatHangTooDoNotPutOffTheFallback(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		c := newCrew(t, whole, alike, alike, alike, alike)
		for _, m := range c.mates {
			m.answers(askedTwice)
		}
		time.Sleep(10 * time.Second)
		for _, m := range c.mates {
			defer cuts["hangs"](m)()
		}
		time.Sleep(12 * time.Second)
		for _, m := range c.mates {
			if got := m.answers(cached); got != "1 stale" {
				t.Errorf("n%d: %q", m.id, got)
			}
		}
	})
}

func TestASingleNodeTrustsNoWatchOfARegistryThatIsDown(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		f := fill(registrytest.NewFake("r"))
		f.Caps.WatchAll, f.Caps.Interval, f.Alive = whole, time.Minute, time.Minute
		c := open(t, hourly, watched("r", f))
		asked(c, "web")
		time.Sleep(time.Second)
		mend := f.Hold()
		for range 2 {
			c.Lookup(t.Context(), now("web"))
			time.Sleep(2 * time.Second)
		}
		time.Sleep(20 * time.Second)
		if a, err := cached(c, "web"); c.Registries()[0].State != "down" || !a.Stale {
			t.Errorf("%s, and the registry is %s", describe(a, err), c.Registries()[0].State)
		}
		mend()
		time.Sleep(time.Minute)
		if a, err := asked(c, "web"); err != nil || a.Stale || c.Registries()[0].Watch.Live != 1 {
			t.Errorf("afterwards: %s, %+v", describe(a, err), c.Registries()[0])
		}
	})
}

// lateWatches is a registry whose watches begin a second after it has answered.
type lateWatches struct{ *registrytest.Fake }

func (f lateWatches) Watch(ctx context.Context, from registry.Revision, names []string, emit func(registry.Event)) error {
	if _, err := f.List(ctx); err != nil {
		return err
	}
	time.Sleep(time.Second)
	return f.Fake.Watch(ctx, from, names, emit)
}

func TestFreshnessIsWholeAgainIfALookupEndsTheOutageBeforeTheWatchDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(each("r"))
		f.Caps.Interval, f.Alive = time.Hour, time.Hour
		r := watched("r", f)
		r.Source = lateWatches{f}
		c := open(t, hourly, r)
		asked(c, "web")
		time.Sleep(2 * time.Second)
		mend := f.Hold()
		for range 2 {
			c.Lookup(t.Context(), now("web"))
			time.Sleep(20 * time.Second)
		}
		if _, degraded := c.Ready(); !strings.Contains(strings.Join(fault.Texts(degraded), ";"), "watch for changes does not work") {
			t.Fatalf("in the outage, degraded is %q", degraded)
		}
		mend()
		c.Lookup(t.Context(), now("other")) // web is backing off
		time.Sleep(time.Minute)
		if _, degraded := c.Ready(); len(degraded) != 0 {
			t.Errorf("afterwards, degraded is %q", degraded)
		}
	})
}
