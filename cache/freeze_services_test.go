package cache_test

import (
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/registry"
)

func TestTheServicesOnDiskCountLikeThoseInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, f := used(t)
		c := openOver(t, s, nil, unwatched("r", f))
		defer closeCache(t, c)
		synctest.Wait()
		c.Lookup(t.Context(), query("n1"))
		purged := registry.Key{Registry: "r", Name: "n10"}
		if err := c.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: purged}}}); err != nil {
			t.Fatal(err)
		}
		for scope, want := range map[registry.FreezeScope]int{{}: 99, {Prefix: "n1"}: 10, {Service: "n50"}: 1, {Service: "n10"}: 0} {
			got := 0
			scope.Registry = "r"
			err := c.Records(scope, func(e *registry.Entry) {
				if got++; e.Name == "n50" && e.Mode != registry.ModeSoft {
					t.Error("a record that is hours old counts as current")
				}
			})
			if err != nil || got != want {
				t.Errorf("%s has %d records, want %d: %v", scope, got, want, err)
			}
		}
	})
}
