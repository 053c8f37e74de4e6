package cache_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestAnEntryStaysInMemoryUntilThePeerHasItsAnswer(t *testing.T) {
	for name, test := range map[string]struct {
		ask   registry.Ask
		calls int
	}{
		"filled from disk":         {ask: registry.Ask{Younger: -1}},
		"filled from the registry": {registry.Ask{Younger: time.Second}, 1},
		"recalled in an outage":    {ask: registry.Ask{Younger: -1, Any: true}},
	} {
		withEvicted(t, name, test.calls, func(t *testing.T, c *crowded) {
			a := test.ask
			a.Key, a.Source = evictedKey, c.Fingerprint("r")
			prepare := func() (answered func()) {
				ctx, cancel := context.WithCancel(t.Context())
				if a.Any {
					c.Recall(ctx, a)
				} else {
					c.Fill(ctx, a)
				}
				return cancel
			}
			first := prepare()
			a.Younger = -1
			for i, answered := range []func(){first, prepare()} {
				c.evict()
				if cp, ok := c.Copy(a); !ok || !cp.Fresh {
					t.Errorf("peer %d gets %+v, want a fresh copy", i, cp)
				}
				answered()
				synctest.Wait()
			}
			c.evict()
			if _, ok := c.Copy(a); ok {
				t.Error("the entry is not evicted after the last answer")
			}
		})
	}
}

func TestInvalidationsReachARetainedEntry(t *testing.T) {
	for _, mode := range []registry.Mode{registry.ModeSoft, registry.ModeHard} {
		withEvicted(t, mode.String(), 0, func(t *testing.T, c *crowded) {
			a := registry.Ask{Key: evictedKey, Source: c.Fingerprint("r"), Younger: -1}
			c.Fill(t.Context(), a)
			c.evict()
			t.Cleanup(c.fake.Hold())
			invalidate(t, c.Cache, mode, web)
			if cp, ok := c.Copy(a); cp.Fresh || ok != (mode == registry.ModeSoft) {
				t.Errorf("the copy is %+v", cp)
			}
		})
	}
}

func TestRetainedEntriesAreBoundedInBytesAndTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const memory, size = 4 << 20, 100 << 10
		fake := registrytest.NewFake("r")
		c := open(t, func(o *cache.Options) { o.Memory = memory }, unwatched("r", fake))
		for i := range memory / size {
			key := registry.Key{Registry: "r", Name: fmt.Sprint("s", i)}
			fake.PutRecord(&registry.Record{Key: key, Wishes: registry.NoWishes, Document: make([]byte, size), Instances: []registry.Instance{instance("a")}})
			c.Fill(t.Context(), registry.Ask{Key: key, Source: c.Fingerprint("r"), Younger: -1})
		}
		cache.Squeeze(c)
		if got := c.Memory(); got.Entries == 0 || got.Bytes < uint64(got.Entries)*size || got.Bytes > memory/4 {
			t.Errorf("%+v, want some entries that count, within a quarter of the memory", got)
		}
		<-time.After(2 * time.Minute)
		cache.Squeeze(c)
		if got := c.Memory(); got.Entries > 0 || got.Bytes >= size {
			t.Errorf("%+v, want nothing", got)
		}
	})
}
