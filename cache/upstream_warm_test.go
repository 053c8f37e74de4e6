package cache_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestWarmingEndsOnAllMembersDespiteAnUnreadableName(t *testing.T) {
	for what, kind := range map[string]func(*cache.Registry){
		"polled": onlyPolls,
		"looked up": func(r *cache.Registry) {
			r.Source.(*registrytest.Fake).Caps, r.WarmUpTo = registry.Capabilities{List: true}, 100
		},
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				change := func(r *cache.Registry) {
					odd := instance("b")
					odd.Endpoints[0].Address = "a b"
					r.Source.(*registrytest.Fake).Put("odd", odd)
					kind(r)
				}
				c := newCrew(t, true, change, change, change)
				testkit.Eventually(t, "warming ends", func() error {
					for _, m := range c.mates {
						if s := m.Registries()[0]; s.Services < len(crewNames) || s.Warming != nil {
							return fmt.Errorf("n%d has %d services, and is warming: %+v", m.id, s.Services, s.Warming)
						}
					}
					return nil
				})
			})
		})
	}
}

func TestWarmingGoesOnWhileTheRegistryIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := unwatched("r", &listing{SourceFunc: sickly(errRefused), names: []string{"sick-1", "sick-2", "sick-3", "sick-4", "sick-5", "sick-6"}})
		r.WarmUpTo = 100
		c := open(t, nil, r)
		testkit.Until(t, "the sweep has tried each name again", func() bool { return c.Registries()[0].Failures > 8 })
		if s := c.Registries()[0]; s.State != "down" || s.Warming == nil {
			t.Errorf("%+v", s)
		}
	})
}
