package cache_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestHitAllocatesNothing(t *testing.T) {
	f := registrytest.NewFake("r")
	g := registrytest.NewFake("s")
	g.Put("web", instance("a"))
	single := open(t, nil, unwatched("s", g))
	resolved := open(t, nil, unwatched("r", f), unwatched("s", fill(registrytest.NewFake("s"))))
	merged := open(t, nil, unwatched("r", fill(registrytest.NewFake("r"))), unwatched("s", fill(registrytest.NewFake("s"))),
		cache.Registry{Name: "m", Type: "merge", Kind: registry.KindService, Of: []string{"r", "s"}})
	for name, c := range map[string]*cache.Cache{"single": single, "resolved": resolved, "merged": merged} {
		// The negative TTL must not end while the test runs.
		q := query("web")
		ctx := context.Background()
		if _, err := c.Lookup(ctx, q); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		n := testing.AllocsPerRun(500, func() {
			if a, err := c.Lookup(ctx, q); err != nil || a.Stale {
				t.Fatalf("%s: Lookup = %+v, %v", name, a, err)
			}
		})
		if n != 0 {
			t.Errorf("%s: a hit makes %v allocations, want 0", name, n)
		}
	}
}

func TestStaleHitAllocatesNothing(t *testing.T) {
	f := fill(registrytest.NewFake("r"))
	r := unwatched("r", f)
	soon, ahead := 10*time.Millisecond, registry.Share(0)
	r.Overrides = cache.Overrides{TTL: &soon, RefreshAhead: &ahead, Recheck: &cache.Recheck{Min: time.Hour, Max: time.Hour}}
	c := open(t, nil, r)
	q := query("web")
	if _, err := c.Lookup(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	f.SetError(errors.New("down"))
	for end := time.Now().Add(10 * time.Second); ; {
		if a, _ := c.Lookup(t.Context(), q); a.Stale && a.Hit && a.Details == registry.DetailSIE {
			break
		}
		if time.Now().After(end) {
			t.Fatal("the answer does not become stale")
		}
	}
	n := testing.AllocsPerRun(500, func() {
		if a, err := c.Lookup(context.Background(), q); err != nil || !a.Stale {
			t.Fatalf("Lookup = %+v, %v", a, err)
		}
	})
	if n != 0 {
		t.Errorf("a stale hit makes %v allocations, want 0", n)
	}
}

func TestOnlyAMemberThatHasJustStartedIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, func(o *cache.Options) { o.Members = &cutOff{} })
		for _, want := range []time.Duration{3 * time.Second, 0} {
			began := time.Now()
			if synced := c.AwaitFirstSync(t.Context()); synced || time.Since(began) != want {
				t.Errorf("%t after %s, want false after %s", synced, time.Since(began), want)
			}
		}
	})
}
