package load_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/load"
)

func TestLimits(t *testing.T) {
	r := &load.Result{Unanswered: 3, All: load.Figures{Count: 1000, PerSecond: 100, Failed: 2, Latency: load.Latency{P95: 4, P99: 5, P999: 20}}}
	r.Kinds = []load.KindFigures{{Kind: "batch", Figures: load.Figures{Count: 10, Latency: load.Latency{P99: 50}}}}
	for text, want := range map[string]string{
		"p95>3ms": "it was 4ms", "p99>5ms": "", "p99>4900us": "it was 5ms", "p99.9 > 10ms": "it was 20ms", "batch.p99>5ms": "it was 50ms",
		"failed>0": "it was 2", "failed>0.1%": "it was 0.2%", "failed>0.2%": "", "stale>0": "", "unanswered>0": "it was 3",
		"rate<100": "", "rate<101/s": "it was 100/s", "watch.p99>1s": "no watch",
	} {
		l, err := load.ParseLimit(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if got := l.Missed(r); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
	for _, text := range []string{"", "p99", "p99>5", "p98>5ms", "rate<x", "failed>-1", "failed>NaN", "read.p99>5ms", "p99>=5ms"} {
		if _, err := load.ParseLimit(text); err == nil || !strings.Contains(err.Error(), "expected") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestNoCheckPassesATestThatDidNotTakePlaceAsAsked(t *testing.T) {
	unanswered := func(r *load.Result) { r.Unanswered, r.All.Unanswered, r.Kinds[0].Unanswered = 25, 25, 25 }
	behind := func(r *load.Result) { r.BehindS = 1.1 }
	cut := func(r *load.Result) { r.Pass = &load.Pass{} }
	probes := func(r *load.Result) {
		r.Propagation = &load.Propagation{Probes: 9, Failures: []load.Failure{{Reason: "status 403", Count: 1}}}
	}
	for _, tc := range []struct {
		change      func(*load.Result)
		limit, want string
	}{
		{unanswered, "p99>1s", "25 of 100 requests had no answer"},
		{unanswered, "failed>0", "it was 25 (0 failed, 25 unanswered)"},
		{unanswered, "lookup.failed>24%", "it was 25%"},
		{unanswered, "failed>25%", ""},
		{unanswered, "unanswered>25", ""},
		{behind, "failed>100%", "fell 1.1s behind"},
		{behind, "rate<3", ""},
		{func(r *load.Result) { r.BehindS = 0.9 }, "failed>0", ""},
		{func(r *load.Result) { r.All, r.Kinds = load.Figures{}, nil }, "failed>0", "no request was sent"},
		{cut, "failed>0", "ended before the list"},
		{func(r *load.Result) { r.Pass, r.List = &load.Pass{}, &load.Survey{Log: true} }, "failed>0", "ended before the list"},
		{func(r *load.Result) { r.Pass, r.List, r.Speed = &load.Pass{}, &load.Survey{Log: true}, 1 }, "failed>0", ""},
		{probes, "failed>0", "probes failed: status 403"},
		{probes, "propagation.missed>10%", ""},
	} {
		all := load.Figures{Count: 75, PerSecond: 4, Latency: load.Latency{P99: 1}}
		r := &load.Result{Seconds: 20, All: all, Kinds: []load.KindFigures{{Kind: "lookup", Figures: all}}}
		tc.change(r)
		l, err := load.ParseLimit(tc.limit)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(load.Missed(r, []load.Limit{l}), "; "); (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%s: %q, want %q", tc.limit, got, tc.want)
		}
	}
}
