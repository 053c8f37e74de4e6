package cache_test

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func benchmarkLookup(b *testing.B, q *registry.Query, list ...cache.Registry) {
	c := open(b, func(o *cache.Options) { o.TTL, o.NegativeTTL = time.Hour, time.Hour }, list...)
	ctx := context.Background()
	if _, err := c.Lookup(ctx, q); err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := c.Lookup(ctx, q); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkHit(b *testing.B) {
	benchmarkLookup(b, query("web"), unwatched("r", fill(registrytest.NewFake("r"))))
}

func BenchmarkHitInRegistry(b *testing.B) {
	q := query("web")
	q.Registry = "s"
	benchmarkLookup(b, q, unwatched("r", fill(registrytest.NewFake("r"))), unwatched("s", fill(registrytest.NewFake("s"))))
}

func BenchmarkHitWatched(b *testing.B) {
	benchmarkLookup(b, query("web"), watched("r", fill(registrytest.NewFake("r"))))
}

func BenchmarkHitFrozen(b *testing.B) {
	c, q, ctx := open(b, nil, watched("r", fill(registrytest.NewFake("r")))), query("web"), context.Background()
	a, err := c.Lookup(ctx, q)
	if err != nil {
		b.Fatal(err)
	}
	c.FreezeOnly("r", []*registry.Entry{{Key: a.Record.Key, Record: a.Record, Verified: time.Now().UnixMilli()}})
	b.ReportAllocs()
	for b.Loop() {
		if a, err := c.Lookup(ctx, q); err != nil || a.Details != registry.DetailFrozen {
			b.Fatal(a, err)
		}
	}
}

func BenchmarkHitResolvedThroughSecond(b *testing.B) {
	benchmarkLookup(b, query("web"), unwatched("r", registrytest.NewFake("r")), unwatched("s", fill(registrytest.NewFake("s"))))
}

func BenchmarkHitMerged(b *testing.B) {
	benchmarkLookup(b, query("web"), unwatched("r", fill(registrytest.NewFake("r"))), unwatched("s", fill(registrytest.NewFake("s"))),
		cache.Registry{Name: "m", Type: "merge", Kind: registry.KindService, Of: []string{"r", "s"}})
}

func BenchmarkHitParallel(b *testing.B) {
	c := open(b, func(o *cache.Options) { o.TTL = time.Hour }, unwatched("r", fill(registrytest.NewFake("r"))))
	ctx := context.Background()
	if _, err := c.Lookup(ctx, query("web")); err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		q := query("web")
		for pb.Next() {
			if _, err := c.Lookup(ctx, q); err != nil {
				b.Error(err)
				return
			}
		}
	})
}

func BenchmarkMiss(b *testing.B) {
	source := registry.SourceFunc(func(context.Context, string, *registry.Record) (*registry.Record, error) {
		return &registry.Record{Instances: []registry.Instance{instance("a")}, Wishes: registry.NoWishes}, nil
	})
	c := open(b, nil, cache.Registry{Name: "r", Kind: registry.KindService, Source: source})
	ctx := context.Background()
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if _, err := c.Lookup(ctx, query(fmt.Sprint("n", i))); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkInvalidate(b *testing.B) {
	for name, sel := range map[string]registry.Selector{"name": web, "tag": {Tag: "t"}, "all": {All: true}} {
		b.Run(name, func(b *testing.B) {
			c := open(b, nil, unwatched("r", fill(registrytest.NewFake("r"))))
			ctx := context.Background()
			if _, err := c.Lookup(ctx, query("web")); err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for b.Loop() {
				if err := c.Invalidate(ctx, &registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{sel}}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// Ten times as many entries must take ten times as long, not a hundred times.
func BenchmarkEntriesWalk(b *testing.B) {
	for _, entries := range []int{5_000, 50_000} {
		b.Run(strconv.Itoa(entries), func(b *testing.B) {
			c := open(b, nil, unwatched("r", registrytest.NewFake("r")))
			numbered(b, c, "r", 0, entries)
			for b.Loop() {
				if got := len(walk(b, c, 1000, nil)); got != entries {
					b.Fatalf("%d entries", got)
				}
			}
		})
	}
}

// Only the last of many registries has the name. Each lookup asks all of them, or
// finds all their answers in memory.
func BenchmarkLookupAmongRegistries(b *testing.B) {
	for _, registries := range []int{100, 1000} {
		var list []cache.Registry
		for i := range registries {
			f := registrytest.NewFake("r")
			if i == registries-1 {
				fill(f)
			}
			list = append(list, unwatched("r"+strconv.Itoa(i), f))
		}
		for from, q := range map[string]*registry.Query{"asked": now("web"), "memory": query("web")} {
			b.Run(from+"/"+strconv.Itoa(registries), func(b *testing.B) { benchmarkLookup(b, q, list...) })
		}
	}
}
