package cache_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// In a cluster, the owner's invalidation for a deletion often overtakes the fetch that finds it.
func TestADeniedNameStaysGoneIfAnInvalidationOvertookItsFetch(t *testing.T) {
	for _, mode := range []registry.Mode{registry.ModeSoft, registry.ModeVerify} {
		for _, place := range []string{"memory", "disk"} {
			t.Run(mode.String()+" in "+place, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newCrowded(t, registry.Capabilities{PushEmpty: true})
					c.fetch("web")
					<-time.After(time.Second)
					c.fake.Remove("web")
					release, denied := c.fake.Hold(), make(chan error)
					go func() {
						_, err := c.Lookup(t.Context(), now("web"))
						denied <- err
					}()
					synctest.Wait()
					invalidate(t, c.Cache, mode, web)
					if place == "disk" {
						c.evict()
					}
					release()
					if err := <-denied; !errors.Is(err, registry.ErrNotFound) {
						t.Fatalf("%v, want that there is no such name", err)
					}
					c.fake.SetError(errors.New("down"))
					if a, err := c.Lookup(t.Context(), query("web")); err == nil {
						t.Errorf("in the outage, the name is back: %s", describe(a, err))
					}
					c.fake.SetError(nil)
					c.fake.Put("web", instance("b"))
					<-time.After(2 * time.Second) // less than the TTL of an absence
					if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "b" {
						t.Errorf("%s, want the new record", describe(a, err))
					}
				})
			})
		}
	}
}
