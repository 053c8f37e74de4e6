package load_test

import (
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/load"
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

func TestATestOfOnePeriodIsComparedByThat(t *testing.T) {
	if v := load.Compare(result(5, 6), result())[1]; v.New != 999 || v.Change != "unclear" {
		t.Errorf("%+v", v)
	}
}
