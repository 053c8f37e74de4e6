package report

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/edgecache/edgecache/cache/coverage"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

// maxGroups bounds the groups of a source in text. JSON has all.
const maxGroups = 5

func PrintCoverage(w io.Writer, list []registry.Coverage, leaf bool) {
	say := func(format string, args ...any) { term.WriteWrapped(w, term.Clean(fmt.Sprintf(format, args...))) }
	sayRemedy := func(remedy string) {
		if remedy != "" {
			say("    → %s", remedy)
		}
	}
	switch {
	case len(list) == 0:
	case leaf:
		fmt.Fprintln(w, "\noutage coverage, from this leaf's own entries:")
	default:
		fmt.Fprintln(w, "\noutage coverage:")
	}
	for _, c := range list {
		say("%s: %s", c.Registry, c.Summary)
		for i, g := range c.Groups {
			if i >= maxGroups && g.Cause != string(coverage.PastMirror) { // one read of a list may stand for many downloads
				continue
			}
			say("  %s", DescribeGroup(&c, &g))
			sayRemedy(g.Remedy)
		}
		for _, g := range c.Uncounted {
			say("  %s", DescribeUncounted(&c, &g))
			sayRemedy(g.Remedy)
		}
		if c.Absent > 0 && c.Reads > 0 {
			say("  not counted: %s of names that do not exist", term.Plural(int(c.Absent), "read"))
		}
		if c.Names != nil {
			say("  %s", DescribeHeld(c.Names))
			sayRemedy(c.Names.Remedy)
		}
	}
}

func DescribeGroup(c *registry.Coverage, g *registry.CoverageGroup) string {
	reads := cmp.Or(c.Reads, c.TooFew)
	var shares []string
	if g.Unanswered > 0 {
		shares = append(shares, PercentText(g.Unanswered, reads)+" would fail")
	}
	if g.Misses > 0 {
		shares = append(shares, PercentText(g.Misses, reads)+" missed the cache")
	}
	return strings.Join(shares, ", ") + ": " + withExample(g)
}

func DescribeUncounted(c *registry.Coverage, g *registry.CoverageGroup) string {
	return "not counted, but " + PercentText(g.Unanswered, c.Requests) + " of the last hour's requests would fail: " + withExample(g)
}

func withExample(g *registry.CoverageGroup) string {
	if g.Example == "" {
		return g.Text
	}
	return g.Text + " (" + g.Example + ")"
}

func DescribeHeld(n *registry.HeldNames) string {
	about := ""
	if n.Estimated {
		about = "about "
	}
	return fmt.Sprintf("holds %s%d of %s", about, n.Held, term.Plural(n.Listed, "name"))
}
