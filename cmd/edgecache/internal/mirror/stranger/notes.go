package stranger

import (
	"cmp"
	"time"
)

// A note is what is known of one URL. To lose it costs at most a further visit.
type note struct {
	visitor, version         uint64 // the last ones
	restsUntil, doubtedUntil time.Time
	lack                     string
	failures                 uint8
	sizes                    sizes
	changed                  bool // a view had a new size, and no visit has followed
	several, queued          bool
	public                   bool // a visitor without cookies has got it
}

// mostNotes bounds each of the two generations of notes, which then take about 3 MiB together.
const mostNotes = 8 << 10

// notes have the URLs that were viewed lately.
type notes struct{ young, old map[uint64]*note }

func (ns *notes) peek(url uint64) note {
	if n := cmp.Or(ns.young[url], ns.old[url]); n != nil {
		return *n
	}
	return note{}
}

// of returns the note to change, and makes one if need be.
func (ns *notes) of(url uint64) *note {
	if n := ns.young[url]; n != nil {
		return n
	}
	n := ns.peek(url)
	if ns.young == nil || len(ns.young) == mostNotes {
		ns.young, ns.old = map[uint64]*note{}, ns.young
	}
	ns.young[url] = &n
	return &n
}
