package link

import (
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/fleet/roster"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// A bookmark says how far a member has copied the book of another one's process.
type bookmark struct {
	Book  string `json:"book"`
	After uint64 `json:"after"`
}

// A bookCopy is the roster of another member.
type bookCopy struct {
	roster.Book
	mark  bookmark
	heard time.Time
}

// bookCopies let a member miss the leaves of another one that has gone.
type bookCopies struct {
	mu      sync.Mutex // protects the fields below, and those of each copy
	of      map[uint64]*bookCopy
	changes uint64
}

// copyBooks fetches what has changed in the books of the other members, and adopts those of members that have gone.
func (p *Parent) copyBooks() {
	var asked sync.WaitGroup
	present := map[uint64]bool{}
	for _, m := range p.setup.Members.Peers() {
		if present[m.ID] = m.Connected; present[m.ID] {
			asked.Go(func() { p.copyBook(m.ID) })
		}
	}
	asked.Wait()
	p.copies.mu.Lock()
	defer p.copies.mu.Unlock()
	for member, c := range p.copies.of {
		if !present[member] {
			p.book.Adopt(c.Saved(c.heard))
			delete(p.copies.of, member)
		}
	}
}

func (p *Parent) copyBook(member uint64) {
	var mark bookmark
	p.copies.mu.Lock()
	if c := p.copies.of[member]; c != nil {
		mark = c.mark
	}
	p.copies.mu.Unlock()
	a, ok := p.askRoster(p.ctx, member, rosterCall{Copy: &mark})
	if !ok {
		return
	}
	p.copies.mu.Lock()
	defer p.copies.mu.Unlock()
	c := p.copies.of[member]
	if c != nil && c.mark.Book != a.Book { // it was restarted, perhaps without its disk
		p.book.Adopt(c.Saved(c.heard))
		c = nil
	}
	if c == nil {
		c = &bookCopy{}
		p.copies.of[member] = c
	}
	c.mark, c.heard = bookmark{a.Book, a.Next}, time.Now()
	for _, e := range a.Entries {
		c.Note(nil, e)
	}
	if len(a.Entries) > 0 {
		c.Trim()
		p.copies.changes++
	}
}

func (all *bookCopies) version() uint64 {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.changes
}

func (all *bookCopies) saved() (entries []roster.Entry) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, c := range all.of {
		entries = append(entries, c.Saved(c.heard)...)
	}
	return entries
}

// lost returns the entries of the leaves that other members have lost.
func (all *bookCopies) lost() []roster.Entry {
	return slices.DeleteFunc(all.saved(), func(e roster.Entry) bool { return e.State != roster.Lost })
}

// rowsOf returns the lost leaves of members that hang.
func (all *bookCopies) rowsOf(members []ownership.Peer) (rows []registry.LostLeaf) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, m := range members {
		if c := all.of[m.ID]; c != nil {
			rows = append(rows, c.Lost()...)
		}
	}
	return rows
}
