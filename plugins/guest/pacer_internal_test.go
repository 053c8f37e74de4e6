package guest

import (
	"math"
	"testing"
	"time"
)

// shares lets calls work for ten simulated seconds on two processors, beside so many other
// goroutines. It returns which part of one processor each call has got.
func shares(others int, calls ...*Program) []float64 {
	const span = 10 * time.Second
	var p pacer
	began, got, ends := time.Now(), make([]float64, len(calls)), make([]time.Duration, len(calls))
	for now := time.Duration(0); now < span; now += quantum / 10 {
		for n, i := range calls {
			if now >= ends[n] {
				got[n] += float64(quantum) / float64(span)
				ends[n] = now + p.charge(i, quantum, began.Add(now), others, 2) + quantum
			}
		}
	}
	return got
}

func TestLongCallsGetWhatTheNodeCanSpare(t *testing.T) {
	hostile, other := &Program{}, &Program{}
	for name, c := range map[string]struct{ got, want []float64 }{
		"alone on an idle node":  {shares(0, other), []float64{1}},
		"a processor stays free": {shares(0, hostile, hostile), []float64{0.5, 0.5}},
		"on a node that is busy": {shares(9, hostile, hostile), []float64{0.05, 0.05}},
		"plugins have one share": {shares(0, other, hostile, hostile), []float64{0.5, 0.25, 0.25}},
	} {
		for n, want := range c.want {
			if math.Abs(c.got[n]-want) > want/20 {
				t.Errorf("%s: %.3f, want %.3f", name, c.got, c.want)
			}
		}
	}
}

func TestTheRuntimeTellsWhoWantsAProcessor(t *testing.T) {
	if n := wanting(); n < 1 {
		t.Errorf("%d goroutines, although this one runs", n)
	}
}
