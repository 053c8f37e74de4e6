package coverage_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache/coverage"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

var start = time.Unix(1e9, 0)

// readsOf returns n reads of a mirror, a second apart. The first of each name is a miss.
func readsOf(n int, name func(i int) string) (reads []traffic.Read) {
	seen := map[string]bool{}
	for i := range n {
		r := traffic.Request{Source: "m", Name: name(i), URL: true, Outcome: traffic.Miss}
		if seen[r.Name] {
			r.Outcome = traffic.Hit
		}
		seen[r.Name] = true
		reads = append(reads, traffic.Read{Request: r, Weight: 1, At: start.Add(time.Duration(i) * time.Second)})
	}
	return reads
}

func lookBack(s traffic.Sample) *coverage.Outage {
	if s.Began.IsZero() {
		s.Began = start
	}
	now := start
	if len(s.Reads) > 0 {
		now = s.Reads[len(s.Reads)-1].At
	}
	return coverage.LookBack("m", now, []traffic.Sample{s}, nil)
}

func allKeys(o *coverage.Outage) []*coverage.Key {
	return o.Open(math.MaxInt, func(*coverage.Key) bool { return true })
}

// forecast stands for a cache that keeps for a day what each read has fetched.
func forecast(reads []traffic.Read) registry.Coverage {
	o, since := lookBack(traffic.Sample{Reads: reads}), map[string]time.Time{}
	for _, r := range reads {
		if since[r.Name].IsZero() {
			since[r.Name] = r.At
		}
	}
	for _, k := range allKeys(o) {
		if k.Left = 24 * time.Hour; since[k.Name].After(o.Moment) {
			k.Cause = coverage.New
		}
	}
	return o.Summarize()
}

func TestTheSpanIsAQuarterOfTheTimeWithinBounds(t *testing.T) {
	for name, row := range map[string]struct {
		at      func(i int) time.Duration // of 400 reads
		earlier uint64
		reads   uint64
		span    time.Duration
	}{
		"steady":                {at: func(i int) time.Duration { return time.Duration(i+1) * time.Second }, reads: 100, span: 100 * time.Second},
		"for days":              {at: func(i int) time.Duration { return 72*time.Hour + time.Duration(i)*9*time.Second }, earlier: 1e6, reads: 100, span: 15 * time.Minute},
		"a job every two hours": {at: func(i int) time.Duration { return 72*time.Hour + time.Duration(i)*time.Millisecond }, earlier: 1e4, reads: 400, span: 15 * time.Minute},
		"one read, then a burst": {at: func(i int) time.Duration {
			return time.Duration(min(i, 1))*time.Minute + time.Duration(i)*time.Millisecond
		}, reads: 200, span: 200 * time.Millisecond},
		"a burst, then one read": {at: func(i int) time.Duration { return time.Duration(i/399)*time.Minute + time.Duration(i)*time.Millisecond }, reads: 100, span: time.Minute + 100*time.Millisecond},
	} {
		reads := readsOf(400, func(int) string { return "a#" })
		for i := range reads {
			reads[i].At = start.Add(row.at(i))
		}
		got := lookBack(traffic.Sample{Reads: reads, Earlier: row.earlier}).Summarize()
		if got.Reads != row.reads || got.SpanMS != row.span.Milliseconds() {
			t.Errorf("%s: %d reads in %d ms, want %d in %s", name, got.Reads, got.SpanMS, row.reads, row.span)
		}
	}
}

func TestAPauseAfterABurstLeavesTheFigure(t *testing.T) {
	sample := traffic.Sample{Began: start, Reads: readsOf(100, func(int) string { return "a#" })}
	got := coverage.LookBack("m", start.Add(50*time.Minute), []traffic.Sample{sample}, nil).Summarize()
	if want := "based on 25 reads in 48 minutes."; !strings.HasSuffix(got.Summary, want) || got.Answered != 25 {
		t.Errorf("got %q, want %q", got.Summary, want)
	}
}

func TestAGroupSaysWhatWasNewAndAdvisesOnlyWhatWouldHaveHelped(t *testing.T) {
	each := func(i int) int { return i }
	for _, c := range []struct {
		format   string
		number   func(int) int
		content  func(int) int
		answered uint64
		cause    string
		remedy   traffic.Settings
	}{
		{format: "file/%d#", number: each, cause: "first_read"},
		{format: "list?page=%d#", number: func(i int) int { return i % 50 }, answered: 25},
		{format: "range?end=%d#", number: func(i int) int { return i % 2 * (i / 5) }, content: each, answered: 12, cause: "changing_query"},
		{format: "file?n=hush%d#", number: each, content: func(int) int { return 1 }, cause: "changing_query", remedy: traffic.DropParameters},
		{format: "file?id=%d#", number: each, content: each, cause: "changing_query"},
		{format: "file#:headers=%032d", number: each, content: func(int) int { return 1 }, cause: "changing_header", remedy: traffic.Forward},
		{format: "file#:headers=%032d", number: each, content: each, cause: "changing_header"},
		{format: "file#@=%032d", number: each, content: func(int) int { return 1 }, cause: "changing_credential"},
	} {
		reads := readsOf(100, func(i int) string { return fmt.Sprintf(c.format, c.number(i)) })
		for i := range reads {
			if c.content != nil {
				reads[i].Details = &traffic.Details{Content: uint64(1 + c.content(i))}
			}
		}
		got := forecast(reads)
		largest := append(got.Groups, registry.CoverageGroup{})[0]
		if got.Answered != c.answered || largest.Cause != c.cause || largest.Remedy != coverage.Remedy(c.remedy) || strings.Contains(fmt.Sprint(got), "hush") {
			t.Errorf("%s: got %+v, want %d answered, %q and no secret", c.format, got, c.answered, c.cause)
		}
	}
}

func TestANewAddressIsNamedAsTheCause(t *testing.T) {
	reads := readsOf(100, func(i int) string { return fmt.Sprintf("file#:vary=%032d", i) })
	for i := range reads {
		headers := traffic.InternHeaders(traffic.AppendHeader(nil, "X-Forwarded-For", fmt.Sprint("10.0.0.", i)))
		reads[i].Details, reads[i].Headers = &traffic.Details{Content: 1}, headers
	}
	if got := forecast(reads).Groups[0]; got.Cause != "changing_address" || got.Remedy != "" {
		t.Errorf("got %+v", got)
	}
}

func TestTheForecastSaysWhatNewAddressesWouldGet(t *testing.T) {
	for address, want := range map[string]string{"10.0.0.1": "would answer 50 to 100 % of the reads", mirror.DefaultUnknownAddress: "would answer 100 % of the reads"} {
		reads := readsOf(400, func(i int) string { return fmt.Sprint("file", i%2, "#") })
		for i := 0; i < len(reads); i += 2 {
			reads[i].Headers = traffic.InternHeaders(traffic.AppendHeader(nil, "X-Forwarded-For", address))
		}
		o := lookBack(traffic.Sample{Reads: reads})
		o.Mirror = new(mirror.Options)
		if got := o.Summarize().Summary; !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", address, got, want)
		}
	}
}

func TestTheRepeatsWithinOneJobEarnNoAdvice(t *testing.T) {
	for jobs, want := range map[int]traffic.Settings{1: traffic.SeparateCredentials, 10: 0} {
		reads := readsOf(100, func(i int) string { return fmt.Sprint(i % 2) })
		for i := range reads {
			reads[i].Outcome, reads[i].Reason = traffic.Pass, "credentials"
			reads[i].Details = &traffic.Details{Needs: traffic.SeparateCredentials, Variant: uint64(i * jobs / 100)}
		}
		if got := forecast(reads).Groups[0]; got.Remedy != coverage.Remedy(want) {
			t.Errorf("%d tokens: %+v", jobs, got)
		}
	}
}

func TestASummaryWeighsReadsAndLeavesOutAbsentNames(t *testing.T) {
	reads := readsOf(5, func(i int) string { return fmt.Sprint(i) })
	for i, weight := range []uint64{925, 5, 50, 20, 300} {
		reads[i].Weight = weight
	}
	reads[2].Reason, reads[3].Reason = "credentials", "unheard of"
	o := lookBack(traffic.Sample{Reads: reads, Began: start.Add(-time.Hour), Earlier: 1e6})
	keys := allKeys(o)
	keys[0].Copy = coverage.Copy{Left: 23*time.Hour - time.Second, Status: 200}
	keys[1].Left, keys[2].Cause = time.Second, coverage.Absent
	got := o.Summarize()
	if want := "In an outage, the cache would answer 93 % of the reads, for 22 more hours. That is based on 1000 reads in 15 minutes."; got.Summary != want || got.Absent != 300 {
		t.Errorf("got %+v, want %q", got, want)
	}
	o.Real = true
	if got, want := o.Summarize().Summary, "It is down. Judging by the last 1000 reads, the cache answers 93 %, for 22 more hours."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	groups := ""
	for _, g := range got.Groups {
		groups += fmt.Sprintln(g.Cause, g.Unanswered, g.Misses)
	}
	if want := "credentials 50 50\nunheard of 20 20\nno_ttl 0 925\nfirst_read 0 5\n"; groups != want {
		t.Errorf("groups:\n%swant:\n%s", groups, want)
	}
}

func TestTooFewReadsGiveGroupsButNoFigure(t *testing.T) {
	for _, n := range []int{0, 1, 4 * (coverage.MinReads - 1)} {
		got := forecast(readsOf(n, func(int) string { return "a#" }))
		if got.Reads+got.Answered != 0 || got.TooFew != uint64(n) || len(got.Groups) != min(n, 1) || strings.Contains(got.Summary, "%") {
			t.Errorf("%d reads: %+v", n, got)
		}
	}
	if got := forecast(readsOf(4*coverage.MinReads, func(int) string { return "a#" })); got.Answered != coverage.MinReads {
		t.Errorf("enough reads: %+v", got)
	}
}

func TestRequestsThatAreNoReadsHaveLinesOfTheirOwn(t *testing.T) {
	others := readsOf(10, func(int) string { return "query" })
	for i := range others {
		others[i].Outcome, others[i].Details = traffic.Write, &traffic.Details{Post: i < 6}
	}
	others[9].Outcome, others[9].Name = traffic.Refused, "users/ann"
	got, lines := lookBack(traffic.Sample{Reads: readsOf(90, func(int) string { return "a#" }), Others: others}).Summarize(), ""
	for _, g := range got.Uncounted {
		lines += fmt.Sprintln(g.Cause, g.Unanswered, g.Example)
	}
	if want := "post 6 /query\nwrite 3 /query\nrefused 1 /users/***\n"; lines != want || got.Requests != 100 || got.Answered != got.Reads {
		t.Errorf("got %+v, want\n%s", got, want)
	}
}

func TestAReadBehindAHandlerNeedsEachFetchFromTheSource(t *testing.T) {
	reads := readsOf(100, func(i int) string { return fmt.Sprint("product/", i%2) })
	for i := range reads {
		reads[i].Details = &traffic.Details{Fetches: []traffic.Request{
			{Source: "m", Name: "config#"}, {Source: "m", Name: fmt.Sprint("price/", i%2, "#")}, {Source: "stock", Name: "level#"}}}
	}
	handled := []traffic.Sample{{Reads: reads, Began: start}}
	for source, want := range map[string]string{"m": "13 of 25 /product/0", "stock": "25 of 25", "other": "0 of 0"} {
		own, others := handled, []traffic.Sample(nil)
		if source != "m" {
			own, others = others, own
		}
		o := coverage.LookBack(source, start.Add(time.Hour), own, others)
		for _, k := range allKeys(o) {
			if k.Name == "price/0#" {
				k.Cause = coverage.Purged
			}
		}
		c := o.Summarize()
		got := fmt.Sprint(c.Answered, " of ", c.Reads)
		if c.Answered < c.Reads {
			got += " " + c.Groups[0].Example
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", source, got, want)
		}
	}
}

func TestThinningKeepsTheShares(t *testing.T) {
	reads := readsOf(501, func(i int) string { return fmt.Sprint(i) })
	reads[77].Weight = 500
	o := lookBack(traffic.Sample{Reads: reads, Began: start.Add(-time.Hour), Earlier: 1e6})
	kept := o.Open(20, func(*coverage.Key) bool { return true })
	for _, k := range kept {
		if k.Name == "77" {
			k.Cause = coverage.Missing
		}
	}
	if got := o.Summarize(); len(kept) > 20 || got.Reads != 1000 || got.Answered != 500 {
		t.Errorf("%d keys stand for %d of %d reads, want 500 of 1000", len(kept), got.Answered, got.Reads)
	}
}

func TestAnErrorDoesNotMakeAnAbsentNameExist(t *testing.T) {
	for last, absent := range map[traffic.Outcome]bool{traffic.Error: true, traffic.Miss: false} {
		reads := readsOf(2, func(int) string { return "gone" })
		reads[0].Outcome, reads[1].Outcome = traffic.Negative, last
		if got := allKeys(lookBack(traffic.Sample{Reads: reads}))[0].WasAbsent(); got != absent {
			t.Errorf("after the outcome %s: absent is %t", last, got)
		}
	}
}

func TestAnErrorOfTheOriginIsAFailureAndNoStatusThatPasses(t *testing.T) {
	for status, want := range map[int]string{503: "failed", 302: "status"} {
		reads := readsOf(1, func(int) string { return "a" })
		reads[0].Reason, reads[0].Outcome = "status", traffic.OfRelayed(status, false)
		if got := forecast(reads); got.Groups[0].Cause != want {
			t.Errorf("%d: %+v", status, got.Groups)
		}
	}
}

func TestEachSettingHasARemedy(t *testing.T) {
	for s := traffic.Settings(1); s <= traffic.AllSettings; s <<= 1 {
		if coverage.Remedy(s) == "" {
			t.Errorf("%b has no text", s)
		}
	}
}

func TestTheFirstReadOfAPrefetchedEntryIsNotNew(t *testing.T) {
	reads := make([]traffic.Read, 100)
	for i := range reads {
		reads[i].Weight, reads[i].At = 1, start.Add(time.Duration(i)*time.Second)
		reads[i].NoteLookup(registry.Key{Registry: "m", Name: fmt.Sprint(i)}, &registry.Answer{Fwd: registry.ForwardStale}, nil)
	}
	o := lookBack(traffic.Sample{Reads: reads})
	for _, k := range allKeys(o) {
		k.Left = 24 * time.Hour
	}
	if groups := o.Summarize().Groups; len(groups) != 1 || groups[0].Cause != "not_fresh" {
		t.Errorf("the groups are %+v", groups)
	}
}
