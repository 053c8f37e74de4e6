package filter

import (
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
)

func TestCallsStayCountedWhenAGenerationEnds(t *testing.T) {
	g := newGen(t, "leak", 1)
	rec := benchRecord(2)
	for range 3 {
		if err := g.pass(rec); err != nil {
			t.Fatal(err)
		}
	}
	before := g.Stats.Called()
	g.close()
	<-g.over
	if after := g.Stats.Called(); before != 3 || after != 3 {
		t.Errorf("%d calls counted, %d after the end; want 3", before, after)
	}
}

func TestAGenerationThatEndsIsNotBusy(t *testing.T) {
	g := newGen(t, "moody", 1)
	i, err := g.acquire()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := g.acquire(); !errors.Is(err, errBusy) {
		t.Errorf("%v, want that it is busy", err)
	}
	g.close()
	if _, err := g.acquire(); !errors.Is(err, guest.ErrOver) {
		t.Errorf("%v, want that another one is asked", err)
	}
	g.release(i)
	<-g.over
}

// If a guest's memory grows in each call, its instance must not be replaced
// after each.
func TestWhatBeginsAnewIsBounded(t *testing.T) {
	g := newGen(t, "leak", 1)
	defer func() { g.close(); <-g.over }()
	rec := benchRecord(2)
	g.starts.Store(int64(time.Hour))
	for range 64 { // each adds a page, and a quarter of the limit is 64
		if err := g.pass(rec); err != nil {
			t.Fatal(err)
		}
	}
	if n := g.Stats.Recycled.Load(); n != 0 {
		t.Errorf("%d instances were recycled, each of which took an hour to begin", n)
	}
	g.starts.Store(0)
	if err := g.pass(rec); err != nil || g.Stats.Recycled.Load() != 1 {
		t.Errorf("%v, %d were recycled, want the one that has grown", err, g.Stats.Recycled.Load())
	}
}

// A record that nobody looks up any more keeps its frame, but must not keep the
// old generation in memory.
func TestAColdRecordHoldsNoGeneration(t *testing.T) {
	rec := benchRecord(2)
	var gone atomic.Bool
	func() {
		g := newGen(t, "moody", 1)
		if err := g.pass(rec); err != nil {
			t.Fatal(err)
		}
		g.close()
		<-g.over
		runtime.AddCleanup(g, func(int) { gone.Store(true) }, 0)
	}()
	testkit.Until(t, "the generation is collected", func() bool {
		runtime.GC()
		return gone.Load()
	})
	runtime.KeepAlive(rec)
}
