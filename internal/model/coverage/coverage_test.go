package coverage_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/coverage"
	"github.com/edgecache/edgecache/internal/model/traffic"
)

// readsOf returns n reads of a mirror. The first of each name is a miss.
func readsOf(n int, name func(i int) string) (reads []traffic.Read) {
	seen := map[string]bool{}
	for i := range n {
		r := traffic.Request{Name: name(i), URL: true, Outcome: traffic.Miss}
		if seen[r.Name] {
			r.Outcome = traffic.Hit
		}
		seen[r.Name] = true
		reads = append(reads, traffic.Read{Request: r, Weight: 1, At: time.Unix(int64(i), 0)})
	}
	return reads
}

func TestTheCopiesOfASeriesAnswerNobody(t *testing.T) {
	each := func(i int) int { return i }
	for _, c := range []struct {
		format   string
		number   func(int) int
		answered uint64
		cause    string
	}{
		{format: "file/%d#", number: each, answered: 100, cause: "first_read"},
		{format: "list?page=%d#", number: func(i int) int { return i % 50 }, answered: 100, cause: "first_read"},
		{format: "list?page=%d#", number: func(i int) int { return i / 2 }, answered: 100, cause: "first_read"},
		{format: "range?end=17672256%02d#", number: func(i int) int { return i % 5 }, answered: 100, cause: "first_read"},
		{format: "range?end=17672256%02d#", number: func(i int) int { return i % 2 * (1 + i/20) }, answered: 50, cause: "changing_query"},
		{format: "range?to=2026-01-01T10:%02d:00Z#", number: func(i int) int { return i / 4 }, cause: "changing_query"},
		{format: "file?signature=hush%d#", number: func(i int) int { return i / 2 }, cause: "changing_query"},
		{format: "file?n=hush%d#", number: each, cause: "changing_query"},
		{format: "since/17672256%02d#", number: each, cause: "changing_path"},
		{format: "file#:headers=%032d", number: each, cause: "changing_header"},
		{format: "file#@=%032d", number: each, cause: "changing_credential"},
	} {
		got := coverage.Summarize("m", coverage.Keys(readsOf(100, func(i int) string { return fmt.Sprintf(c.format, c.number(i)) })))
		if got.Answered != c.answered || got.Groups[0].Cause != c.cause || strings.Contains(fmt.Sprint(got), "hush") {
			t.Errorf("%s: got %+v, want %d answered, %s and no secret", c.format, got, c.answered, c.cause)
		}
	}
}

func TestASummaryWeighsReadsAndLeavesOutAbsentNames(t *testing.T) {
	reads := readsOf(5, func(i int) string { return fmt.Sprint(i) })
	for i, weight := range []uint64{925, 5, 50, 20, 300} {
		reads[i].Weight = weight
	}
	reads[2].Reason, reads[3].Reason = "credentials", "unheard of"
	keys := coverage.Keys(reads)
	keys[0].Copy = coverage.Copy{Left: 23*time.Hour - time.Second, NoTTL: true}
	keys[1].Left, keys[4].Cause = time.Second, coverage.Absent
	got := coverage.Summarize("m", keys)
	if want := "If it failed now, 93 % of the last hour's reads would be answered, for 22 more hours."; got.Summary != want || got.Absent != 300 {
		t.Errorf("got %+v, want %q", got, want)
	}
	groups := ""
	for _, g := range got.Groups {
		groups += fmt.Sprintln(g.Cause, g.Unanswered, g.Misses, g.Remedy != "")
	}
	if want := "credentials 50 50 true\nunheard of 20 20 false\nno_ttl 0 925 true\nfirst_read 0 5 false\n"; groups != want {
		t.Errorf("groups:\n%swant:\n%s", groups, want)
	}
}

func TestWithoutReadsThereIsNoFigure(t *testing.T) {
	if got := coverage.Summarize("m", nil); got.Reads != 0 || strings.Contains(got.Summary, "%") {
		t.Errorf("got %+v", got)
	}
}

func TestThinKeepsTheShares(t *testing.T) {
	reads := readsOf(501, func(i int) string { return fmt.Sprint(i) })
	reads[77].Weight = 500
	keys := coverage.Keys(reads)
	kept := coverage.Thin(keys, 20)
	keys[77].Cause = coverage.Missing
	if got := coverage.Summarize("m", keys); len(kept) > 20 || got.Reads != 1000 || got.Answered != 500 {
		t.Errorf("%d keys stand for %d of %d reads, want 500 of 1000", len(kept), got.Answered, got.Reads)
	}
}

func TestAnErrorDoesNotMakeAnAbsentNameExist(t *testing.T) {
	for last, absent := range map[traffic.Outcome]bool{traffic.Error: true, traffic.Miss: false} {
		reads := readsOf(2, func(int) string { return "gone" })
		reads[0].Outcome, reads[1].Outcome = traffic.Negative, last
		if got := coverage.Keys(reads)[0].WasAbsent(); got != absent {
			t.Errorf("after the outcome %s: absent is %t", last, got)
		}
	}
}

func TestAnErrorOfTheOriginIsAFailureAndNoStatusThatPasses(t *testing.T) {
	for status, want := range map[int]string{503: "failed", 302: "status"} {
		reads := readsOf(1, func(int) string { return "a" })
		reads[0].Reason, reads[0].Outcome = "status", traffic.OfRelayed(status, false)
		if got := coverage.Summarize("m", coverage.Keys(reads)); got.Groups[0].Cause != want {
			t.Errorf("%d: %+v", status, got.Groups)
		}
	}
}
