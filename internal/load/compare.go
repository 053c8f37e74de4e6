package load

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// A Verdict says how a figure has changed between two results.
type Verdict struct {
	Figure string  `json:"figure"`
	Old    float64 `json:"old"`
	New    float64 `json:"new"`
	Change string  `json:"change"` // same, better, worse, or unclear: it may be chance
}

const (
	// leastPeriods is how many periods both results need, so that chance alone
	// could hardly tell them apart completely.
	leastPeriods = 5
	// leastChange is a difference that matters. Smaller ones are the same, even if
	// they are certain.
	leastChange = 0.05
	// chance is how probable a difference as great may be without a reason.
	chance = 0.01
	// grossFactor is a rise of the median latency that even a short test shows.
	grossFactor = 10
	// leastStallMS is longer than the pauses that a busy machine causes by itself.
	leastStallMS = 100
)

// Compare compares the periods of two results. A figure has changed if the
// medians differ by 5 %, and if by the test of Mann and Whitney such a
// difference comes by chance in less than 1 % of the cases. The last three verdicts are on
// the percentage of failed requests, on stalls, and on the percentage of stale answers.
// If more have failed nothing is better, because errors are often quick.
func Compare(old, now *Result) []Verdict {
	figures := []struct {
		name string
		of   func(Period) float64
		sign float64 // 1: a greater value is better
	}{
		{"p50", func(p Period) float64 { return p.P50 }, -1},
		{"p99", func(p Period) float64 { return p.P99 }, -1},
		{"rate", func(p Period) float64 { return p.PerSecond }, 1},
	}
	var verdicts []Verdict
	failed := compareFailures(old, now)
	for _, f := range figures {
		a, b := values(old.steady(), f.of), values(now.steady(), f.of)
		v := Verdict{Figure: f.name, Old: middle(a), New: middle(b), Change: "same"}
		switch {
		case len(a) > 0 && len(b) > 0 && math.Abs(v.New-v.Old) <= leastChange*v.Old:
		case f.name == "p50" && v.Old > 0 && v.New > grossFactor*v.Old:
			v.Change = "worse"
		case min(len(a), len(b)) < leastPeriods || byChance(a, b) >= chance:
			v.Change = "unclear"
		case (v.New-v.Old)*f.sign < 0:
			v.Change = "worse"
		default:
			v.Change = "better"
		}
		verdicts = append(verdicts, v)
	}
	verdicts = append(verdicts, failed, compareStalls(old, now), compareStale(old, now))
	for i, v := range verdicts {
		if v.Change == "better" && failed.New > failed.Old && failed.Change != "same" {
			verdicts[i].Change = "unclear"
		}
	}
	return verdicts
}

// compareStalls finds what medians hide: a server that stands still in less than half of the periods.
func compareStalls(old, now *Result) Verdict {
	v := Verdict{Figure: "stall", Old: old.delay(2), New: now.delay(2), Change: "same"} // so that one hiccup fails no check
	switch {
	case v.New > max(leastStallMS, grossFactor*v.Old):
		v.Change = "worse"
	case v.Old > max(leastStallMS, grossFactor*v.New):
		v.Change = "better"
	case max(v.Old, v.New) > grossFactor*min(v.Old, v.New), now.delay(1) > max(leastStallMS, grossFactor*old.delay(1)):
		v.Change = "unclear"
	}
	return v
}

// delay returns the delay in the nth worst period. Without a rate, a stall delays too few
// requests to show in a percentile, so the wait of the oldest request counts too.
func (r *Result) delay(nth int) float64 {
	delays := values(r.steady(), func(p Period) float64 { return max(p.P99, p.Waiting) })
	if len(delays) == 0 {
		return 0
	}
	slices.Sort(delays)
	return delays[max(0, len(delays)-nth)]
}

// compareFailures finds one failure worse where no request failed before.
func compareFailures(old, now *Result) Verdict {
	failedBefore, a := old.failures()
	failedNow, b := now.failures()
	v := compareShares("failed", failedBefore, a, failedNow, b)
	if failedBefore == 0 && failedNow > 0 {
		v.Change = "worse"
	}
	return v
}

// compareStale allows a difference of some points, since a healthy node gives a run of stale answers whenever it refreshes an entry.
func compareStale(old, now *Result) Verdict {
	answers := func(r *Result) float64 { return max(1, float64(r.All.Count-r.All.Lost)) }
	v := compareShares("stale", float64(old.All.Stale), answers(old), float64(now.All.Stale), answers(now))
	if math.Abs(v.New-v.Old) <= 100*leastChange {
		v.Change = "same"
	}
	return v
}

// compareShares compares before of a with now of b, by the z-test of two proportions. The smaller share is better.
func compareShares(figure string, before, a, now, b float64) Verdict {
	v := Verdict{Figure: figure, Old: 100 * before / a, New: 100 * now / b, Change: "worse"}
	both := (before + now) / (a + b)
	z := math.Abs(v.New-v.Old) / 100 / math.Sqrt(both*(1-both)*(1/a+1/b))
	switch {
	case math.Abs(v.New-v.Old) <= leastChange*v.Old:
		v.Change = "same"
	case math.Erfc(z/math.Sqrt2) >= chance:
		v.Change = "unclear"
	case v.New < v.Old:
		v.Change = "better"
	}
	return v
}

// failures returns how many requests have failed or got no answer, and how many were due, at least 1.
func (r *Result) failures() (failed, due float64) {
	unanswered := float64(r.Unanswered)
	return float64(r.All.Failed) + unanswered, max(1, float64(r.All.Count)+unanswered)
}

// Differences returns what was set differently in two results, because their
// comparison then says less.
func Differences(old, now *Result) (found []string) {
	note := func(what string, a, b any) {
		if a != b {
			found = append(found, fmt.Sprintf("%s %v, now %v", what, a, b))
		}
	}
	note("url", ShownURL(old.URL), ShownURL(now.URL))
	note("nodes", max(1, len(old.Nodes)), max(1, len(now.Nodes)))
	note("rate", old.Rate, now.Rate)
	note("connections", old.Connections, now.Connections)
	note("threads", old.Threads, now.Threads)
	note("names", old.Names, now.Names)
	note("speed", old.Speed, now.Speed)
	note("requests in the file", old.listed(), now.listed())
	note("zipf", old.Zipf, now.Zipf)
	if now.Pass == nil {
		note("seconds", math.Round(old.Seconds), math.Round(now.Seconds))
	}
	return found
}

func (r *Result) listed() int64 {
	if r.List == nil {
		return 0
	}
	return r.List.Requests
}

// TooShort reports whether a result has too few periods to tell a change of latency or rate from chance.
func TooShort(old, now *Result) bool { return min(len(old.steady()), len(now.steady())) < leastPeriods }

// steady returns the periods that are compared. In the first, connections and caches are still cold,
// but a test of one period has nothing else. Those after the end have only the slowest answers.
func (r *Result) steady() []Period {
	periods := r.Periods
	if last := slices.IndexFunc(periods, func(p Period) bool { return p.At > 0 && p.At >= r.Seconds }); last >= 0 {
		periods = periods[:last+1]
	}
	return periods[min(1, max(len(periods)-1, 0)):]
}

// values leaves out the periods in which no request was under way, as at a low rate.
func values(periods []Period, of func(Period) float64) []float64 {
	var list []float64
	for _, p := range periods {
		if p.P50 > 0 {
			list = append(list, of(p))
		}
	}
	return list
}

func middle(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[len(sorted)/2] + sorted[(len(sorted)-1)/2]) / 2
}

// byChance returns the probability that two samples of the same kind differ as
// much as a and b, by the U test with its normal approximation. That is too
// coarse for few values, so samples that do not overlap get the exact probability.
func byChance(a, b []float64) float64 {
	if slices.Max(a) < slices.Min(b) || slices.Max(b) < slices.Min(a) {
		p := 2.0
		for i := range a {
			p *= float64(i+1) / float64(len(b)+i+1)
		}
		return p
	}
	type value struct {
		of float64
		a  bool
	}
	var all []value
	for _, v := range a {
		all = append(all, value{v, true})
	}
	for _, v := range b {
		all = append(all, value{v, false})
	}
	slices.SortFunc(all, func(x, y value) int { return cmp.Compare(x.of, y.of) })
	ranks, ties, n := 0.0, 0.0, float64(len(all))
	for i := 0; i < len(all); {
		end := i
		for end < len(all) && all[end].of == all[i].of {
			end++
		}
		same := float64(end - i)
		ties += same*same*same - same
		for ; i < end; i++ {
			if all[i].a {
				ranks += float64(end) - (same-1)/2 // equal values share the mean of their ranks
			}
		}
	}
	na, nb := float64(len(a)), float64(len(b))
	u := ranks - na*(na+1)/2
	spread := math.Sqrt(na * nb / 12 * (n + 1 - ties/(n*(n-1))))
	if spread == 0 {
		return 1
	}
	z := max(0, math.Abs(u-na*nb/2)-0.5) / spread
	return math.Erfc(z / math.Sqrt2)
}
