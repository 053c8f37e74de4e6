package releases_test

import (
	"cmp"
	"testing"

	"github.com/edgecache/edgecache/internal/model/releases"
)

func TestVersionsCompareInTheOrderOfTheirReleases(t *testing.T) {
	oldestFirst := [][]string{
		{"", "nightly", "7"},
		{"0.6", "v0.6.0", "v0.6.0-dirty"},
		{"v0.6.0-9-g1a2b3c4"},
		{"v0.6.0-10-g1a2b3c4-dirty"},
		{"v0.6.1"},
		{"0.7-dev", "0.7-dev+1a2b3c4d", "0.7-dev+0a2b3c4d-dirty", "v0.7.0-rc.1"},
		{"v0.7.0"},
		{"0.10-dev"},
		{"1.0.0"},
	}
	for i, equal := range oldestFirst {
		for j, others := range oldestFirst {
			for _, a := range equal {
				if got := releases.Compare(a, others[0]); got != cmp.Compare(i, j) || releases.IsOrdered(a) != (i > 0) {
					t.Errorf("Compare(%q, %q) = %d, and IsOrdered = %v", a, others[0], got, releases.IsOrdered(a))
				}
			}
		}
	}
}
