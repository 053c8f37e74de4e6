package cache_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestTheLateReportOfAChangeCostsNoCopyForAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := registrytest.NewFakeWriter("users")
		c := open(t, nil, values("users", w))
		_, _ = c.Write(t.Context(), setTo("a", "new"))
		_, _ = c.Lookup(t.Context(), query("a"))
		invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "a"}})
		time.Sleep(time.Second)
		w.SetError(io.EOF)
		time.Sleep(time.Hour)
		if a, err := c.Lookup(t.Context(), query("a")); err != nil || string(a.Record.Document) != "new" {
			t.Errorf("in the outage: %s", describe(a, err))
		}
	})
}

func TestAnOutageAfterAHardInvalidationFindsTheNewRecord(t *testing.T) {
	byName, byPrefix := registry.Selector{Key: registry.Key{Name: "web"}}, registry.Selector{Prefix: "w"}
	for name, row := range map[string]struct {
		change   func(*cache.Registry)
		selector registry.Selector
	}{
		"watched":        {func(r *cache.Registry) { r.Watch = true }, byName},
		"all are warm":   {func(r *cache.Registry) { r.WarmAll = true }, byName},
		"warm, a prefix": {func(r *cache.Registry) { r.Warm = []string{"web"} }, byPrefix},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := fill(each("r"))
			r := unwatched("r", f)
			row.change(&r)
			c := open(t, nil, r)
			_, _ = c.Lookup(t.Context(), query("web"))
			time.Sleep(2*time.Minute + time.Second)
			f.Put("web", instance("b"))
			synctest.Wait()
			invalidate(t, c, registry.ModeHard, row.selector)
			time.Sleep(100 * time.Millisecond)
			f.SetError(io.EOF)
			if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "b" {
				t.Errorf("%s: %s", name, describe(a, err))
			}
		})
	}
}

func TestWarmNamesOfTheListAreFetchedAgainAfterAWideInvalidation(t *testing.T) {
	for name, warm := range map[string]func(*cache.Registry){
		"all":       func(r *cache.Registry) { r.WarmAll = true },
		"a pattern": func(r *cache.Registry) { r.Warm = []string{"w*"} },
	} {
		synctest.Test(t, func(t *testing.T) {
			f := fill(each("r"))
			f.Caps = onlyLists
			r := unwatched("r", f)
			warm(&r)
			c := open(t, nil, r)
			time.Sleep(2*time.Minute + time.Second)
			f.Put("web", instance("b"))
			invalidate(t, c, registry.ModeHard, registry.Selector{Prefix: "w"})
			time.Sleep(time.Second)
			f.SetError(io.EOF)
			if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "b" {
				t.Errorf("%s: %s", name, describe(a, err))
			}
		})
	}
}

func TestANewWarmNameIsFetchedAtTheWordOfItsChange(t *testing.T) {
	for _, wasAbsent := range []bool{false, true} {
		for _, mode := range []registry.Mode{registry.ModeVerify, registry.ModeHard} {
			synctest.Test(t, func(t *testing.T) {
				f := fill(each("r"))
				f.Caps = onlyLists
				r := unwatched("r", f)
				r.Warm = []string{"n*"}
				c := open(t, nil, r)
				time.Sleep(2*time.Minute + time.Second)
				for _, name := range []string{"new", "other"} {
					if wasAbsent {
						_, _ = c.Lookup(t.Context(), query(name))
					}
					f.Put(name, instance("b"))
					invalidate(t, c, mode, registry.Selector{Key: registry.Key{Name: name}})
				}
				time.Sleep(100 * time.Millisecond)
				f.SetError(io.EOF)
				for name, warm := range map[string]bool{"new": true, "other": false} {
					if a, err := c.Lookup(t.Context(), query(name)); (err == nil && ids(a) == "b") != warm {
						t.Errorf("%s, absent before (%t), %s: %s", name, wasAbsent, mode, describe(a, err))
					}
				}
			})
		}
	}
}

func TestOnlyAWarmValueIsFetchedAgainAfterItsChange(t *testing.T) {
	for _, warm := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			w := registrytest.NewFakeWriter("users")
			r := values("users", w)
			if warm {
				r.Warm = []string{"a"}
			}
			c := open(t, nil, r)
			synctest.Wait() // for the first load
			_, _ = c.Write(t.Context(), setTo("a", "new"))
			_, _ = c.Lookup(t.Context(), query("a"))
			time.Sleep(10 * time.Second) // until the entry is no longer provisional
			invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "a"}})
			time.Sleep(100 * time.Millisecond)
			w.SetError(io.EOF)
			if a, err := c.Lookup(t.Context(), query("a")); (err == nil) != warm {
				t.Errorf("warm %t, in the outage: %s", warm, describe(a, err))
			}
		})
	}
}
