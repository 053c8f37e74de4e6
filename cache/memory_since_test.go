package cache_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// evictedBetween returns a function that waits, evicts everything, and then reports whether a lookup
// finds web, which has just vanished.
func evictedBetween(t *testing.T) (*registrytest.Fake, func(pause time.Duration) (found bool)) {
	f, store := registrytest.NewFake("r"), newStore(t)
	f.Caps = registry.Capabilities{}
	f.Put("web", instance("a"))
	c := open(t, store.attach, unwatched("r", f))
	wantAnswer(t, c, query("web"), "a")
	time.Sleep(2 * time.Minute)
	f.Vanish("web")
	return f, func(pause time.Duration) bool {
		time.Sleep(min(pause, time.Second))
		cache.Squeeze(c)
		time.Sleep(pause - min(pause, time.Second))
		_, err := c.Lookup(t.Context(), query("web"))
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			t.Fatal(err)
		}
		return err == nil
	}
}

func TestEvictionsNeitherLengthenNorShortenTheGrace(t *testing.T) {
	for _, pause := range []time.Duration{10 * time.Millisecond, time.Second, 7 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			_, finds := evictedBetween(t)
			finds(pause)
			began, grace := time.Now(), cache.Defaults().Empty.Grace
			for finds(pause) && time.Since(began) < 2*grace {
			}
			if lasted := time.Since(began); lasted < grace || lasted > grace+pause {
				t.Errorf("evicted each %s, the name has stayed for %s", pause, lasted)
			}
		})
	}
}

// The registry may have had the name again in between, and have just lost its data.
func TestTheTimeInWhichNobodyAsksForAnEvictedNameIsNoGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, finds := evictedBetween(t)
		answers := 1
		for finds(10*time.Minute) && answers < 10 {
			answers++
		}
		if want := cache.Defaults().Empty.Confirm + 1; answers != want { // as many as without evictions
			t.Errorf("the name is gone after %d empty answers, want %d", answers, want)
		}
	})
}
