package cache_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestAMergeHasNoMoreInstancesThanAnyRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parts := []*registrytest.Fake{registrytest.NewFake("a"), registrytest.NewFake("b")}
		for i, f := range parts {
			list := make([]registry.Instance, registry.MaxInstances-2+4*i) // 9998 and 10002: of the second, only two fit
			for n := range list {
				list[n] = instance(fmt.Sprint(n))
				list[n].Endpoints = []registry.Endpoint{{Address: fmt.Sprintf("10.%d.%d.%d", i, n>>8, n&255), Port: 80}}
			}
			f.Put("web", list...)
		}
		c := open(t, nil, unwatched("a", parts[0]), unwatched("b", parts[1]),
			cache.Registry{Name: "both", Type: "merge", Kind: registry.KindService, Of: []string{"a", "b"}})
		a, err := c.Lookup(t.Context(), query("web"))
		if err != nil || len(a.Record.Instances) != registry.MaxInstances {
			t.Fatalf("%d instances, %v, want %d", len(a.Record.Instances), err, registry.MaxInstances)
		}
		if first, last := a.Record.Instances[0].ID, a.Record.Instances[registry.MaxInstances-1].ID; first != "a/0" || last != "b/1" {
			t.Errorf("from %s to %s, want those of the first registry and then of the second", first, last)
		}
		_, degraded := c.Ready()
		if len(degraded) != 1 || !strings.Contains(degraded[0].Text, "registry both") || !strings.Contains(degraded[0].Text, "the last 10000") {
			t.Errorf("degraded: %q", degraded)
		}
		parts[1].Put("web", instance("x"))
		invalidate(t, c, registry.ModeHard, web)
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || len(a.Record.Instances) != registry.MaxInstances-1 {
			t.Errorf("%d instances, %v", len(a.Record.Instances), err)
		}
		if _, degraded := c.Ready(); len(degraded) != 0 {
			t.Errorf("mended, and degraded: %q", degraded)
		}
	})
}

// twoRegistries runs a test with a merge of two registries that have web, and
// with the same two in a row. whole is the answer while both work.
func twoRegistries(t *testing.T, test func(t *testing.T, c *cache.Cache, first *registrytest.Fake, whole string)) {
	for whole, merge := range map[string][]cache.Registry{
		"a: x":          nil,
		"both: a/x,b/y": {{Name: "both", Type: "merge", Kind: registry.KindService, Of: []string{"a", "b"}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, b := registrytest.NewFake("a"), registrytest.NewFake("b")
			other := instance("y")
			other.Endpoints = []registry.Endpoint{{Address: "10.9.9.9", Port: 80}}
			a.Put("web", instance("x"))
			b.Put("web", other)
			test(t, open(t, nil, append([]cache.Registry{unwatched("a", a), unwatched("b", b)}, merge...)...), a, whole)
		})
	}
}

func TestARecordThatIsTooOldForTheQueryIsNotLeftOut(t *testing.T) {
	twoRegistries(t, func(t *testing.T, c *cache.Cache, first *registrytest.Fake, whole string) {
		beginsWith(t, whole)(c.Lookup(t.Context(), query("web")))
		first.SetError(errors.New("down"))
		time.Sleep(time.Second)
		for range 2 { // the second lookup comes in the pause after the failure
			beginsWith(t, registry.ErrTooOld.Error())(c.Lookup(t.Context(), now("web")))
		}
		beginsWith(t, whole)(c.Lookup(t.Context(), query("web")))
	})
}

func TestATentativeLookupLeavesOutNoRegistryThatWorks(t *testing.T) {
	twoRegistries(t, func(t *testing.T, c *cache.Cache, _ *registrytest.Fake, whole string) {
		q := query("web")
		q.Registry = "b"
		beginsWith(t, "b: y")(c.Lookup(t.Context(), q))
		q.Registry, q.OnlyCached, q.Tentative = "", true, true
		beginsWith(t, registry.ErrNotCached.Error())(c.Lookup(t.Context(), q))
		beginsWith(t, whole)(c.Lookup(t.Context(), query("web")))
		beginsWith(t, whole)(c.Lookup(t.Context(), q))
	})
}
