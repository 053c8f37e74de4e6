package guest

import (
	"math"
	"testing"
	"time"
)

// shares lets calls work for ten simulated seconds, beside other work that would keep so many
// processors busy, and takes what the calls leave. It returns which part of one processor each call has got after the first second.
func shares(processors int, others float64, calls ...*Program) []float64 {
	const span, settled, step = 10 * time.Second, time.Second, quantum / 10
	var p pacer
	var used time.Duration
	began, got, starts := time.Now(), make([]float64, len(calls)), make([]time.Duration, len(calls))
	for now := time.Duration(0); now < span; now += step {
		working := 0.0
		for n, i := range calls {
			if now >= starts[n]+quantum {
				if now >= settled {
					got[n] += float64(quantum) / float64(span-settled)
				}
				starts[n] = now + p.charge(i, quantum, began.Add(now), used, processors)
			}
			if now >= starts[n] {
				working++
			}
		}
		used += time.Duration(min(working+others, float64(processors)) * float64(step))
	}
	return got
}

func TestLongCallsGetWhatTheNodeCanSpare(t *testing.T) {
	hostile, other := &Program{}, &Program{}
	for name, c := range map[string]struct{ got, want []float64 }{
		"alone on an idle node":  {shares(2, 0, other), []float64{1}},
		"a processor stays free": {shares(2, 0, hostile, hostile), []float64{0.5, 0.5}},
		"on a node that is busy": {shares(2, 9, hostile, hostile), []float64{0.05, 0.05}},
		"on one busy processor":  {shares(1, 9, hostile), []float64{0.05}},
		"beside some work":       {shares(2, 0.2, other), []float64{1}},
		"plugins have one share": {shares(2, 0, other, hostile, hostile), []float64{0.5, 0.25, 0.25}},
	} {
		for n, want := range c.want {
			if math.Abs(c.got[n]-want) > want/10 {
				t.Errorf("%s: %.3f, want %.3f", name, c.got, c.want)
			}
		}
	}
}
