package eventqueue_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/internal/base/eventqueue"
)

func TestEventsComeByTimeAndThenInTheOrderOfAdding(t *testing.T) {
	var q eventqueue.Queue[int64]
	var got []int
	times := []int64{2, 1, 3, 2, 1, 2, 1, 2}
	for i, at := range times {
		q.Add(at, func() { got = append(got, i) })
	}
	for at, run, ok := q.Next(2); ok; at, run, ok = q.Next(2) {
		if run(); at != times[got[len(got)-1]] {
			t.Errorf("event %d comes at %d", got[len(got)-1], at)
		}
	}
	if want := []int{1, 4, 6, 0, 3, 5, 7}; !slices.Equal(got, want) {
		t.Errorf("the order is %v, want %v", got, want)
	}
	if at, _, ok := q.Next(3); !ok || at != 3 {
		t.Errorf("the later event: %d, %v", at, ok)
	}
}
