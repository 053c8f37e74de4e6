package cache_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// roles returns the member that watches all names, and another one.
func (c *crew) roles() (owner, other *mate) {
	for _, m := range c.mates {
		if m.Owns(registry.Key{Registry: "r"}) {
			owner = m
		} else {
			other = m
		}
	}
	return owner, other
}

func TestAnAbsenceIsAHitOnEachMemberWhileOtherNamesChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, alike, alike, alike)
		time.Sleep(time.Minute)
		for i := range 40 {
			time.Sleep(6 * time.Second)
			c.put(fmt.Sprint("id", i))
			time.Sleep(time.Millisecond)
			for _, m := range c.mates {
				if a := mustLack(t, m.Cache, fmt.Sprint("other", i)); !a.Hit {
					t.Fatalf("n%d has no hit in round %d", m.id, i)
				}
			}
		}
	})
}

func TestTheOwnersNamesProveNoAbsenceWhileTheyMayLackTheName(t *testing.T) {
	for name, doubt := range map[string]func(c *crew, owner, other *mate){
		"a new name":       func(_ *crew, owner, _ *mate) { owner.fake.Put("cart", instance("a")) },
		"another spelling": func(_ *crew, owner, _ *mate) { owner.fake.Put("Cart", instance("a")) },
		"an older spelling": func(_ *crew, owner, _ *mate) {
			owner.fake.Put("Cart", instance("a"))
			time.Sleep(time.Minute)
		},
		"an invalidation": func(c *crew, _, other *mate) {
			invalidate(c.t, other.Cache, registry.ModeSoft, registry.Selector{Prefix: "ca"})
		},
		"a lost owner": func(c *crew, owner, _ *mate) {
			c.change(func() { owner.heard = false })
			for _, m := range c.mates {
				m.fake.Put("cart", instance("a"))
			}
			time.Sleep(time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCrew(t, true, alike, alike, alike)
				time.Sleep(time.Minute + time.Second/4) // between two requests for the names
				owner, other := c.roles()
				proved := func() bool {
					_, err := cached(other.Cache, "cart")
					return errors.Is(err, registry.ErrNotFound)
				}
				before := proved()
				doubt(c, owner, other)
				synctest.Wait()
				if after := proved(); !before || after {
					t.Errorf("proved before: %t, after: %t", before, after)
				}
			})
		})
	}
}
