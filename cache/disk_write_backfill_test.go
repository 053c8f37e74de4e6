package cache_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A shortStore can lose its entries to a shortage of space.
type shortStore struct {
	*testStore
	regained chan struct{}
}

func newShortStore(t *testing.T) shortStore { return shortStore{newStore(t), make(chan struct{}, 1)} }

func (s shortStore) Regained() <-chan struct{} { return s.regained }

// evictAll empties the store, and tells of room only a while later.
func (s shortStore) evictAll(t *testing.T) {
	t.Helper()
	s.renew(s.Directory())
	time.Sleep(2 * time.Minute)
	if names := s.names(); names != "" {
		t.Errorf("%q written again before there is room", names)
	}
	s.regained <- struct{}{}
}

func TestWhatAShortageEvictedIsWrittenAgainOnce(t *testing.T) {
	for name, of := range map[string]func(*registrytest.Fake) cache.Registry{
		"watched":   func(f *registrytest.Fake) cache.Registry { return watched("r", f) },
		"unwatched": func(f *registrytest.Fake) cache.Registry { return unwatched("r", f) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, f := newShortStore(t), registrytest.NewFake("r")
				f.Put("web", instance("a"))
				c := openOver(t, s, func(o *cache.Options) { o.TTL = time.Hour }, of(f))
				defer closeCache(t, c)
				c.Lookup(t.Context(), query("web"))
				time.Sleep(time.Second)
				s.evictAll(t)
				for _, wait := range []time.Duration{time.Second, 5 * time.Minute} {
					time.Sleep(wait)
					if puts, _, _ := s.count("web"); puts != 1 {
						t.Errorf("%d whole writes after %s, want 1", puts, wait)
					}
				}
			})
		})
	}
}

func TestALeafFetchesAgainWhatOnlyItsDiskHadBeforeAShortage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShortStore(t)
		smallLeaf(t, s, s.testStore)
		s.evictAll(t)
		time.Sleep(5 * time.Minute)
		for i := range keptNames {
			if puts, _, _ := s.count(fmt.Sprint("svc-", i)); puts != 1 {
				t.Fatalf("svc-%d: %d whole writes, want 1", i, puts)
			}
		}
	})
}
