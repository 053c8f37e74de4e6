package cache_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// polled returns a registry like a plugin's: its watch covers all names, and its list has none.
func polled(name string) *registrytest.Fake {
	f := fill(registrytest.NewFake(name))
	f.Caps, f.Alive = registry.Capabilities{Watch: true, WatchAll: true, Interval: 70 * time.Second}, 10*time.Second
	return f
}

func mustLack(t *testing.T, c *cache.Cache, name string) registry.Answer {
	t.Helper()
	a, err := asked(c, name)
	if !errors.Is(err, registry.ErrNotFound) || a.Stale {
		t.Fatalf("%s: %s, want a fresh absence", name, describe(a, err))
	}
	return a
}

func TestAWatchOfAllNamesProvesAnAbsence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := polled("r")
		c := open(t, nil, watched("r", f))
		time.Sleep(7 * time.Second)
		first := mustLack(t, c, "cart")
		if !first.Hit || first.Age != 7*time.Second || first.TTL != 5*time.Second || first.Index == 0 {
			t.Errorf("%+v, want a hit with an index, the age of the last sign of life, and the TTL of an absence", first)
		}
		for range 60 {
			time.Sleep(time.Second)
			if a := mustLack(t, c, "cart"); a.Index != first.Index {
				t.Fatalf("the index went from %d to %d without a change", first.Index, a.Index)
			}
		}
		if n := f.Calls("cart"); n != 0 {
			t.Errorf("%d calls", n)
		}

		f.Put("cart", instance("b"))
		synctest.Wait()
		if a, err := asked(c, "cart"); err != nil || ids(a) != "b" {
			t.Errorf("a new name: %s", describe(a, err))
		}
		f.Put("brief", instance("c"))
		synctest.Wait()
		f.Remove("brief")
		synctest.Wait()
		if a := mustLack(t, c, "brief"); a.Index <= first.Index {
			t.Errorf("the index is %d after a deletion, and was %d", a.Index, first.Index)
		}
	})
}

func TestARecordThatWasDeletedBeforeTheWatchBeganLeavesTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := polled("r")
		s, _ := onDisk(t, f, nil)
		f.Remove("web")
		c := openOver(t, s, nil, watched("r", f))
		for range 60 { // an empty answer must be repeated before it is believed
			time.Sleep(time.Second)
			asked(c, "web")
		}
		if mustLack(t, c, "web"); s.names() != "" {
			t.Errorf("the disk still has %q", s.names())
		}
		closeCache(t, c)
	})
}

func TestAWatchProvesNoAbsenceOfAnotherSpelling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := polled("r")
		f.Put("Cart", instance("b"))
		c := open(t, nil, watched("r", f))
		time.Sleep(time.Second)
		for _, name := range []string{"WEB", "cart", "CART"} {
			if asked(c, name); f.Calls(name) != 1 {
				t.Errorf("%s: %d calls, want 1", name, f.Calls(name))
			}
		}
		f.Remove("Cart")
		synctest.Wait()
		if mustLack(t, c, "cART"); f.Calls("cART") != 0 {
			t.Error("a deleted spelling still costs a call")
		}
	})
}

func TestAWatchProvesNoAbsenceWhileItMayLackTheName(t *testing.T) {
	for name, doubt := range map[string]func(*testing.T, *cache.Cache, *registrytest.Fake){
		"an invalidation": func(t *testing.T, c *cache.Cache, _ *registrytest.Fake) {
			invalidate(t, c, registry.ModeSoft, registry.Selector{Key: registry.Key{Name: "cart"}})
			time.Sleep(10 * time.Second) // the next sign of life may have been asked for before it
		},
		"a failed watch": func(_ *testing.T, _ *cache.Cache, f *registrytest.Fake) {
			f.DropWatches(errors.New("reset"))
			synctest.Wait()
		},
		"two minutes of silence": func(_ *testing.T, _ *cache.Cache, f *registrytest.Fake) {
			time.Sleep(2 * time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := polled("r")
				if name == "two minutes of silence" {
					f.Alive, f.Caps.Interval = time.Hour, time.Hour
				}
				c := open(t, nil, watched("r", f))
				time.Sleep(time.Second)
				mustLack(t, c, "cart")
				doubt(t, c, f)
				if asked(c, "cart"); f.Calls("cart") != 1 {
					t.Errorf("%d calls, want 1", f.Calls("cart"))
				}
			})
		})
	}
}

func TestAWatchProvesNoAbsenceInAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := polled("r")
		c := open(t, nil, watched("r", f))
		time.Sleep(time.Second)
		asked(c, "web")
		defer f.Hold()()
		time.Sleep(30 * time.Second)
		if a, err := asked(c, "cart"); !errors.Is(err, registry.ErrRegistryTimeout) && !errors.Is(err, registry.ErrRegistryFailed) {
			t.Errorf("%s, want a failure", describe(a, err))
		}
	})
}

func TestTheOwnersWatchProvesAnAbsenceToOtherMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		polls := func(r *cache.Registry) { r.Source.(*registrytest.Fake).Alive = 20 * time.Second }
		c := newCrew(t, true, polls, polls, polls)
		time.Sleep(time.Minute)
		c.oneWatchEach()
		for range 60 {
			time.Sleep(time.Second)
			for _, m := range c.mates {
				if a := mustLack(t, m.Cache, "cart"); a.Age > 25*time.Second || a.TTL > 5*time.Second {
					t.Fatalf("n%d: age %s, TTL %s", m.id, a.Age, a.TTL)
				}
			}
		}
		for _, m := range c.mates {
			if n := m.fake.Calls("cart"); n != 0 {
				t.Errorf("n%d has made %d calls", m.id, n)
			}
			m.fake.Put("cart", instance("b"))
		}
		time.Sleep(10 * time.Millisecond)
		for _, m := range c.mates {
			if a, err := asked(m.Cache, "cart"); err != nil || ids(a) != "b" {
				t.Errorf("n%d, a new name: %s", m.id, describe(a, err))
			}
		}
	})
}

func TestWithoutAWatchNoAbsenceOutlastsItsTTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil, unwatched("r", f))
		if page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); err != nil || !page.Complete {
			t.Fatalf("the list: %+v, %v", page, err)
		}
		mustLack(t, c, "asked")
		f.SetError(errors.New("down"))
		time.Sleep(cache.Defaults().NegativeTTL + time.Nanosecond)
		for _, name := range []string{"asked", "new"} {
			if a, err := asked(c, name); !errors.Is(err, registry.ErrRegistryFailed) {
				t.Errorf("%s: %s, want a failure", name, describe(a, err))
			}
		}
	})
}
