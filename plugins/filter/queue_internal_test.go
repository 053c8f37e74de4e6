package filter

import (
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// newTouchy runs a guest that loops, works or grows if the zone or the name begins with l, w or g.
func newTouchy(t *testing.T, pool int) *generation {
	t.Helper()
	m, err := guest.Load("../testdata/hostile/touchy.wasm", "../testdata/hostile/touchy.yaml", "")
	if err != nil {
		t.Fatal(err)
	}
	o := Defaults()
	o.Name, o.Pool = "touchy", pool
	g, err := newGeneration(&o, m, slog.New(slog.DiscardHandler), &guest.Stats{})
	if err != nil {
		t.Fatal(err)
	}
	g.failsOpen.Store(true)
	t.Cleanup(func() { g.close(); <-g.over })
	return g
}

func (g *generation) passFrom(attrs registry.Attrs, rec *registry.Record) error {
	return g.run(attrs, rec, &registry.Selection{All: true})
}

func TestARequestWaitsForAnInstanceAndIsNeverUnfiltered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, rec := newTouchy(t, 1), named("a", 3)
		i := g.pool.take()
		if err := g.pass(rec); !errors.Is(err, registry.ErrFilterFailed) || g.Stats.Unfiltered.Load() != 0 {
			t.Errorf("after the longest wait: %v, want a refusal", err)
		}
		var waiting sync.WaitGroup
		for _, zone := range []zoned{"", "a", "b", ""} {
			waiting.Go(func() {
				if err := g.passFrom(zone, rec); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		g.release(i)
		waiting.Wait()
	})
}

func TestSlowCallsLeaveHalfOfThePool(t *testing.T) {
	g, rec := newTouchy(t, 2), named("a", 3)
	g.queue.slow <- struct{}{} // a slow call that does not end has the only place for one,
	held := g.pool.take()      // and an instance
	ended := make(chan error, 1)
	go func() { ended <- g.passFrom(zoned("loop"), rec) }()
	testkit.Until(t, "the loop has the other instance", func() bool {
		return g.pool.count() == 2 && (g.pool.places[0].word.Load()|g.pool.places[1].word.Load())&1 == 0
	})
	if err := g.pass(rec); err != nil {
		t.Errorf("beside them: %v", err)
	}
	g.close()
	g.release(held)
	if err := <-ended; !errors.Is(err, guest.ErrOver) {
		t.Errorf("%v, want that the loop waits for a place until its generation ends", err)
	}
}

type nonBlocking struct{ zoned }

func (nonBlocking) NonBlocking() bool { return true }

func TestACallerThatServesManyIsNotHeldUp(t *testing.T) {
	g, rec := newTouchy(t, 1), named("a", 3)
	if err := g.passFrom(nonBlocking{"a"}, rec); err != nil {
		t.Fatal(err)
	}
	for _, why := range []string{"its call is long", "the record has had a long call"} {
		if err := g.passFrom(nonBlocking{"loop"}, rec); !errors.Is(err, errWouldBlock) || g.Stats.Called() != 2 {
			t.Errorf("%s: %v after %d calls", why, err, g.Stats.Called())
		}
	}
	if err := g.passFrom(zoned("work"), rec); err != nil || g.failures.Failing() {
		t.Errorf("a caller that can wait: %v", err)
	}
}

func TestALargeInstanceThatIsIdleIsClosed(t *testing.T) {
	g := newTouchy(t, 1)
	g.starts.Store(1 << 50) // so that it is not replaced at once
	if err := g.passFrom(zoned("grow"), named("a", 3)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{1, 0} {
		if g.idle(); g.pool.count() != want {
			t.Errorf("%d instances, want %d", g.pool.count(), want)
		}
	}
}
