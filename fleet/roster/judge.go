package roster

import (
	"cmp"
	"net"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/registry"
)

const (
	// Grace lets a leaf on a slow link reach another parent, or be restarted.
	Grace = 20 * time.Second
	// moving lets the news of a leaf's next parent arrive before the leaf is shown as missing.
	moving = time.Second
	// MostFacts fit into one call between members.
	MostFacts = 1000
)

// A Question names the leaves of which a member wants to hear.
type Question struct {
	IDs   []string `json:"ids,omitempty"`
	Names []string `json:"names,omitempty"`
	Hosts []string `json:"hosts,omitempty"`
}

// About returns the question for some entries.
func About(entries []Entry) (q Question) {
	for _, e := range entries {
		q.IDs, q.Names = append(q.IDs, e.ID), append(q.Names, e.Name)
	}
	return q
}

func setOf(list []string) map[string]bool {
	set := make(map[string]bool, len(list))
	for _, text := range list {
		set[text] = text != ""
	}
	return set
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address) // a wrong address has no host
	return host
}

// Facts answers a question. Of many clones, it leaves out those that have changed longest ago.
func (b *Book) Facts(q Question) (facts []Entry) {
	ids, names, hosts := setOf(q.IDs), setOf(q.Names), setOf(q.Hosts)
	isExact := func(l *line) bool { return ids[l.ID] || ids[l.Former] }
	b.mu.Lock()
	defer b.mu.Unlock()
	alike := b.selectLocked(func(l *line) bool { return !isExact(l) && (names[l.Name] || hosts[hostOf(l.Address)]) })
	slices.SortFunc(alike, func(x, y *line) int { return cmp.Compare(y.change, x.change) })
	all := slices.DeleteFunc(append(b.selectLocked(isExact), alike...), func(l *line) bool { return l.State == Ceded })
	for _, l := range all[:min(len(all), MostFacts)] {
		facts = append(facts, l.Entry)
	}
	return facts
}

// Absent returns the leaves that have gone or are lost.
func (b *Book) Absent() (entries []Entry) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range b.selectLocked(func(l *line) bool { return l.absent() }) {
		entries = append(entries, l.Entry)
	}
	return entries
}

// Evidence is what a member has heard of the leaves that it misses.
type Evidence struct {
	// Of two members that miss the same leaf, the senior one keeps it. Own has the facts of this book.
	Own, Seniors, Juniors []Entry
}

// Settle stops missing those of the asked leaves that the evidence accounts for. It returns the
// lost ones among them that are back.
func (b *Book) Settle(asked []Entry, ev Evidence) (back []Entry) {
	facts := slices.Concat(ev.Own, ev.Seniors, ev.Juniors)
	byID, bySuccessor := map[string][]Entry{}, map[string][]Entry{}
	for _, f := range facts {
		byID[f.ID], bySuccessor[f.Successor] = append(byID[f.ID], f), append(bySuccessor[f.Successor], f)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range asked {
		l := b.lines[e.ID]
		if l == nil || !l.absent() || l.Turn != e.Turn { // it has changed while the others were asked
			continue
		}
		shown := isShown(l)
		successor := slices.IndexFunc(facts, func(f Entry) bool {
			if f.Former != l.ID && f.Name != l.Name || !l.precedes(&f) {
				return false
			}
			return f.Former == l.ID || !slices.ContainsFunc(slices.Concat(byID[f.Former], bySuccessor[f.ID]), l.ranBeside)
		})
		switch {
		case successor >= 0:
			l.Successor = facts[successor].ID
			bySuccessor[l.Successor] = append(bySuccessor[l.Successor], l.Entry)
			b.setLocked(l, Ended)
		case l.yields(ev.Seniors, true), l.yields(ev.Juniors, false):
			b.setLocked(l, Ceded)
			shown = shown && slices.ContainsFunc(byID[l.ID], func(f Entry) bool { return f.State == Connected })
		default:
			continue
		}
		if shown {
			back = append(back, e)
		}
	}
	return back
}

// precedes reports whether another process may have taken the place of this one.
func (l *line) precedes(f *Entry) bool {
	return f.ID != l.ID && f.Started.After(l.Seen)
}

// yields reports whether another member knows better what has become of this process.
func (l *line) yields(facts []Entry, isSenior bool) bool {
	return slices.ContainsFunc(facts, func(f Entry) bool {
		prevails := f.supersedes(&l.Entry) || isSenior && !l.supersedes(&f)
		return f.ID == l.ID && prevails
	})
}

// ranBeside reports whether another process ran at the same time as this one, and so was a clone.
func (l *line) ranBeside(other Entry) bool {
	return other.State == Connected || !other.Seen.Before(l.Started) && !l.Seen.Before(other.Started)
}

// Judge calls the leaves lost whose grace had ended when the other members were asked. It
// returns those that get a row.
func (b *Book) Judge(asked time.Time) []registry.LostLeaf {
	b.mu.Lock()
	defer b.mu.Unlock()
	absent := b.selectLocked(func(l *line) bool { return l.absent() })
	for _, l := range absent {
		if above := b.lines[l.Behind]; l.Behind != "" && (above == nil || !above.absent()) {
			l.Behind = "" // its parent is back, so it gets a grace of its own
			b.setLocked(l, Gone)
		}
	}
	behind := b.behindLocked()
	var lost []*line
	for _, l := range absent {
		switch {
		case l.Ending == Stopped && behind[l.ID] == 0:
			b.setLocked(l, Ended)
		case l.State == Gone && asked.Sub(l.missed) >= Grace:
			b.setLocked(l, Lost)
			lost = append(lost, l)
		case !asked.Before(l.missed) && asked.Sub(l.Seen) >= moving:
			l.awaited = true
		}
	}
	return rowsOf(slices.DeleteFunc(lost, func(l *line) bool { return !isShown(l) }), behind)
}

// isShown reports whether a leaf has a row. The leaves of a lost site are counted in the site's row.
func isShown(l *line) bool { return l.State == Lost && l.Behind == "" }

// topLocked returns the uppermost leaf with which one has gone.
func (b *Book) topLocked(l *line) *line {
	for range 8 { // more than leaves may be in a row; a leaf may claim a ring
		above := b.lines[l.Behind]
		if above == nil || !above.absent() {
			break
		}
		l = above
	}
	return l
}

// behindLocked counts the absent leaves behind each absent one.
func (b *Book) behindLocked() map[string]int {
	behind := map[string]int{}
	for _, l := range b.lines {
		if top := b.topLocked(l); l.absent() && top != l {
			behind[top.ID]++
		}
	}
	return behind
}

func rowsOf(lines []*line, behind map[string]int) (rows []registry.LostLeaf) {
	for _, l := range lines {
		rows = append(rows, registry.LostLeaf{
			ID: l.ID, Name: l.Name, Parent: l.Parent, Address: l.Address, Token: l.Token, Version: releases.Number(l.Version),
			LastSeen: l.Seen, Behind: behind[l.ID], Reason: l.Ending.reason(),
		})
	}
	return rows
}

// Lost returns a row for each lost leaf or site.
func (b *Book) Lost() []registry.LostLeaf {
	b.mu.Lock()
	defer b.mu.Unlock()
	return rowsOf(b.selectLocked(isShown), b.behindLocked())
}

// Awaited returns a row for each leaf or site that has gone, and is not lost yet. One that has
// just gone may be with another member.
func (b *Book) Awaited() []registry.LostLeaf {
	b.mu.Lock()
	defer b.mu.Unlock()
	awaited := b.selectLocked(func(l *line) bool { return l.State == Gone && l.awaited && l.Behind == "" })
	return rowsOf(awaited[:min(len(awaited), MostLost)], b.behindLocked())
}

// Dismiss stops missing the leaves with a name or an ID, and those behind them. It reports whether there were any.
func (b *Book) Dismiss(leaf string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	named := b.selectLocked(func(l *line) bool { return l.absent() && (l.Name == leaf || l.ID == leaf) })
	for _, l := range named {
		b.dismissLocked(l)
	}
	return len(named) > 0
}

func (b *Book) dismissLocked(top *line) {
	for _, l := range append(b.selectLocked(func(l *line) bool { return l.absent() && b.topLocked(l) == top }), top) {
		b.setLocked(l, Ended)
	}
}
