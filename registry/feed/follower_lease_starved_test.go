package feed_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// standStill makes the others miss a node for a time, in which it does not miss them.
func (r *readers) standStill(node int, span time.Duration) {
	r.with(func() { r.ways[node].unheard = true })
	time.Sleep(span)
	r.with(func() { r.ways[node].unheard, r.ways[node].starved = false, true })
}

func (r *readers) begun() (calls int) {
	r.with(func() {
		for _, w := range r.ways {
			calls += w.calls
		}
	})
	return calls
}

func TestAStarvedReaderCostsOneInvalidationOfEverything(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startReadersOf(t, registry.Batch{Lost: true, First: true})
		first, before := r.reader(t), r.begun()
		for range 5 {
			r.standStill(first, 2*time.Second)
			time.Sleep(time.Second)
		}
		r.with(func() { r.ways[first].starved = false })
		time.Sleep(time.Second)
		if now, moves := r.reader(t), r.begun()-before; now != first || moves != 1 {
			t.Errorf("n%d reads after %d new beginnings, want n%d after 1", now, moves, first)
		}
	})
}

func TestAFeedThatKeepsItsPlaceIsNotReadTwiceForAStarvedReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startReaders(t)
		first := r.reader(t)
		r.standStill(first, 2*time.Second)
		time.Sleep(time.Second)
		if now := r.reader(t); now != first {
			t.Errorf("n%d reads, want n%d", now, first)
		}
	})
}

func TestAStarvedNodeTakesTheFeedOnlyIfItStaysChosen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startReaders(t)
		first, before := r.reader(t), r.begun()
		r.with(func() {
			for _, w := range r.ways {
				w.starved = true
			}
		})
		for range 5 {
			r.standStill(first, 700*time.Millisecond)
			time.Sleep(300 * time.Millisecond)
		}
		if moves := r.begun() - before; moves != 0 {
			t.Errorf("%d new beginnings while the reader was only missed for moments", moves)
		}
		r.standStill(first, 2*time.Second)
		if moves := r.begun() - before; moves != 1 {
			t.Errorf("%d new beginnings without the reader, want 1", moves)
		}
	})
}
