package http

import (
	"testing"
	"time"
)

func TestHistoryKeepsTheLastHour(t *testing.T) {
	t.Parallel()
	var h history
	if got := h.steps(); len(got.Hits) != 0 || got.Hits == nil {
		t.Errorf("a new history has the steps %v, want []", got.Hits)
	}
	// In step n come n hits, 2n stale answers and so on.
	var total totals
	began := time.Unix(1_700_000_000, 0)
	for n := range uint64(3 * historySteps) {
		total.Hits += n
		total.Stale += 2 * n
		total.Misses += 3 * n
		total.Negative += 4 * n
		total.Errors += 5 * n
		total.calls += 2
		total.latency[4] += 3
		h.take(began.Add(time.Duration(n)*historyStep), total)
		got := h.steps()
		known := min(int(n), historySteps)
		if got.Calls != uint64(2*known) || got.Latency[4] != uint64(3*known) {
			t.Fatalf("%d calls and the latencies %v in %d steps", got.Calls, got.Latency, known)
		}
		for factor, list := range [][]uint64{got.Hits, got.Stale, got.Misses, got.Negative, got.Errors} {
			if len(list) != known {
				t.Fatalf("%d steps after %d, want %d", len(list), n, known)
			}
			for i, count := range list {
				if want := uint64(factor+1) * (n - uint64(known) + uint64(i) + 1); count != want {
					t.Fatalf("after %d steps, list %d has %d at %d, want %d", n, factor, count, i, want)
				}
			}
		}
	}
	if got, want := h.steps().Until, began.Add(time.Duration(3*historySteps-1)*historyStep); !got.Equal(want) {
		t.Errorf("it ends at %s, want %s", got, want)
	}
}
