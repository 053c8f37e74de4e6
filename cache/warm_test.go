package cache_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func warmed(f *registrytest.Fake, names ...string) cache.Registry {
	r := watched("r", f)
	r.WarmAll, r.Warm = len(names) == 0, names
	return r
}

// atHand returns the instances that the cache has of some names, without asking.
func atHand(c *cache.Cache, names ...string) (all string) {
	synctest.Wait()
	for _, name := range names {
		a, _ := cached(c, name)
		all += ids(a)
	}
	return all
}

func TestWarmNamesAreKeptThoughNobodyAsks(t *testing.T) {
	for _, c := range []struct {
		name string
		can  registry.Capabilities
		warm []string
		want string
	}{
		{"a list that is polled", registry.Capabilities{List: true}, nil, "bcd"},
		{"a list that is watched", registry.Capabilities{List: true, WatchList: true}, nil, "bcd"},
		{"a watch for each name", registry.Capabilities{List: true, Watch: true}, nil, "bcd"},
		{"names", registry.Capabilities{}, []string{"web", "late"}, "bc-"},
		{"globs", registry.Capabilities{List: true}, []string{"w*", "l?te"}, "bc-"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := fill(registrytest.NewFake("r"))
				f.Caps = c.can
				cache := open(t, func(o *cache.Options) { o.Idle = time.Minute }, warmed(f, c.warm...))
				time.Sleep(10 * time.Minute)
				f.Put("web", instance("b"))
				f.Put("late", instance("c"))
				f.Put("other", instance("d"))
				time.Sleep(time.Minute)
				if got := atHand(cache, "web", "late", "other"); got != c.want {
					t.Errorf("memory has %s, want %s", got, c.want)
				}
				if c.can.Watch && f.Calls("web") > 1 {
					t.Errorf("%d calls for a name that a watch confirms", f.Calls("web"))
				}
			})
		})
	}
}

func TestANodeIsReadyWithoutItsSpareCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Caps = registry.Capabilities{List: true}
		f.SetError(errRefused)
		c := open(t, nil, spared(f, 2))
		synctest.Wait()
		if ready, _ := c.Ready(); !ready {
			t.Error("the node waits for its registry")
		}
		f.SetError(nil)
		time.Sleep(time.Minute)
		if got := atHand(c, "web"); got != "a" {
			t.Errorf("after the outage, memory has %s, want a", got)
		}
	})
}

func TestAWarmNameIsFetchedAgainSoonAfterAHardInvalidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Caps = registry.Capabilities{List: true}
		c := open(t, func(o *cache.Options) { o.TTL = time.Hour }, warmed(f))
		synctest.Wait()
		invalidate(t, c, registry.ModeHard, registry.Selector{All: true})
		time.Sleep(2 * time.Minute)
		if got := atHand(c, "web"); got != "a" {
			t.Errorf("memory has %s", got)
		}
	})
}

func TestAReloadWarmsThePartsOfAMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil)
		merge := cache.Registry{Name: "m", Kind: registry.KindService, Of: []string{"r"}, WarmAll: true}
		if err := c.Reload([]cache.Registry{unwatched("r", f), merge}, cache.Defaults()); err != nil {
			t.Fatal(err)
		}
		if got := atHand(c, "web"); got != "r/a" {
			t.Errorf("memory has %s", got)
		}
	})
}

func TestANameThatOneReloadTakesOutAndTheNextPutsBackIsNeverAbsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil)
		for _, name := range []string{"web", "other", "web"} {
			r := watched("r", fill(registrytest.NewFake("r")))
			r.Services, r.Warm = []string{name}, []string{name}
			if err := c.Reload([]cache.Registry{r}, cache.Defaults()); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if got := atHand(c, name); name == "web" && got != "a" {
				t.Errorf("memory has %s", got)
			}
			if e := c.Memory().Entries; e != 1 {
				t.Errorf("with only %s covered, memory has %d entries", name, e)
			}
		}
	})
}

func TestANodeThatOwnsNoNameKeepsAllThroughTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own, owners := registrytest.NewFake("r"), registrytest.NewFake("r")
		own.Caps = registry.Capabilities{List: true}
		cluster := &cacheOwner{other: open(t, nil, unwatched("r", owners))}
		c := open(t, func(o *cache.Options) { o.Members = cluster }, warmed(own))
		time.Sleep(time.Minute)
		fill(own)
		fill(owners)
		time.Sleep(time.Minute)
		owners.Put("web", instance("b"))
		time.Sleep(time.Minute)
		if got := atHand(c, "web"); got != "b" || own.Calls("web") > 0 {
			t.Errorf("memory has %s after %d calls of its own", got, own.Calls("web"))
		}
	})
}

func TestMoreWarmNamesThanTheRateAllowsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Caps = registry.Capabilities{List: true}
		for i := range 300 {
			f.Put(fmt.Sprint("n", i), instance("a"))
		}
		r := warmed(f)
		r.Rate = 5
		c := open(t, nil, r)
		time.Sleep(2 * time.Minute)
		late := c.Stats().Late // during the first load
		time.Sleep(3 * time.Minute)
		for i := range 300 {
			if n := f.Calls(fmt.Sprint("n", i)); n < 3 {
				t.Fatalf("name %d was fetched %d times", i, n)
			}
		}
		if s := c.Stats(); s.Late > late || s.Flights > 16 {
			t.Errorf("%d calls were refused a turn, and %d are under way", s.Late-late, s.Flights)
		}
	})
}

func TestWarmNamesThatDoNotFitAreNotFetchedInALoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const names = 100
		f := registrytest.NewFake("r")
		f.Caps = registry.Capabilities{List: true}
		for i := range names {
			f.PutRecord(&registry.Record{Key: registry.Key{Name: fmt.Sprint("n", i)}, Document: make([]byte, 30<<10), Wishes: registry.NoWishes})
		}
		c := open(t, func(o *cache.Options) { o.Memory, o.TTL = 1<<20, time.Hour }, warmed(f))
		time.Sleep(30 * time.Minute)
		if _, degraded := c.Ready(); f.Calls("") > names || !strings.Contains(fmt.Sprint(degraded), "share the room with all other entries") {
			t.Errorf("%d calls for %d names, and degraded is %q", f.Calls(""), names, degraded)
		}
	})
}

func TestNodesThatAreAlikeShareTheWorkOfWarming(t *testing.T) {
	const names = 300
	slow := func(r *cache.Registry) {
		f := r.Source.(*registrytest.Fake)
		for i := range names - len(crewNames) {
			f.Put(fmt.Sprint("s", i), instance("1"))
		}
		f.SetDelay(time.Millisecond)
		f.Caps.List, r.Watch, r.Rate = true, false, 20
	}
	warm := func(r *cache.Registry) { slow(r); r.WarmAll = true }
	for name, start := range map[string]func(*testing.T) *crew{
		"at the start": func(t *testing.T) *crew { return newCrew(t, false, warm, warm, warm) },
		"after a reload": func(t *testing.T) *crew {
			c := newCrew(t, false, slow, slow, slow)
			for _, m := range c.mates {
				o := cache.Defaults()
				o.TTL, m.reg.WarmAll = time.Hour, true
				if err := m.Reload([]cache.Registry{m.reg}, o); err != nil {
					t.Fatal(err)
				}
			}
			return c
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, calls := start(t), 0
				time.Sleep(30 * time.Second)
				for _, m := range c.mates {
					if calls += m.fake.Calls(""); m.Registries()[0].Services != names {
						t.Errorf("n%d holds %d names", m.id, m.Registries()[0].Services)
					}
				}
				if calls > names*3/2 {
					t.Errorf("%d calls for %d names", calls, names)
				}
			})
		})
	}
}
