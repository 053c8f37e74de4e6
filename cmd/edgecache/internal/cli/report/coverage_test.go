package report

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestTheTextOfACoverageStaysText(t *testing.T) {
	var out strings.Builder
	PrintCoverage(&out, []registry.Coverage{{Reads: 4, Names: &registry.HeldNames{Held: 980, Listed: 1234},
		Groups: []registry.CoverageGroup{{Unanswered: 1, Misses: 2, Example: "/%s\x1b[2J", Remedy: "a cure"}}}}, false)
	for _, want := range []string{"25 % would fail, 50 % missed", "(/%s", "→ a cure", "holds 980 of 1234 names"} {
		if got := out.String(); !strings.Contains(got, want) || strings.Contains(got, "\x1b") {
			t.Errorf("got %q, want %q and no escape", got, want)
		}
	}
}

func TestWithoutAFigureTheGroupsAndThePOSTsAreStillShown(t *testing.T) {
	var out strings.Builder
	PrintCoverage(&out, []registry.Coverage{{TooFew: 4, Requests: 20, Groups: []registry.CoverageGroup{{Misses: 1, Text: "new"}},
		Uncounted: []registry.CoverageGroup{{Unanswered: 16, Text: "a POST", Example: "/query"}}}}, false)
	for _, want := range []string{"25 % missed the cache: new", "80 % of the last hour's requests would fail: a POST (/query)"} {
		if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
