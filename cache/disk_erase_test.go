package cache_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

// An erasingStore says which names it had at each erasure.
type erasingStore struct {
	*testStore
	erased chan string
}

func (s erasingStore) Erase(ctx context.Context) error {
	s.erased <- s.names()
	return s.testStore.Erase(ctx)
}

func TestKeysThatAreNoLongerCachedAreErased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := func(prefixes ...string) cache.Registry {
			r := unwatched("r", registry.SourceFunc(func(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
				return &registry.Record{Key: registry.Key{Name: name}, Kind: registry.KindKeys, Wishes: registry.NoWishes, Document: []byte("[]")}, nil
			}))
			r.Kind, r.Services = registry.KindKeys, prefixes
			return r
		}
		s := erasingStore{newStore(t), make(chan string, 8)}
		c := openOver(t, s.testStore, func(o *cache.Options) { o.Store = s }, keys("config", "secrets"))
		defer closeCache(t, c)
		for _, name := range []string{"config", "secrets"} {
			if _, err := c.Lookup(t.Context(), &registry.Query{Registry: "r", Kind: registry.KindKeys, Name: name, MaxAge: -1}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		for range 2 {
			if err := c.Reload([]cache.Registry{keys("config")}, cache.Defaults()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
		}
		if len(s.erased) != 1 {
			t.Fatalf("%d erasures, want one; %q on disk", len(s.erased), s.names())
		}
		if names := <-s.erased; names != "config" {
			t.Errorf("the store had %q at the erasure, want only config", names)
		}
	})
}
