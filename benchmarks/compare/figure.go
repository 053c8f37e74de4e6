package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
)

// A figure is one number that a run measures.
type figure struct {
	name    string
	what    string // what the number compares
	goal    string // "≥ 0.90", "≤ 50 ms"; "": none
	reached func(value float64) bool
	method  method
}

// A method measures a figure.
type method interface {
	measure(context.Context, *bench) (result, error)
}

// by is a method that is not a contest.
type by func(context.Context, *bench) (result, error)

func (f by) measure(ctx context.Context, b *bench) (result, error) { return f(ctx, b) }

func (f figure) byCPU() bool {
	_, ok := f.method.(contest)
	return ok
}

// comparesBuilds reports whether another build can take part.
func (f figure) comparesBuilds() bool {
	_, ok := f.method.(ofSite)
	return ok || f.byCPU()
}

// A result is a figure's value, the spread of its rounds, and the samples
// behind them.
type result struct {
	value    float64
	quartile [2]float64 // of the rounds; both equal value if there was one round
	sides    []side
	note     string
	beside   string  // our number against the peer's, if sides does not have them
	peers    string  // see ranking; "": the figure does not list its peers
	factor   float64 // the other build's number over ours; 0: there is none

	otherBuild side    // that of -beside; it has samples only in a contest
	tolerance  float64 // see contest
}

// A side is one of the things compared, over all rounds.
type side struct {
	name    string
	samples []sample
	memory  float64 // MiB at its peak; only some contests have it
}

// errMissing means that a figure needs a program that is not installed.
var errMissing = errors.New("not installed")

func missing(what, how string) error { return fmt.Errorf("%s is %w: %s", what, errMissing, how) }

// An outcome is a figure with its result or its error.
type outcome struct {
	figure
	result
	err error
}

func (o *outcome) failed() bool { return o.err != nil && !errors.Is(o.err, errMissing) }

// line returns the outcome as compare prints it.
func (o *outcome) line() string {
	switch {
	case o.failed():
		return fmt.Sprintf("FAIL %s %s", o.name, oneLine(o.err))
	case o.err != nil:
		return fmt.Sprintf("SKIP %s %s", o.name, oneLine(o.err))
	}
	line := fmt.Sprintf("RATIO %s %s", o.name, number(o.value))
	if o.factor > 0 {
		line += fmt.Sprintf("\nFACTOR %s %s", o.name, number(o.factor))
	}
	return line
}

func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

// number writes three significant digits, but never rounds digits before the
// decimal point.
func number(v float64) string {
	switch {
	case v >= 100 || v == float64(int64(v)):
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.2f", v)
}

func atLeast(goal float64) func(float64) bool { return func(v float64) bool { return v >= goal } }
func atMost(goal float64) func(float64) bool  { return func(v float64) bool { return v <= goal } }

// A contender is one side of a comparison, with the load that measures it.
type contender struct {
	name string
	load func(context.Context) (sample, error)
}

// versus runs two contenders in turn and returns the ratio of their rates. It is
// for what CPU time does not show: disturbances, latencies and load generators.
// It takes the ratio within each round, so that a change of the machine's speed
// between rounds does not count. The contenders alternate in who begins.
func (b *bench) versus(ctx context.Context, ours, theirs contender) (result, error) {
	r := result{sides: []side{{name: ours.name}, {name: theirs.name}}}
	pair := [2]contender{ours, theirs}
	for _, c := range pair { // warm up
		if _, err := c.load(ctx); err != nil {
			return r, fmt.Errorf("%s: %w", c.name, err)
		}
	}
	var ratios []float64
	for round := range b.rounds {
		var rates [2]float64
		for i := range pair {
			at := (i + round) % 2
			s, err := pair[at].load(ctx)
			if err != nil {
				return r, fmt.Errorf("%s: %w", pair[at].name, err)
			}
			rates[at] = s.rate
			r.sides[at].samples = append(r.sides[at].samples, s)
			b.progress("  %d/%d %-22s %8.0f/s  p99 %-8s server core %3.0f%%  load core %3.0f%%",
				round+1, b.rounds, pair[at].name, s.rate, s.p99, 100*s.server, 100*s.load)
		}
		ratios = append(ratios, rates[0]/rates[1])
	}
	r.summarise(ratios)
	return r, nil
}

// summarise sets the value and its quartiles from the values of the rounds.
func (r *result) summarise(values []float64) {
	q := quantiles(values, 0.25, 0.5, 0.75)
	r.value, r.quartile = q[1], [2]float64{q[0], q[2]}
}

// overP99 replaces the value by the ratio of the 99th percentiles.
func (r *result) overP99() {
	p99 := func(s sample) float64 { return float64(s.p99) }
	ours, theirs := all(r.sides[0].samples, p99), all(r.sides[1].samples, p99)
	var ratios []float64
	for i := range ours {
		ratios = append(ratios, ours[i]/theirs[i])
	}
	r.summarise(ratios)
}

// all returns one property of a side's samples.
func all[T cmp.Ordered](samples []sample, get func(sample) T) []T {
	values := make([]T, len(samples))
	for i, s := range samples {
		values[i] = get(s)
	}
	return values
}
