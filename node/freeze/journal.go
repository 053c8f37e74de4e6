package freeze

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// A journal has the items of a book that have changed last, so that another node need not fetch the whole state for each command.
type journal struct {
	id    uint64
	first uint64 // how many changes lie before items
	items []item
}

// A cursor is a place in a journal. The zero cursor is in none.
type cursor struct {
	Journal uint64 `json:"journal"`
	Changes uint64 `json:"changes"`
}

// leastJournal is how many changes a journal keeps at least.
const leastJournal = 1024

func newJournal() journal { return journal{id: rand.Uint64() | 1} }

func (j *journal) add(i item) {
	if len(j.items) == 2*leastJournal {
		j.items = slices.Delete(j.items, 0, leastJournal)
		j.first += leastJournal
	}
	j.items = append(j.items, i)
}

// stateSince returns the part of the state that has changed since a cursor, or all of it if the journal cannot tell.
// A part does not name what has gone, because its ends or the clock say that.
func (b *book) stateSince(c cursor) state {
	s, j := newState(), &b.journal
	s.upto = cursor{j.id, j.first + uint64(len(j.items))}
	s.isPart = c.Journal == j.id && c.Changes >= j.first && c.Changes <= s.upto.Changes
	if !s.isPart {
		for id, h := range b.freezes {
			s.freezes[id] = h.Freeze
		}
		maps.Insert(s.ends, b.ends.All())
		return s
	}
	for _, i := range j.items[c.Changes-j.first:] {
		if h := b.freezes[i.freeze]; h != nil {
			s.freezes[h.ID] = h.Freeze
		} else if e, ok := b.ends.Get(i.end); ok && i.freeze == 0 {
			s.ends[i.end] = e
		}
	}
	return s
}

// stateSince returns the encoded result of [book.stateSince].
func (k *Keeper) stateSince(c cursor) []byte {
	k.mu.Lock()
	s := k.book.stateSince(c)
	k.mu.Unlock()
	return s.encode()
}
