package core

import (
	"cmp"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/edgecache/edgecache/registry"
)

// shrink keeps the ledger within its limits. Lines do not expire, because no node knows for how
// long a leaf may still serve an entry. They become wider instead, so that a leaf loses more than
// it must, but first only among the names of the busiest registry, and only after a long absence.
func (l *ledger) shrink(bytes, pages int) {
	if over := len(l.pages) - pages; over > 0 {
		for _, p := range l.oldestFirst()[:over] {
			l.drop(p)
		}
	}
	for l.bytes > bytes {
		if !slices.ContainsFunc(l.heaviestFirst(), l.widen) {
			l.drop(l.oldestFirst()[0])
		}
	}
}

// A spot is a line of a page.
type spot struct {
	page *page
	registry.Selector
	written
}

// start returns what all names that the line covers begin with.
func (s spot) start() string { return cmp.Or(s.Key.Name, s.Prefix) }

// heaviestFirst returns the lines of each registry.
func (l *ledger) heaviestFirst() (list [][]spot) {
	lines, bytes := map[string][]spot{}, map[string]int{}
	for _, p := range l.pages {
		for s, w := range p.lines {
			lines[s.Key.Registry] = append(lines[s.Key.Registry], spot{p, s, w})
			bytes[s.Key.Registry] += lineBytes(s)
		}
	}
	heavier := func(a, b string) int { return cmp.Or(cmp.Compare(bytes[b], bytes[a]), cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(lines), heavier) {
		list = append(list, lines[name])
	}
	return list
}

// widen replaces similar lines in the older half of a registry's by their common prefixes. These
// are as long as they can be if half of those lines are to go. It reports whether any has gone.
func (l *ledger) widen(lines []spot) bool {
	slices.SortFunc(lines, func(a, b spot) int { return cmp.Compare(a.changed, b.changed) })
	lines = lines[:len(lines)/2+1]
	slices.SortFunc(lines, func(a, b spot) int {
		return cmp.Or(a.page.id.Compare(b.page.id), cmp.Compare(a.start(), b.start()), cmp.Compare(a.changed, b.changed))
	})
	var lengths []int
	for i := 1; i < len(lines); i++ {
		if lines[i-1].page == lines[i].page {
			lengths = append(lengths, len(commonPrefix(lines[i-1].start(), lines[i].start())))
		}
	}
	if len(lengths) == 0 {
		return false
	}
	slices.Sort(lengths)
	least := lengths[len(lengths)/2]
	for len(lines) > 0 {
		n, prefix := 1, lines[0].start()
		for ; n < len(lines) && lines[n].page == lines[0].page; n++ {
			common := commonPrefix(prefix, lines[n].start())
			if len(common) < least {
				break
			}
			prefix = common
		}
		if n > 1 {
			l.unite(lines[:n], prefix)
		}
		lines = lines[n:]
	}
	return true
}

func (l *ledger) unite(lines []spot, prefix string) {
	p, name := lines[0].page, lines[0].Key.Registry
	var last written
	for _, s := range lines {
		last = written{max(last.seq, s.seq), max(last.changed, s.changed)}
		l.erase(p, s.Selector)
	}
	l.write(p, registry.Selector{Key: registry.Key{Registry: name}, Prefix: prefix, All: name == "" && prefix == ""}, last)
}

// commonPrefix does not end within a character, which a registry that ignores case would not match.
func commonPrefix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	for n > 0 && n < len(a) && !utf8.RuneStart(a[n]) {
		n--
	}
	return a[:n]
}
