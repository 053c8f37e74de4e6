package cache_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ondown"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// webAndCart returns one that has web, and one that has cart.
func webAndCart() (first, second *registrytest.Fake) {
	first, second = fill(registrytest.NewFake("first")), registrytest.NewFake("second")
	first.Caps, second.Caps = registry.Capabilities{}, registry.Capabilities{}
	second.Put("cart", instance("b"))
	return first, second
}

func TestARegistryThatHangsHoldsUpNoNameOfAnother(t *testing.T) {
	for name, merge := range map[string][]cache.Registry{
		"in order": nil,
		"merged":   {{Name: "both", Type: "merge", Kind: registry.KindService, Of: []string{"first", "second"}}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				first, second := webAndCart()
				c := open(t, nil, append([]cache.Registry{unwatched("first", first), unwatched("second", second)}, merge...)...)
				asked(c, "cart")
				release := first.Hold()
				time.Sleep(6 * time.Second)
				for i := range 200 {
					limit, began := cache.Defaults().Verify, time.Now()
					if i == 0 { // nothing has shown yet that the registry hangs
						limit = time.Second
					}
					a, err := asked(c, "cart")
					if took := time.Since(began); err != nil || a.Details&registry.DetailPartial == 0 || took > limit {
						t.Fatalf("lookup %d: %s after %s, want a partial answer within %s", i, describe(a, err), took, limit)
					}
					time.Sleep(500 * time.Millisecond)
				}

				first.Put("cart", instance("a"))
				release()
				for range 5 {
					asked(c, "cart")
					time.Sleep(time.Second)
				}
				if a, err := asked(c, "cart"); err != nil || a.Details&registry.DetailPartial != 0 || a.Record.Key.Registry == "second" {
					t.Errorf("after the outage: %s", describe(a, err))
				}
			})
		})
	}
}

func TestASlowRegistryIsAwaitedIfItMayHaveTheName(t *testing.T) {
	for name, before := range map[string]func(*testing.T, *cache.Cache){
		"it was never asked": func(t *testing.T, c *cache.Cache) {
			q := query("cart")
			q.Registry = "second"
			c.Lookup(t.Context(), q)
		},
		"its denial is invalidated": func(t *testing.T, c *cache.Cache) {
			asked(c, "cart")
			invalidate(t, c, registry.ModeSoft, registry.Selector{Key: registry.Key{Registry: "first", Name: "cart"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				first, second := webAndCart()
				c := open(t, nil, unwatched("first", first), unwatched("second", second))
				before(t, c)
				first.Put("cart", instance("a"))
				first.SetDelay(1500 * time.Millisecond)
				if a, err := asked(c, "cart"); err != nil || ids(a) != "a" {
					t.Error(describe(a, err))
				}
			})
		})
	}
}

func TestASlowRegistryIsAwaitedIfNoOtherCanAnswer(t *testing.T) {
	for name, row := range map[string]struct {
		name       string
		failOnDown bool
	}{"no other has the name": {"new", false}, "on_down is fail": {"cart", true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				first, second := webAndCart()
				r := unwatched("first", first)
				if row.failOnDown {
					r.OnDown = ondown.Fail
				}
				c := open(t, nil, r, unwatched("second", second))
				if _, err := asked(c, row.name); err != nil && !errors.Is(err, registry.ErrNotFound) {
					t.Fatal(err)
				}
				time.Sleep(6 * time.Second)
				first.Put(row.name, instance("a"))
				first.SetDelay(1500 * time.Millisecond)
				if a, err := asked(c, row.name); err != nil || ids(a) != "a" {
					t.Error(describe(a, err))
				}
			})
		})
	}
}

func TestALaterRegistryAnswersOnlyForNamesThatTheOneThatIsDownIsNotKnownToHave(t *testing.T) {
	for onDown, want := range map[ondown.Policy]string{ondown.Auto: "cart never", ondown.Next: "web listed cart never", ondown.Fail: ""} {
		synctest.Test(t, func(t *testing.T) {
			first, second := webAndCart()
			names := []string{"web", "listed", "cart", "never"}
			for _, name := range names {
				second.Put(name, instance("b"))
			}
			r := unwatched("first", first)
			r.OnDown, r.Warm = onDown, []string{"listed"}
			first.Put("listed", instance("a"))
			c := open(t, nil, r, unwatched("second", second))
			asked(c, "web")
			asked(c, "cart")
			synctest.Wait()

			first.SetError(errors.New("down"))
			all := &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: registry.Key{Registry: "first"}}}}
			if err := c.Invalidate(t.Context(), all); err != nil {
				t.Fatal(err)
			}
			var answered []string
			for _, name := range names {
				if _, err := asked(c, name); err == nil {
					answered = append(answered, name)
				}
			}
			if got := strings.Join(answered, " "); got != want {
				t.Errorf("with %s, the second registry answers for %q, want %q", onDown, got, want)
			}
		})
	}
}
