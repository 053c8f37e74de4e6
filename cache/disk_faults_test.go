package cache_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

// count returns how often a key was put, confirmed and deleted.
func (s *testStore) count(name string) (puts, confirms, deletes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := registry.Key{Registry: "r", Name: name}
	return s.puts[k], s.confirms[k], s.deletes[k]
}

// names returns the stored names of all registries.
func (s *testStore) names() string {
	var names []string
	for _, k := range s.keys() {
		names = append(names, k.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// called returns how many calls of a kind have begun.
func (s *testStore) called(what string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.calls[what]
}

// stop makes calls of a kind wait before they do anything, until release is
// called.
func (s *testStore) stop(what string) (release func()) { return s.stopAt(what, false) }

// stopDone makes them wait after they have done their work, but before they
// return.
func (s *testStore) stopDone(what string) (release func()) { return s.stopAt(what, true) }

func (s *testStore) stopAt(what string, done bool) (release func()) {
	gate := make(chan struct{})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hold = func(w string, do func()) {
		if w == what && !done {
			<-gate
		}
		do()
		if w == what && done {
			<-gate
		}
	}
	return sync.OnceFunc(func() {
		s.mu.Lock()
		s.hold = nil
		s.mu.Unlock()
		close(gate)
	})
}

// breakDown makes calls of a kind fail with err. With nil they work again.
func (s *testStore) breakDown(what string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fail = func(w string) error {
		if w == what {
			return err
		}
		return nil
	}
}

// A steppedStore stops each call of a testStore twice, before it does its work
// and before it returns. The test decides which call goes on.
type steppedStore struct {
	*testStore
	mu   sync.Mutex // protects the fields below
	held []chan struct{}
	free bool // calls no longer stop
}

func newSteppedStore(t testing.TB) *steppedStore {
	s := &steppedStore{testStore: newStore(t)}
	s.hold = func(_ string, do func()) {
		s.wait()
		do()
		s.wait()
	}
	return s
}

func (s *steppedStore) wait() {
	next := make(chan struct{})
	s.mu.Lock()
	if s.free {
		close(next)
	} else {
		s.held = append(s.held, next)
	}
	s.mu.Unlock()
	<-next
}

// release lets all calls go on, also later ones.
func (s *steppedStore) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free = true
	for _, next := range s.held {
		close(next)
	}
	s.held = nil
}

// step lets a random call go on.
func (s *steppedStore) step(rng *rand.Rand) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.held) == 0 {
		return
	}
	i := rng.IntN(len(s.held))
	close(s.held[i])
	s.held = append(s.held[:i:i], s.held[i+1:]...)
}

func (s *steppedStore) idle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.held) == 0
}

// openOver opens a cache that uses the store s. It is closed when the test
// ends.
func openOver(t testing.TB, s interface {
	cache.Store
	cache.Journal
	attach(*cache.Options)
}, change func(*cache.Options), list ...cache.Registry) *cache.Cache {
	t.Helper()
	o := cache.Defaults()
	o.Jitter = 0
	s.attach(&o)
	o.Store, o.Journal = s, s // s may wrap the testStore
	o.Registries = list
	if change != nil {
		change(&o)
	}
	c, err := cache.New(o)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Open(); err != nil {
		t.Fatal(err)
	}
	return c
}

func closeCache(t testing.TB, c *cache.Cache) {
	t.Helper()
	if err := c.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
}
