package cache_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

const year = 8760 * time.Hour

// verdict asks the judge about an entry, as the store does when the entry is due.
func (s *testStore) verdict(t *testing.T, registryName, name string) (dueIn time.Duration, erase bool) {
	t.Helper()
	synctest.Wait()
	e := s.stored(registry.Key{Registry: registryName, Name: name})
	if e == nil {
		t.Fatalf("%s is not on the disk", name)
	}
	due, erase := s.judge(e)
	return time.Duration(due-s.Now()) * time.Millisecond, erase
}

func (s *testStore) putsOf(k registry.Key) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.puts[k]
}

func bound(d time.Duration) func(*cache.Options) {
	return func(o *cache.Options) { o.StaleIfError = d }
}

func TestOnlyConfidentialEntriesAreErasedAndByThePresentBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t)
		start := func(d time.Duration) *cache.Cache {
			values := unwatched("v", fill(registrytest.NewFake("v")))
			values.Kind = registry.KindValue
			return openOver(t, s, bound(d), unwatched("r", fill(registrytest.NewFake("r"))), values, mirrorOf(newOrigin(0)))
		}
		confidential := map[*registry.Query]bool{request(page): false, request(personal): true, request(privatePage): true}
		for _, name := range []string{"r", "v"} {
			q := query("web")
			q.Registry, q.Kind = name, ""
			confidential[q] = name == "v"
		}
		c := start(time.Hour)
		for q := range confidential {
			c.Lookup(t.Context(), q)
		}
		closeCache(t, c)
		s.check(s.Close()) // the node is down, so nothing sweeps
		time.Sleep(7 * 24 * time.Hour)
		for _, d := range []time.Duration{year, time.Hour} {
			c = start(d)
			for q, secret := range confidential {
				if _, erase := s.verdict(t, q.Registry, q.Name); erase != (secret && d < year) {
					t.Errorf("%s in %s, with a bound of %s: erased: %t", q.Name, q.Registry, d, erase)
				}
			}
			closeCache(t, c)
		}
	})
}

func TestAPurgedCopyIsErasedAndItsSuccessorIsWrittenWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t)
		c := openOver(t, s, bound(year), mirrorOf(newOrigin(year)))
		defer closeCache(t, c)
		response(t.Context(), c, request(page))
		synctest.Wait()
		invalidate(t, c, registry.ModeHard, pageURL)
		if _, erase := s.verdict(t, "m", page); !erase {
			t.Error("it stays on the disk")
		}
		response(t.Context(), c, request(page))
		synctest.Wait()
		if puts := s.putsOf(registry.Key{Registry: "m", Name: page}); puts != 2 {
			t.Errorf("%d puts, want 2", puts)
		}
	})
}

func TestTheDiskHearsOfTheUseOfAResponseThatStaysFresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t)
		for range 2 { // the second cache reads it from the disk
			c := openOver(t, s, bound(year), mirrorOf(newOrigin(year)))
			for range 2 {
				response(t.Context(), c, request(page))
				time.Sleep(90 * time.Minute)
				e, _ := s.Get(registry.Key{Registry: "m", Name: page})
				if left := time.Duration(e.Expires-s.Now()) * time.Millisecond; left < 22*time.Hour || left > 23*time.Hour {
					t.Errorf("it is due in %s, want a day after its last use", left)
				}
			}
			closeCache(t, c)
		}
		if puts := s.putsOf(registry.Key{Registry: "m", Name: page}); puts != 1 {
			t.Errorf("%d puts, want 1", puts)
		}
	})
}
