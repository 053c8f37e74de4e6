// Package pins keeps the records whose bodies leaves may yet ask for, since another response may
// take their place in memory before that.
package pins

import (
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A Table has the pins by the ids of their bodies. It is safe for concurrent use.
type Table struct {
	term time.Duration

	mu    sync.Mutex // protects the fields below
	byID  map[string]*pin
	bytes int
}

// New returns a table whose pins end after term.
func New(term time.Duration) *Table { return &Table{term: term, byID: map[string]*pin{}} }

type pin struct {
	rec  *registry.Record
	size int
	end  *time.Timer
	due  int // how many leaves have yet to ask for the body; without any, it is only for a transfer that resumes
}

// Pin keeps a record for one more leaf, and reports whether there is room within maxBytes.
func (t *Table) Pin(id string, rec *registry.Record, maxBytes int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := &pin{rec: rec, size: rec.Size(), due: 1}
	if p := t.byID[id]; p != nil {
		next.rec, next.size, next.due = p.rec, p.size, p.due+1
		t.endLocked(id, p)
	} else if !t.shrinkLocked(maxBytes - next.size) {
		return false
	}
	t.byID[id], t.bytes = next, t.bytes+next.size
	next.end = time.AfterFunc(t.term, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.endLocked(id, next)
	})
	return true
}

// shrinkLocked ends pins that are not due, and reports whether the others have at most so many bytes.
func (t *Table) shrinkLocked(maxBytes int) bool {
	for id, p := range t.byID {
		if t.bytes <= maxBytes {
			break
		}
		if p.due == 0 {
			t.endLocked(id, p)
		}
	}
	return t.bytes <= maxBytes
}

func (t *Table) endLocked(id string, p *pin) {
	if t.byID[id] == p {
		p.end.Stop()
		delete(t.byID, id)
		t.bytes, p.rec = t.bytes-p.size, nil // a stopped timer may keep its function for a while
	}
}

// Collect returns the record whose body a leaf asks for, or nil.
func (t *Table) Collect(id string) *registry.Record {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.byID[id]
	if p == nil {
		return nil
	}
	p.due = max(p.due-1, 0)
	return p.rec
}
