// Package loans keeps the records whose bodies leaves may yet ask for, since another response may
// take their place in memory before that.
package loans

import (
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A Table has the loans by the ids of their bodies. It is safe for concurrent use.
type Table struct {
	term time.Duration

	mu    sync.Mutex // protects the fields below
	byID  map[string]*loan
	bytes int
}

// New returns a table whose loans end after term.
func New(term time.Duration) *Table { return &Table{term: term, byID: map[string]*loan{}} }

type loan struct {
	rec  *registry.Record
	size int
	end  *time.Timer
	due  int // how many leaves have yet to ask for the body; without any, it is only for a transfer that resumes
}

// Lend keeps a record for one more leaf, and reports whether there is room within maxBytes.
func (t *Table) Lend(id string, rec *registry.Record, maxBytes int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := &loan{rec: rec, size: rec.Size(), due: 1}
	if l := t.byID[id]; l != nil {
		next.rec, next.size, next.due = l.rec, l.size, l.due+1
		t.endLocked(id, l)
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

// shrinkLocked ends loans that are not due, and reports whether the others have at most so many bytes.
func (t *Table) shrinkLocked(maxBytes int) bool {
	for id, l := range t.byID {
		if t.bytes <= maxBytes {
			break
		}
		if l.due == 0 {
			t.endLocked(id, l)
		}
	}
	return t.bytes <= maxBytes
}

func (t *Table) endLocked(id string, l *loan) {
	if t.byID[id] == l {
		l.end.Stop()
		delete(t.byID, id)
		t.bytes, l.rec = t.bytes-l.size, nil // a stopped timer may keep its function for a while
	}
}

// Collect returns the record whose body a leaf asks for, or nil.
func (t *Table) Collect(id string) *registry.Record {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.byID[id]
	if l == nil {
		return nil
	}
	l.due = max(l.due-1, 0)
	return l.rec
}
