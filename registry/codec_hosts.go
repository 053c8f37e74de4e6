package registry

import (
	"slices"
	"strings"
)

// In binary form, the host of a selector is a further selector right after it: a prefix that no name has. Release 0.9
// keeps the order when it passes an invalidation on, and itself covers the same URLs of all hosts. It would
// take a new kind of selector for the whole mirror, so that one hard invalidation of a URL erased all its copies.

// hostMark begins that prefix, and the host follows.
const hostMark = " #host="

// IsHostMark reports whether a selector only stands for the host of another one. A list that has lost its
// order must drop these, because they would narrow the wrong selector.
func (s Selector) IsHostMark() bool { return strings.HasPrefix(s.Prefix, hostMark) }

// withHostMarks returns selectors as the binary form has them.
func withHostMarks(selectors []Selector) []Selector {
	if !slices.ContainsFunc(selectors, func(s Selector) bool { return s.Host != "" }) {
		return selectors
	}
	var marked []Selector
	for _, s := range selectors {
		ofAllHosts := s
		ofAllHosts.Host = ""
		switch {
		case s.Host == "":
			marked = append(marked, s)
		case !slices.Contains(selectors, ofAllHosts): // otherwise a parent might merge the two, and the mark would narrow both
			marked = append(marked, ofAllHosts, Selector{Key: s.Key, Prefix: hostMark + s.Host})
		}
	}
	return marked
}

// withHosts is the reverse of withHostMarks. It overwrites marked.
func withHosts(marked []Selector) []Selector {
	selectors := marked[:0]
	for _, s := range marked {
		host, isMark := strings.CutPrefix(s.Prefix, hostMark)
		last := len(selectors) - 1
		if isMark && host != "" && last >= 0 && selectors[last].takesHostIn(s.Key.Registry) {
			selectors[last].Host = host
			continue
		}
		selectors = append(selectors, s)
	}
	return selectors
}

// takesHostIn reports whether a selector is a prefix in this registry or all of it, and has no host yet.
func (s Selector) takesHostIn(registry string) bool {
	return registry != "" && s == Selector{Key: Key{Registry: registry}, Prefix: s.Prefix}
}
