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
