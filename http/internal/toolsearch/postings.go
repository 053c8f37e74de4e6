package toolsearch

import (
	"math"
	"slices"
	"sync"
	"unsafe"
)

// counts has a number for each field. Numbers stop at 255.
type counts [fields]uint8

func (c *counts) raise(field int) {
	if c[field] < math.MaxUint8 {
		c[field]++
	}
}

// A posting says how often an entry has a term.
type posting struct {
	entry uint32
	times counts
}

// A shape has what the ranking needs of an entry.
type shape struct {
	part   uint32
	length counts // in words
}

// postings are an inverted index. They only grow, so a [Selection] stays right while
// others add to them. To remove parts, [postings.only] makes new ones.
type postings struct {
	mu     sync.RWMutex // protects the fields below; only holders of Corpus.mu change them
	byTerm map[term][]posting
	shapes []shape // by entry
	parts  uint32
	bytes  int
}

// termBytes is the memory of a term in a map that is half full.
const termBytes = 2 * int(unsafe.Sizeof(term(0))+unsafe.Sizeof([]posting{}))

func newPostings() *postings { return &postings{byTerm: map[term][]posting{}} }

// add indexes the entries of a part, and gives the part its numbers. It gives up once
// they have taken more than room bytes. It returns how many entries it has added.
func (ps *postings) add(p *part, drafts []Draft, a analyzer, room int) int {
	end := ps.bytes + room
	p.number, p.first = ps.parts, uint32(len(ps.shapes))
	ps.parts++
	times := map[term]counts{}
	for i := range drafts {
		if ps.bytes > end {
			return i
		}
		clear(times)
		length := drafts[i].count(times, a)
		for field, words := range length {
			if words > 0 {
				p.words[field] += int(words)
				p.filled[field]++
			}
		}
		ps.addEntry(shape{p.number, length}, times)
	}
	return len(drafts)
}

// count fills in how often the draft has each term, and returns its length.
func (d *Draft) count(times map[term]counts, a analyzer) (length counts) {
	for field, text := range d.texts {
		for s := range a.terms(cut(text, mostText)) {
			if !s.role.countsIn(field) {
				continue
			}
			c := times[s.term]
			c.raise(field)
			times[s.term] = c
			if s.role == roleWord {
				length.raise(field)
			}
		}
	}
	for _, name := range []string{d.Name, d.Title} {
		if name != "" {
			times[nameTerm(name)] = counts{}
		}
	}
	return length
}

// countsIn keeps the weak terms out of the long fields, where they would match anything.
func (r role) countsIn(field int) bool {
	switch r {
	case roleStopWord:
		return field == fieldName
	case rolePrefix:
		return field == fieldName || field == fieldOwner
	}
	return true
}

func (ps *postings) addEntry(s shape, times map[term]counts) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for t, c := range times {
		old := ps.byTerm[t]
		ps.put(t, old, append(old, posting{uint32(len(ps.shapes)), c}))
	}
	ps.bytes -= cap(ps.shapes) * int(unsafe.Sizeof(s))
	ps.shapes = append(ps.shapes, s)
	ps.bytes += cap(ps.shapes) * int(unsafe.Sizeof(s))
}

func (ps *postings) put(t term, old, list []posting) {
	if old == nil {
		ps.bytes += termBytes
	}
	ps.bytes += (cap(list) - cap(old)) * int(unsafe.Sizeof(posting{}))
	ps.byTerm[t] = list
}

// only returns new postings with some of the parts, and gives these their numbers there.
func (ps *postings) only(parts []*part) *postings {
	next := newPostings()
	moved := make([]uint32, len(ps.shapes)) // the new number of each entry plus 1
	slices.SortFunc(parts, func(a, b *part) int { return int(a.number) - int(b.number) })
	for _, p := range parts {
		first := uint32(len(next.shapes))
		for i := range uint32(len(p.entries)) {
			next.shapes = append(next.shapes, shape{next.parts, ps.shapes[p.first+i].length})
			moved[p.first+i] = first + i + 1
		}
		p.number, p.first = next.parts, first
		next.parts++
	}
	next.bytes = cap(next.shapes) * int(unsafe.Sizeof(shape{}))
	var kept []posting
	for t, list := range ps.byTerm {
		kept = kept[:0]
		for _, p := range list {
			if to := moved[p.entry]; to > 0 {
				kept = append(kept, posting{to - 1, p.times})
			}
		}
		if len(kept) > 0 {
			next.put(t, nil, slices.Clone(kept))
		}
	}
	return next
}
