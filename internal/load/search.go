package load

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
)

// A Search says which rates kept to some limits.
type Search struct {
	Highest  float64 `json:"highest"`  // 0: none did
	Complete bool    `json:"complete"` // it was not interrupted
	Steps    []Step  `json:"steps"`    // by rate
}

// A Step is a test at one rate.
type Step struct {
	Rate      float64 `json:"rate"`
	PerSecond float64 `json:"per_second"`
	Latency   Latency `json:"latency_ms"`
	Failed    uint64  `json:"failed"`
	Busy      float64 `json:"busy"`
	Missed    string  `json:"missed,omitempty"` // why the rate is too high
}

const (
	firstRate = 100
	// stepPeriods is enough to see whether a queue grows.
	stepPeriods = 5
)

// FindRate searches for the highest rate at which no limit is missed. It doubles
// the rate until one is, and then halves the gap down to 5 %. A rate is too
// high once it has missed twice, since one hiccup would mislead all later steps.
// Each step lasts o.For, and is passed to each. The result is that of the highest
// rate that held, or else that of the last step.
func FindRate(ctx context.Context, o Options, limits []Limit, each func(Step)) (*Result, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	o.Every, o.Progress = max(1, o.For/stepPeriods), nil
	return findRate(ctx, cmp.Or(o.Rate, firstRate), limits, each, func(rate float64) (*Result, error) {
		o.Rate = rate
		return Run(ctx, o)
	})
}

func findRate(ctx context.Context, rate float64, limits []Limit, each func(Step), run func(rate float64) (*Result, error)) (*Result, error) {
	var best *Result
	s, tooHigh := &Search{Steps: []Step{}}, math.Inf(1)
	for doubted := 0.0; !s.Complete; {
		r, err := run(rate)
		if err != nil && best == nil {
			return nil, err
		}
		if ctx.Err() != nil { // a part of a step proves nothing
			best = cmp.Or(best, r)
			break
		}
		step := judge(rate, r, err, limits)
		each(step)
		s.Steps = append(s.Steps, step)
		if r != nil && (step.Missed == "" || s.Highest == 0) {
			best = r
		}
		switch {
		case step.Missed == "":
			s.Highest = rate
		case doubted != rate:
			doubted = rate
			continue
		default:
			tooHigh = rate
		}
		rate = min(2*s.Highest, mostRate)
		if !math.IsInf(tooHigh, 1) {
			rate = math.Floor((s.Highest + tooHigh) / 2)
		}
		s.Complete = rate <= s.Highest || tooHigh <= s.Highest*(1+leastChange)
	}
	slices.SortStableFunc(s.Steps, func(a, b Step) int { return cmp.Compare(a.Rate, b.Rate) })
	best.Search = s
	return best, nil
}

func judge(rate float64, r *Result, err error, limits []Limit) Step {
	if err != nil { // an earlier step may have taken the server down
		return Step{Rate: rate, Missed: err.Error()}
	}
	missed := Missed(r, limits)
	if len(missed) == 0 && fallsBehind(r.Periods) {
		missed = []string{"the latency keeps growing"}
	}
	return Step{Rate: rate, PerSecond: r.All.PerSecond, Latency: r.All.Latency, Failed: r.All.Failed, Busy: r.Busy, Missed: strings.Join(missed, "; ")}
}

// fallsBehind reports whether a queue grows. In a short step it may stay within a
// generous latency, although the server could not keep the rate up.
func fallsBehind(periods []Period) bool {
	periods = slices.DeleteFunc(slices.Clone(periods), func(p Period) bool { return p.PerSecond == 0 })
	periods = periods[:min(len(periods), stepPeriods)] // later ones have only the slowest answers
	if len(periods) < 2 {
		return false
	}
	first, last := periods[0], periods[len(periods)-1]
	return last.P50-first.P50 > leastChange*(last.At-first.At)*1e3
}

// draw draws the latencies by rate.
func (s *Search) draw(b *strings.Builder, top float64) {
	var p50, p99, most []spot
	right := 1.0
	for _, step := range s.Steps {
		if l := step.Latency; l.Max > 0 {
			p50, p99, most = append(p50, spot{step.Rate, l.P50}), append(p99, spot{step.Rate, l.P99}), append(most, spot{step.Rate, l.Max})
		}
		right = max(right, step.Rate)
	}
	p := latencyPlot("latency by requests a second", line{"max", red, most}, line{"p99", amber, p99}, line{"p50", blue, p50})
	if s.Highest > 0 {
		p.lines = append(p.lines, line{fmt.Sprintf("highest: %.0f/s", s.Highest), grey, []spot{{s.Highest, p.levels[0]}, {s.Highest, p.levels[len(p.levels)-1]}}})
	}
	p.top, p.right = top, right
	p.draw(b)
	for x, step := 0.0, max(1, roundUp(right/8)); x <= right; x += step {
		p.mark(b, x, fmt.Sprintf("%.0f", x))
	}
}
