package store

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// awaitFilter searches in vain until the store has a new filter.
func awaitFilter(t *testing.T, s *Store) {
	t.Helper()
	keys := &s.dir.Load().keys
	before := keys.whole.Load()
	testkit.Until(t, "a new filter", func() bool {
		for i := range leastSearches {
			mustGet(t, s, fmt.Sprint("never", i))
		}
		return keys.whole.Load() != before
	})
}

func TestFilterHidesNoStoredKey(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	s := mustOpen(t, memOptions(mem))
	const early = 100
	for i := range early { // the scan takes several steps
		e := stored(fmt.Sprint("m", i), "a", 1, 1)
		e.Record.Document = make([]byte, 64<<10)
		_, _ = rand.NewChaCha8([32]byte{}).Read(e.Record.Document)
		mustWrite(t, s, []*registry.Stored{e}, nil)
	}
	mustClose(t, s)
	s = mustOpen(t, memOptions(mem))
	if s.Lacks(testKey("never")) {
		t.Error("there is a filter before any search was in vain")
	}

	var written atomic.Int64
	var stop atomic.Bool
	done := make(chan struct{})
	name := func(i int64) string { return fmt.Sprint("az"[i%2:][:1], i) } // behind the scan, and ahead of it
	go func() {
		defer close(done)
		for i := int64(0); !stop.Load(); i++ {
			if err := s.Write(s.Directory(), []*registry.Stored{stored(name(i), "a", 1, 1)}, nil, nil); err != nil {
				t.Error(err)
				return
			}
			written.Add(1)
		}
	}()
	awaitFilter(t, s)
	awaitFilter(t, s)
	stop.Store(true)
	<-done

	for i := range written.Load() {
		if s.Lacks(testKey(name(i))) {
			t.Fatalf("%s is hidden", name(i))
		}
	}
	lacking := 0
	for i := range early {
		if s.Lacks(testKey(fmt.Sprint("m", i))) {
			t.Fatalf("m%d, from before the restart, is hidden", i)
		}
		if s.Lacks(testKey(fmt.Sprint("never", i))) {
			lacking++
		}
	}
	if lacking < early/2 {
		t.Errorf("the filter knows of %d of %d keys that it lacks them", lacking, early)
	}
	mustWrite(t, s, []*registry.Stored{stored("m0", "b", 2, 2), stored("new", "a", 1, 1)}, nil, testKey("m1"), testKey("never"))
	if got, want := s.dir.Load().entries.Load(), early+written.Load(); got != want || s.Lacks(testKey("new")) {
		t.Errorf("%d entries are counted, want %d; the new one is hidden: %t", got, want, s.Lacks(testKey("new")))
	}
}

func TestFilterKnowsWhichURLsHaveNoVariant(t *testing.T) {
	t.Parallel()
	s := mustOpen(t, memOptions(vfs.NewMem()))
	mustWrite(t, s, []*registry.Stored{stored("early#Accept=a", "a", 1, 1)}, nil)
	awaitFilter(t, s)
	mustWrite(t, s, []*registry.Stored{stored("late#Accept=a#b", "a", 1, 1)}, nil)
	for prefix, want := range map[string]bool{"early#": false, "late#": false, "late#Accept=a#": false, "lat": false, "never#": true, "never#Accept": true} {
		if got := s.LacksPrefix(testKey(prefix)); got != want {
			t.Errorf("it lacks %s: %t", prefix, got)
		}
	}
}
