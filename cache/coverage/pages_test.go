package coverage_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache/coverage"
	"github.com/edgecache/edgecache/internal/model/traffic"
)

// viewsOf returns the reads of a site whose page has some files. The reads that fails chooses have no copy.
func viewsOf(views, files int, fails func(i int) bool) []traffic.Read {
	reads := readsOf(views*(files+1), func(i int) string { return fmt.Sprint(i%(files+1), "#") })
	for i := range reads {
		r := &reads[i]
		if r.Page = r.Name == "0#"; fails(i % (files + 1)) {
			r.Name, r.Outcome, r.Reason = strings.TrimSuffix(r.Name, "#"), traffic.Pass, "private"
		}
	}
	return reads
}

func isPage(i int) bool { return i == 0 }

func TestTheForecastOfASiteLeadsWithPageViews(t *testing.T) {
	for name, row := range map[string]struct {
		reads    []traffic.Read
		want     string
		answered uint64
	}{
		"no page is kept":     {viewsOf(40, 9, isPage), " 0 % of the page views. That is based on 10 page views", 0},
		"files fill the span": {viewsOf(3, 99, isPage), " 0 % of the page views. That is based on 1 page view ", 0},
		"only pages are kept": {viewsOf(40, 9, func(i int) bool { return i > 0 }), " 100 % of the page views, for 24 more hours", 10},
	} {
		if got := forecast(row.reads); !strings.Contains(got.Summary, row.want) || got.Answered != row.answered {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestTheFirstGroupSaysWhyPagesHaveNoCopy(t *testing.T) {
	reads := viewsOf(40, 9, func(int) bool { return true })
	for i := range reads {
		if reads[i].Details = (&traffic.Details{WhyNoCopy: func() string { return "this" }}); reads[i].Page {
			reads[i].Details.WhyNoCopy = func() string { return "that" }
		}
	}
	if got := forecast(reads).Groups; len(got) != 2 || !strings.HasSuffix(got[0].Text, ": that; that fails 100 % of the page views") {
		t.Errorf("got %+v", got)
	}
}

func TestACostlyCheckDoesNotLoseThePagesAmongTheFiles(t *testing.T) {
	o := lookBack(traffic.Sample{Reads: viewsOf(8, 99, func(int) bool { return false })})
	for _, k := range o.Open(4, func(*coverage.Key) bool { return true }) {
		if k.Name == "0#" {
			k.Cause = coverage.Missing
		}
	}
	if got := o.Summarize(); !strings.Contains(got.Summary, " 0 % of the page views") {
		t.Errorf("got %+v", got)
	}
}

func TestAFileThatTheSiteLacksDoesNotCount(t *testing.T) {
	reads := viewsOf(80, 1, func(i int) bool { return i > 0 })
	for i := range reads {
		reads[i].Details = &traffic.Details{Absent: !reads[i].Page}
	}
	if got := forecast(reads); got.Absent == 0 || got.Answered != got.Reads {
		t.Errorf("got %+v", got)
	}
}
