package core

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// A Ledger says what hard records have covered, long after the records are gone. The page
// that changed longest ago is first.
//
// A page is true by itself, whatever the marks of its node say. So a node may take pages from
// its disk, its parent or another member, and may lose any of them.
type Ledger []Page

// A Page is about one epoch. For each selector of a hard record in Known, it has a line that
// covers as much or more, with that sequence or a later one.
type Page struct {
	registry.EpochID
	Known protocol.Ranges
	Lines []Line // by sequence
	// Missed is the first sequence that the leaf of a [Welcome] lacks; 0: none.
	Missed uint64
}

// A Line is a selector, and the last record that it stands for.
type Line struct {
	registry.Selector
	Seq uint64
}

// Missed returns what the leaf of a [Welcome] must invalidate with hard.
func (l Ledger) Missed() (list []registry.Selector) {
	seen := map[registry.Selector]bool{}
	for _, p := range l {
		for _, line := range p.Lines {
			if missed := p.Missed != 0 && line.Seq >= p.Missed; missed && !seen[line.Selector] {
				seen[line.Selector], list = true, append(list, line.Selector)
			}
		}
	}
	return list
}

// Mapped returns a copy with other selectors, and without those that show refuses.
func (l Ledger) Mapped(show func(registry.Selector) (registry.Selector, bool)) Ledger {
	l = slices.Clone(l)
	for i := range l {
		var lines []Line
		seen := map[registry.Selector]bool{}
		for _, line := range slices.Backward(l[i].Lines) {
			if s, ok := show(line.Selector); ok && !seen[s] {
				seen[s], lines = true, append(lines, Line{s, line.Seq})
			}
		}
		slices.Reverse(lines)
		l[i].Lines = lines
	}
	return l
}

// A ledger is the [Ledger] of a [Log].
type ledger struct {
	pages   map[registry.EpochID]*page
	bytes   int    // of the lines
	changes uint64 // rises with each change, and orders pages and lines by age
}

type page struct {
	id      registry.EpochID
	known   protocol.Ranges
	lines   map[registry.Selector]written
	changed uint64
}

type written struct{ seq, changed uint64 }

// textOf returns the one text that a selector has besides its registry.
func textOf(s registry.Selector) string { return cmp.Or(s.Key.Name, s.Tag, s.Prefix) }

// lineBytes is about what a line takes on the wire and on disk.
func lineBytes(s registry.Selector) int { return len(s.Key.Registry) + len(textOf(s)) + 8 }

func (l *ledger) known(id registry.EpochID) protocol.Ranges {
	if p := l.pages[id]; p != nil {
		return p.known
	}
	return nil
}

// learn adds what a page says of records that the ledger does not know.
func (l *ledger) learn(from Page) {
	news := from.Known.Minus(l.known(from.EpochID))
	if len(news) == 0 {
		return
	}
	p := l.pages[from.EpochID]
	if p == nil {
		p = &page{id: from.EpochID, lines: map[registry.Selector]written{}}
		l.pages[p.id] = p
	}
	l.changes++
	p.changed = l.changes
	p.known.Unite(news)
	for _, line := range from.Lines {
		if line.Seq >= news[0].From {
			l.changes++
			l.write(p, line.Selector, written{line.Seq, l.changes})
		}
	}
}

func (l *ledger) write(p *page, s registry.Selector, w written) {
	was, ok := p.lines[s]
	if !ok {
		l.bytes += lineBytes(s)
	}
	// The texts may be cut out of a long record.
	s.Key.Registry, s.Key.Name = strings.Clone(s.Key.Registry), strings.Clone(s.Key.Name)
	s.Tag, s.Prefix = strings.Clone(s.Tag), strings.Clone(s.Prefix)
	p.lines[s] = written{max(was.seq, w.seq), max(was.changed, w.changed)}
}

func (l *ledger) erase(p *page, s registry.Selector) {
	delete(p.lines, s)
	l.bytes -= lineBytes(s)
}

func (l *ledger) drop(p *page) {
	for s := range p.lines {
		l.erase(p, s)
	}
	delete(l.pages, p.id)
	l.changes++
}

func (l *ledger) forget(id registry.EpochID, records protocol.Ranges) {
	if p := l.pages[id]; p != nil {
		if p.known = p.known.Minus(records); len(p.known) == 0 {
			l.drop(p)
		}
	}
}

func (l *ledger) oldestFirst() []*page {
	return slices.SortedFunc(maps.Values(l.pages), func(a, b *page) int { return cmp.Compare(a.changed, b.changed) })
}

// from returns what the page says of the records from a sequence on.
func (p *page) from(seq uint64) Page {
	out := Page{EpochID: p.id, Known: above(p.known, seq-1)}
	for s, w := range p.lines {
		if w.seq >= seq {
			out.Lines = append(out.Lines, Line{s, w.seq})
		}
	}
	slices.SortFunc(out.Lines, func(a, b Line) int {
		return cmp.Or(cmp.Compare(a.Seq, b.Seq), cmp.Compare(p.lines[a.Selector].changed, p.lines[b.Selector].changed))
	})
	return out
}

// forLeaf returns the pages about records that a leaf has missed, or with whole all pages.
func (l *ledger) forLeaf(missed set, whole bool) (list Ledger) {
	for _, p := range l.oldestFirst() {
		var first uint64
		if records := missed[p.id]; len(records) > 0 {
			first = records[0].From
		}
		var out Page
		switch {
		case whole:
			out = p.from(1)
		case first != 0:
			out = p.from(first)
		}
		if out.Missed = first; len(out.Known) > 0 {
			list = append(list, out)
		}
	}
	return list
}

func above(r protocol.Ranges, seq uint64) protocol.Ranges {
	if seq == 0 {
		return r.Clone()
	}
	return r.Minus(protocol.Ranges{{From: 1, To: seq}})
}

// PageOf returns the page that knows one record.
func PageOf(r protocol.Record) Page {
	p := Page{EpochID: r.ID.EpochID, Known: protocol.Ranges{{From: r.ID.Seq, To: r.ID.Seq}}}
	if registry.ModeOf(r.Raw) != registry.ModeHard {
		return p
	}
	selectors := []registry.Selector{{All: true}}
	if inv, err := registry.ParseInvalidation(r.Raw); err == nil {
		selectors = inv.Selectors
	}
	for _, s := range selectors {
		s.Host = "" // the binary form has one sequence for each selector, and none for the mark of a host
		p.Lines = append(p.Lines, Line{s, r.ID.Seq})
	}
	return p
}

// Learn adds pages to the log's ledger. They must be of the log's scope.
func (l *Log) Learn(pages ...Page) {
	if l.limits.Ledger == 0 {
		return
	}
	for _, p := range pages {
		l.ledger.learn(p)
	}
	l.ledger.shrink(l.limits.Ledger, 4*l.limits.Epochs)
}

// Ledger returns a copy of the ledger.
func (l *Log) Ledger() Ledger { return l.ledger.forLeaf(nil, true) }

// LedgerChanges returns a number that rises whenever the ledger changes.
func (l *Log) LedgerChanges() uint64 { return l.ledger.changes }

// Unexplained reports whether the marks may have a hard record that the ledger does not know.
func (l *Log) Unexplained() bool {
	for _, e := range l.epochs {
		if l.modeOfUnknown(e.Mark) == registry.ModeHard {
			return true
		}
	}
	return l.foldedMode(Marks{}, set{}) == registry.ModeHard
}
