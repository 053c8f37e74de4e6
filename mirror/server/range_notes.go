package server

import (
	"sync"
	"time"
)

// A rangeNote is what the ranges of one URL have shown. It only spares the origin work, so it may be lost at any time.
type rangeNote struct {
	key uint64 // see [conn.rangeKey]

	passed int64 // the bytes of the ranges that have passed since the last prefetch
	copied int64 // the length of the stale copy that the last of them has left unused; 0: there was none

	body   string // the id of the last body that has come too late for its range
	futile int    // how many fetches in a row were of no use to their range

	ignoredUntil time.Duration // on the cache's clock; until then, the origin is taken to answer a range with the whole body
}

// isFutile reports whether the origin should get the next range at once. One fetch in vain only shows that a file has changed.
// With two, the origin probably ignores conditions, or refuses to send the whole body.
func (n rangeNote) isFutile() bool { return n.futile >= 2 }

// rangeNotes have the notes of a bounded number of URLs. A new one may displace another.
type rangeNotes struct {
	mu    sync.Mutex // protects slots
	slots [512]rangeNote
}

func (n *rangeNotes) get(key uint64) rangeNote {
	n.mu.Lock()
	defer n.mu.Unlock()
	if note := n.slots[key%uint64(len(n.slots))]; note.key == key {
		return note
	}
	return rangeNote{}
}

func (n *rangeNotes) update(key uint64, change func(*rangeNote)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	note := &n.slots[key%uint64(len(n.slots))]
	if note.key != key {
		*note = rangeNote{key: key}
	}
	change(note)
}

// rangeKey tells clients with gzip from the others, because nginx cuts ranges only for those without.
func (c *conn) rangeKey() uint64 {
	key := c.server.digest(c.request.target)
	if c.request.fields.AcceptsGzip() {
		key++
	}
	return key
}
