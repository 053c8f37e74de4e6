package load_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/load"
)

func result(p99 ...float64) *load.Result {
	r := &load.Result{}
	for _, ms := range append([]float64{999}, p99...) { // the first period does not count
		r.Periods = append(r.Periods, load.Period{P50: 1, P99: ms, PerSecond: 1000})
	}
	return r
}

func TestAVerdictNeedsMoreThanChance(t *testing.T) {
	before := result(5, 6, 5.5, 5.2, 6.1, 5.8, 5.4, 5.9)
	for _, tc := range []struct {
		name string
		now  *load.Result
		want string
	}{
		{"the same again", before, "same"},
		{"twice as slow", result(10, 12, 11, 10.4, 12.2, 11.6, 10.8, 11.8), "worse"},
		{"twice as fast", result(2.5, 3, 2.7, 2.6, 3, 2.9, 2.7, 2.9), "better"},
		{"one slow second", result(5, 6, 5.5, 5.2, 99, 5.8, 5.4, 5.9), "same"},
		{"as often slower as faster", result(3, 9, 3, 9, 3, 9, 9, 9), "unclear"},
		{"too short", result(10, 10, 10), "unclear"},
	} {
		for _, v := range load.Compare(before, tc.now) {
			want := "same"
			if v.Figure == "p99" {
				want = tc.want
			}
			if v.Change != want {
				t.Errorf("%s: %s is %s, want %s", tc.name, v.Figure, v.Change, want)
			}
		}
	}
}

func TestAStallInFewPeriodsIsWorse(t *testing.T) {
	before, unpaced := result(5, 6, 5, 6, 900, 6, 5, 6), result(5, 6, 5, 6, 5, 6, 5, 6)
	unpaced.Periods[2].Waiting, unpaced.Periods[6].Waiting = 700, 800
	for _, tc := range []struct {
		now  *load.Result
		want string
	}{
		{result(5, 800, 5, 6, 5, 700, 5, 6), "worse"}, {unpaced, "worse"}, {result(5, 800, 5, 6, 5, 6, 5, 6), "same"},
		{result(5, 80, 5, 6, 5, 70, 5, 6), "unclear"}, {result(5, 9500, 5, 6, 5, 6, 5, 6), "unclear"},
	} {
		if v := load.Compare(before, tc.now); v[1].Change == "worse" || v[4].Change != tc.want {
			t.Errorf("%+v, want a stall that is %s", v, tc.want)
		}
	}
}

func TestPeriodsWithoutARequestHaveNoLatency(t *testing.T) {
	sparse := func(ms float64) *load.Result {
		r := &load.Result{}
		for range 6 {
			r.Periods = append(r.Periods, load.Period{}, load.Period{}, load.Period{P50: ms, P99: ms, PerSecond: 1})
		}
		return r
	}
	if v := load.Compare(sparse(2), sparse(8))[0]; v != (load.Verdict{Figure: "p50", Old: 2, New: 8, Change: "worse"}) {
		t.Errorf("%+v", v)
	}
}

func TestUnansweredRequestsAreComparedAsFailures(t *testing.T) {
	before, now := &load.Result{All: load.Figures{Count: 1000}}, &load.Result{All: load.Figures{Count: 750}, Unanswered: 250}
	if v := load.Compare(before, now)[3]; v.New != 25 || v.Change != "worse" {
		t.Errorf("%+v", v)
	}
}

func TestATestOfOnePeriodIsComparedByThat(t *testing.T) {
	if v := load.Compare(result(5, 6), result())[1]; v.New != 999 || v.Change != "unclear" {
		t.Errorf("%+v", v)
	}
}

func TestSixSecondsAreEnough(t *testing.T) {
	if v := load.Compare(result(51, 52, 53, 54, 55), result(301, 302, 303, 304, 305))[1]; v.Change != "worse" {
		t.Errorf("%+v", v)
	}
}

func TestMoreFailuresAreWorseHoweverQuick(t *testing.T) {
	for _, tc := range []struct {
		before, now uint64
		want        string
	}{{0, 0, "better same"}, {0, 1, "unclear worse"}, {10, 1000, "unclear worse"}, {10, 12, "unclear unclear"}, {100, 10, "better better"}} {
		before, now := result(51, 52, 53, 54, 55), result(1, 1, 1, 1, 1)
		before.All, now.All = load.Figures{Count: 1000, Failed: tc.before}, load.Figures{Count: 1000, Failed: tc.now}
		if v := load.Compare(before, now); v[1].Change+" "+v[3].Change != tc.want {
			t.Errorf("%+v: %+v", tc, v)
		}
	}
}

func TestTheWaitForTheLastAnswersIsNotCompared(t *testing.T) {
	r := &load.Result{Seconds: 6}
	for at := 1.0; at <= 11; at++ {
		p := load.Period{At: at, P50: 1, PerSecond: 90}
		if at > r.Seconds {
			p.P50, p.PerSecond = 5000, 0
		}
		r.Periods = append(r.Periods, p)
	}
	if v := load.Compare(r, r); v[0].New != 1 || v[2].New != 90 || load.TooShort(r, r) {
		t.Errorf("%+v", v)
	}
}

func TestAShortTestShowsAGrossSlowdown(t *testing.T) {
	before, now := result(1, 1, 1, 1, 1), &load.Result{Periods: []load.Period{{P50: 175}, {P50: 175}}}
	if v := load.Compare(before, now)[0]; v.Change != "worse" || !load.TooShort(before, now) {
		t.Errorf("%+v", v)
	}
}
