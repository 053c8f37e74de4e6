package cache_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A feed says what it takes for the newest content, and the registry may know
// better.
func TestWhatAFeedSaysIsServedOnlyIfTheRegistryCannotAnswer(t *testing.T) {
	for _, c := range []struct {
		name, has string // what the registry has by now
		down      bool
		want      string
		calls     int // of the registry, until the answer is fresh for good
	}{
		{"the registry has something newer", "newer", false, "r: newer", 1},
		{"the registry says the same", "said", false, "r: said", 1},
		{"the registry is down", "newer", true, "r: said stale", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := fill(registrytest.NewFake("r"))
				f.Caps = registry.Capabilities{}
				node := open(t, nil, unwatched("r", f))
				if _, err := node.Lookup(t.Context(), query("web")); err != nil {
					t.Fatal(err)
				}
				f.Put("web", instance(c.has))
				if c.down {
					f.SetError(errors.New("down"))
				}
				before := f.Calls("web")
				key := registry.Key{Registry: "r", Name: "web"}
				inv := &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{Key: key}}}
				said := &registry.Record{Key: key, Instances: []registry.Instance{instance("said")}, Wishes: registry.NoWishes}
				if err := node.Learn(t.Context(), inv, []*registry.Record{said}); err != nil {
					t.Fatal(err)
				}
				a, err := node.Lookup(t.Context(), query("web"))
				if err != nil || "r: "+ids(a)+map[bool]string{true: " stale"}[a.Stale] != c.want {
					t.Errorf("got %s stale=%v, %v; want %s", ids(a), a.Stale, err, c.want)
				}
				if n := f.Calls("web") - before; !c.down && n != c.calls {
					t.Errorf("the registry was asked %d times, want %d", n, c.calls)
				}
			})
		})
	}
}
