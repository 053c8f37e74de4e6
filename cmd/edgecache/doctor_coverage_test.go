package main

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/doctor"
	"github.com/edgecache/edgecache/registry"
)

func TestDoctorFailsOnlyBelowTheCoverageThatIsDemanded(t *testing.T) {
	for minimum, wrong := range map[percentage]bool{0: false, 90: false, 90.1: true} {
		var n doctor.Notes
		noteCoverage(&n, &registry.Coverage{Reads: 10, Answered: 9}, minimum)
		noteCoverage(&n, &registry.Coverage{TooFew: 3}, minimum)
		if r := n.Report(); r.Wrong() != wrong {
			t.Errorf("at least %v: %+v", minimum, r)
		}
	}
	var n doctor.Notes
	new(patient).lookAtCoverage(t.Context(), nil, &n, 90)
	if r := n.Report(); !r.Wrong() {
		t.Error("the demand is met without a running node")
	}
	for text, valid := range map[string]bool{"90": true, "99.5%": true, "0.9": false, "101": false, "NaN": false, "most": false} {
		if err := new(percentage).Set(text); (err == nil) != valid {
			t.Errorf("--min-coverage %s: %v", text, err)
		}
	}
}

func TestTheTextOfACoverageStaysText(t *testing.T) {
	var out strings.Builder
	printCoverage(&out, []registry.Coverage{{Reads: 4, Names: &registry.HeldNames{Held: 980, Listed: 1234},
		Groups: []registry.CoverageGroup{{Unanswered: 1, Misses: 2, Example: "/%s\x1b[2J", Remedy: "a cure"}}}}, false)
	for _, want := range []string{"25 % would fail, 50 % missed", "(/%s", "→ a cure", "holds 980 of 1234 names"} {
		if got := out.String(); !strings.Contains(got, want) || strings.Contains(got, "\x1b") {
			t.Errorf("got %q, want %q and no escape", got, want)
		}
	}
}

func TestWithoutAFigureTheGroupsAndThePOSTsAreStillShown(t *testing.T) {
	var out strings.Builder
	printCoverage(&out, []registry.Coverage{{TooFew: 4, Requests: 20, Groups: []registry.CoverageGroup{{Misses: 1, Text: "new"}},
		Uncounted: []registry.CoverageGroup{{Unanswered: 16, Text: "a POST", Example: "/query"}}}}, false)
	for _, want := range []string{"25 % missed the cache: new", "80 % of the last hour's requests would fail: a POST (/query)"} {
		if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
