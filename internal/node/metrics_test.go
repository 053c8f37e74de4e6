package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestEveryMetricIsDocumentedAndEveryDocumentedOneExists(t *testing.T) {
	want := map[string]string{requestSeconds: "histogram ", delaySeconds: "histogram "}
	for _, f := range families() {
		kind := "gauge"
		if f.kind == counter {
			kind = "counter"
		}
		want[f.name] = kind + " " + strings.Join(f.labels, " ")
	}
	got := documented(t)
	for name, is := range want {
		if got[name] != is {
			t.Errorf("docs/reference/metrics.md says %q of %s, want %q", got[name], name, is)
		}
	}
	for name := range got {
		if want[name] == "" {
			t.Errorf("docs/reference/metrics.md lists %s, which does not exist", name)
		}
	}
}

func TestMetricNamesFollowTheRule(t *testing.T) {
	for _, f := range families() {
		if total := strings.HasSuffix(f.name, "_total"); total != (f.kind == counter) {
			t.Errorf("%s: counters, and only they, end in _total", f.name)
		}
		if part := strings.Split(f.name, "_"); !slices.Contains([]string{"cache", "store", "gossip", "leaves", "parent", "registry", "plugins", "http", "dns", "nacos", "mirror", "feed", "audit", "node"}, part[1]) {
			t.Errorf("%s: no package %s", f.name, part[1])
		}
	}
}

// documented returns the metrics in docs/reference/metrics.md, with their types and
// labels.
func documented(t *testing.T) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, row := range testkit.ManualRows(t, "reference/metrics.md", "| name | type | labels | meaning |") {
		name := strings.Trim(row[0], "`")
		if out[name] != "" {
			t.Errorf("docs/reference/metrics.md has %s twice", name)
		}
		out[name] = row[1] + " " + strings.Join(testkit.CodeSpans(row[2]), " ")
	}
	return out
}
