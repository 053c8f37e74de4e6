package coverage_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestAChangedListFailsUntilADownloadHasFollowedIt(t *testing.T) {
	const refs, full, shallow = "a/git-upload-pack#refs", "a/git-upload-pack#full", "a/git-upload-pack#shallow"
	// A step is a name. A ! marks a read that brings new content, and a ~ a read of another client.
	for _, row := range []struct {
		build, then string
		fails       bool
	}{
		{"a/ a.tgz", "a/", false},
		{"a/ a.tgz", "a/!", true},
		{"a/ a.tgz", "a/! b/", true},
		{"a/ a.tgz", "a/! b.tgz", false},
		{"a/ a.tgz", "a/!~ b.tgz", true},
		{"a/ a.tgz", "a/!~ a/ b.tgz", false},
		{"a/manifests/1 blob", "a/manifests/1!", true},
		{"a/manifests/1 blob", "a/manifests/1! blob2", false},
		{"repodata a.conda", "repodata! other", true},
		{"repodata a.conda", "repodata! b.conda", false},
		{"file other", "file!", false},
		{refs + " " + full, refs + "!", true},
		{refs + " " + full, refs + "! " + shallow, true},
		{refs + " " + full, refs + "! " + full, false},
		{refs + " " + full, refs + "2 " + refs + "2!", false},
	} {
		steps := strings.Fields(strings.Repeat(row.build+" ", 60) + row.then)
		reads, versions := readsOf(len(steps), func(i int) string { return strings.TrimRight(steps[i], "!~") }), map[string]uint64{}
		for i, step := range steps {
			r := &reads[i]
			if strings.Contains(step, "!") {
				versions[r.Name]++
			}
			if strings.Contains(step, "~") {
				r.Address = netip.IPv6Loopback()
			}
			r.Details = &traffic.Details{Content: 1 + versions[r.Name], References: 1 + versions[r.Name]}
			if r.Name == full || r.Name == shallow {
				r.Details.Clone = uint64(len(r.Name))
			}
		}
		o := lookBack(traffic.Sample{Reads: reads})
		o.Mirror = &mirror.Options{Contents: []mirror.ContentRule{{Path: "*/", Kind: mirror.ContentIndex}, {Path: "*", Kind: mirror.ContentFile}}}
		got := o.Summarize()
		named := slices.ContainsFunc(got.Groups, func(g registry.CoverageGroup) bool { return g.Cause == "changed_list" })
		if named != row.fails || (got.Answered < got.Reads) != row.fails {
			t.Errorf("%s, then %s: %+v", row.build, row.then, got)
		}
	}
}
