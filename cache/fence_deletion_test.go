package cache_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A loneOwner is a cluster in which the node owns all names. It counts the deletions that the node tells of.
type loneOwner struct {
	cachetest.Alone
	deletions atomic.Int32
}

func (c *loneOwner) Publish(inv *registry.Invalidation, _ bool) {
	if inv.Versions != nil && inv.Mode == registry.ModeVerify {
		c.deletions.Add(1)
	}
}

func TestOnlyAnAbsenceThatNeedsNoFurtherProofIsToldAsADeletion(t *testing.T) {
	everything := registry.Selector{All: true}
	for _, c := range []struct {
		name        string
		asked       string
		invalidated *registry.Selector
		lasts       time.Duration
		told        int32
	}{
		{"within the grace", "web", nil, 25 * time.Second, 0},
		{"after the grace", "web", nil, time.Minute, 1},
		{"after an invalidation of the name", "web", &web, time.Second, 1},
		{"after an invalidation of everything", "web", &everything, time.Minute, 0},
		{"of an invented name", "invented", nil, time.Minute, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, cluster := registrytest.NewFake("r"), &loneOwner{}
				f.Caps = registry.Capabilities{}
				f.Put("web", instance("a"))
				node := open(t, func(o *cache.Options) { o.Members = cluster }, unwatched("r", f))
				node.Lookup(t.Context(), query(c.asked))
				f.Vanish("web")
				if c.invalidated != nil {
					node.Apply(&registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{*c.invalidated}})
				}
				time.Sleep(time.Second)
				node.Lookup(t.Context(), now(c.asked))
				time.Sleep(c.lasts)
				if got := cluster.deletions.Load(); got != c.told {
					t.Errorf("%d deletions were told, want %d", got, c.told)
				}
			})
		})
	}
}

func TestWordOfADeletionEndsOnlyARecordFromBeforeIt(t *testing.T) {
	for late, served := range map[time.Duration]bool{time.Second: false, time.Minute: true} {
		synctest.Test(t, func(t *testing.T) {
			f := registrytest.NewFake("r")
			f.Put("web", instance("a"))
			node := open(t, func(o *cache.Options) { o.Members = &loneOwner{} }, unwatched("r", f))
			word := &registry.Invalidation{Origin: 2, Epoch: 1, Seq: 1, Mode: registry.ModeVerify, At: time.Now().UnixMilli(),
				Selectors: []registry.Selector{{Key: registry.Key{Registry: "r", Name: "web"}}}, Versions: make([]registry.Revision, 1)}
			time.Sleep(late)
			node.Lookup(t.Context(), query("web"))
			f.SetError(errRefused)
			node.Receive([]registry.Received{{Inv: word}})
			if a, err := node.Lookup(t.Context(), query("web")); served != (err == nil) || served && !a.Stale {
				t.Errorf("confirmed %s after the deletion: %s", late, describe(a, err))
			}
		})
	}
}

// A historian is a registry whose lookups know that each missing name was deleted on purpose.
type historian struct{ *registrytest.Fake }

func (h historian) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	rec, err := h.Fake.Lookup(ctx, name, have)
	if have != nil && errors.Is(err, registry.ErrNotFound) {
		err = registry.ErrDeleted
	}
	return rec, err
}

func TestANewWatchThatMissesANameHasTheRegistryAskedWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Caps = registry.Capabilities{Watch: true}
		f.Put("web", instance("a"))
		r := watched("r", f)
		r.Source = historian{f}
		node := open(t, func(*cache.Options) {}, r)
		for range 2 {
			node.Lookup(t.Context(), query("web"))
			time.Sleep(5 * time.Second)
		}
		f.DropWatches(errRefused)
		synctest.Wait()
		f.Vanish("web")
		for f.Watches() == 0 && node.InMemory(registry.Key{Registry: "r", Name: "web"}) != nil {
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(100 * time.Millisecond)
		if a, err := cached(node, "web"); !errors.Is(err, registry.ErrNotFound) {
			t.Errorf("%s, want that there is no such name", describe(a, err))
		}
	})
}

func TestAValueIsToldAsDeletedUnlessItHasExpired(t *testing.T) {
	for expires, told := range map[time.Duration]int32{0: 1, time.Minute: 1, time.Millisecond: 0} {
		synctest.Test(t, func(t *testing.T) {
			f, cluster := registrytest.NewFake("r"), &loneOwner{}
			f.Caps = registry.Capabilities{}
			directives := registry.NoWishes
			directives.Expires = expires
			f.PutRecord(&registry.Record{Key: registry.Key{Name: "flag"}, Kind: registry.KindValue, Document: []byte("on"), Wishes: directives})
			r := unwatched("r", f)
			r.Kind = registry.KindValue
			node, q := open(t, func(o *cache.Options) { o.Members = cluster }, r), now("flag")
			q.Kind = registry.KindValue
			if _, err := node.Lookup(t.Context(), q); err != nil {
				t.Fatal(err)
			}
			f.Vanish("flag")
			for range 3 {
				time.Sleep(time.Second)
				node.Lookup(t.Context(), q)
			}
			if got := cluster.deletions.Load(); got != told {
				t.Errorf("with an expiry of %s, %d deletions were told, want %d", expires, got, told)
			}
		})
	}
}
