//go:build linux

package promises_test

import (
	"fmt"
	"slices"
	"time"
)

// A snapshot has what nodes answered for all names. A name that a node refused is missing.
type snapshot struct {
	span
	answers []answer
}

// An event teaches a node nothing about the registry.
type event string

const (
	unchangedReload event = "a reload of an unchanged file"
	restart         event = "a restart"
)

// A comparison has the answers of nodes before an event and after it, while nothing could
// tell them of the registry.
type comparison struct {
	event         event
	before, after snapshot
	judged        []string // the nodes that run the program under test
}

// ageError is by how much an age may shrink on its way over a disk or a link.
const ageError = 250 * time.Millisecond

// changes returns the violations of demand 9 in a comparison. After a long stall, a lookup may
// have timed out or a node may have been unsynced, so the comparison shows nothing.
func (h *history) changes(c comparison) (found []violation) {
	if h.stalledLong(span{c.before.from, c.after.to}) {
		return nil
	}
	add := func(a answer, format string, args ...any) {
		if slices.Contains(c.judged, a.node) {
			found = append(found, violation{steady, c.after.to, a.node, a.asked, fmt.Sprintf(format, args...)})
		}
	}
	for _, a := range c.after.answers {
		if why := c.before.improvedBy(a); why != "" {
			add(a, "after %s, %s: %s", c.event, a, why)
		}
	}
	if c.event != unchangedReload {
		return found // a crash may lose what was not yet on disk
	}
	for _, a := range c.before.answers {
		kept := func(b answer) bool { return b.node == a.node && b.asked == a.asked && b.got.version != 0 }
		if a.got.version != 0 && !slices.ContainsFunc(c.after.answers, kept) {
			add(a, "%s, but not after %s", a, c.event)
		}
	}
	return found
}

// improvedBy says why a later answer is better than those of the snapshot, or returns "".
// Nodes take answers from each other, so the best answer of any node counts.
func (s snapshot) improvedBy(a answer) string {
	earlier := slices.DeleteFunc(slices.Clone(s.answers), func(b answer) bool { return b.asked != a.asked })
	asYoung := func(b answer) bool {
		return a.age == unknownAge || b.age == unknownAge || a.from-a.age-a.rounding <= b.to-b.age+ageError
	}
	switch {
	case len(earlier) == 0:
		return "all nodes had refused it before"
	case a.claim == fresh && !slices.ContainsFunc(earlier, func(b answer) bool { return b.claim != stale }):
		return fmt.Sprint("it was stale on all nodes before, as when ", earlier[0])
	case !slices.ContainsFunc(earlier, asYoung):
		return fmt.Sprintf("it was older on all nodes, as when %s, %v before", earlier[0], (a.from - earlier[0].to).Round(time.Millisecond))
	}
	return ""
}
