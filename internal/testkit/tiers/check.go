package main

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
)

// check prints the slowest tests of the events below the folders, and the tests of the
// repository that ran in none. optional is the text of optional.txt.
func check(out io.Writer, repository fs.FS, optional string, folders []string) error {
	tests, err := listTests(repository)
	if err != nil {
		return err
	}
	required, err := withoutOptional(tests, optional)
	if err != nil {
		return err
	}
	r := &results{ran: map[test]timing{}, said: map[test]string{}, skipped: map[test]string{}}
	if err := readFolders(folders, r.take); err != nil {
		return err
	}
	r.printSlowest(out)
	missing := r.missing(required)
	for _, line := range missing {
		fmt.Fprintln(out, "in no tier:", line)
	}
	if len(missing) > 0 {
		return fmt.Errorf("%d tests ran in no tier: see \"Tiers\" in docs/develop/TESTING.md", len(missing))
	}
	fmt.Fprintf(out, "tiers: all %d tests ran, apart from %d optional ones\n", len(required), len(tests)-len(required))
	return nil
}

// withoutOptional removes the tests that the text lists. Each must exist and have a reason.
func withoutOptional(tests []test, text string) ([]test, error) {
	required := slices.Clone(tests)
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		if len(words) < 3 {
			return nil, fmt.Errorf("optional.txt: %q: a folder, a test and a reason expected", words)
		}
		before := len(required)
		required = slices.DeleteFunc(required, func(t test) bool { return t.Test == words[1] && strings.HasSuffix(t.Package, "/"+words[0]) })
		if len(required) == before {
			return nil, fmt.Errorf("optional.txt: %s has no %s", words[0], words[1])
		}
	}
	return required, nil
}

// results has what became of each test and subtest in all tiers together.
type results struct {
	ran     map[test]timing // the longest run, whether it passed or failed
	said    map[test]string // the last message, which for a skip is the reason
	skipped map[test]string // the reason; one that leaves the test to another tier only if there is no other
}

type timing struct {
	seconds float64
	tier    string
}

func (r *results) take(e event, tier string) {
	if e.Test == "" {
		return
	}
	switch e.Action {
	case "output":
		if line := strings.TrimSpace(e.Output); !e.isFraming() && !strings.HasPrefix(line, "--- ") {
			r.said[e.test] = line
		}
	case "pass", "fail":
		if e.Elapsed >= r.ran[e.test].seconds {
			r.ran[e.test] = timing{e.Elapsed, tier}
		}
	case "skip":
		if before, ok := r.skipped[e.test]; !ok || isLeftToAnother(before) {
			r.skipped[e.test] = r.said[e.test]
		}
	}
}

func isLeftToAnother(reason string) bool { return strings.Contains(reason, testkit.LeftTo) }

// missing returns a line for each required test that never ran, and for each of their
// subtests that all tiers left to another. Other skips of subtests are the test's own
// business: a conformance suite skips what a registry cannot do.
func (r *results) missing(required []test) (lines []string) {
	wanted := slices.Clone(required)
	for t, reason := range r.skipped {
		if t != t.top() && isLeftToAnother(reason) && slices.Contains(required, t.top()) {
			wanted = append(wanted, t)
		}
	}
	for _, t := range wanted {
		if _, ok := r.ran[t]; !ok {
			lines = append(lines, fmt.Sprintf("%s: %s", t, cmp.Or(r.skipped[t], "never started")))
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

func (r *results) printSlowest(out io.Writer) {
	tests := slices.DeleteFunc(slices.Collect(maps.Keys(r.ran)), func(t test) bool { return t != t.top() })
	slices.SortFunc(tests, func(a, b test) int {
		return cmp.Or(cmp.Compare(r.ran[b].seconds, r.ran[a].seconds), cmp.Compare(a.String(), b.String()))
	})
	fmt.Fprintln(out, "the slowest tests:")
	for _, t := range tests[:min(len(tests), 10)] {
		fmt.Fprintf(out, "%6.1f s  %-12s %s\n", r.ran[t].seconds, r.ran[t].tier, t)
	}
}
