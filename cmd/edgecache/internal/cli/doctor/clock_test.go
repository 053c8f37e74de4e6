package doctor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
)

// TestOffsetsAreThoseThatTheHeaderProves gives answers to a request that took two
// seconds.
func TestOffsetsAreThoseThatTheHeaderProves(t *testing.T) {
	sent := time.Date(2026, 1, 31, 12, 0, 10, 0, time.UTC)
	came := sent.Add(2 * time.Second)
	for after, want := range map[time.Duration]string{
		-time.Second: "", 0: "", 2 * time.Second: "", 7 * time.Second: "", -6 * time.Second: "",
		9 * time.Second: "at least 7s behind that of consul", -9 * time.Second: "at least 8s ahead of that of consul",
	} {
		var o doctor.Offsets
		o.Note("consul", sent, came, sent.Add(after))
		n := &doctor.Notes{}
		o.Look(n)
		got := ""
		for _, f := range n.Report().Findings {
			if f.Wrong {
				got = f.What
			}
		}
		if !strings.HasSuffix(got, want) || want == "" && got != "" {
			t.Errorf("a clock that shows %s after the request: %q, want %q", after, got, want)
		}
	}
}
