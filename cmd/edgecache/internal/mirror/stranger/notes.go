package stranger

import (
	"cmp"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
)

// A note is what is known of one URL. To lose it costs at most a further visit.
type note struct {
	visitors                 visitors // at this node
	restsUntil, doubtedUntil time.Time
	unsafeUntil              time.Time // the last view has not qualified, and an equal one need not try before this
	referer                  uint64    // a digest of that of the last view that was queued
	check                    *check
	lack                     string
	failures                 uint8
	changes                  changes
	size                     int // of the last view that was queued
	queued                   bool
	public                   bool // a visitor without cookies has got it
}

// ignores reports whether a view tells nothing new of its URL, or comes while that rests.
func (n *note) ignores(v *View, referer uint64) bool {
	mayQualify := v.needs != oneView && (n.visitors.isNew(v.Visitor) || referer != n.referer)
	addsNothing := !mayQualify && mirror.IsSameSize(n.size, v.Size)
	isRepeated := addsNothing && (n.queued || v.needs != oneView && v.noted.Before(n.unsafeUntil))
	published := v.Anonymous && !n.public // it may have been refused while only users got it
	return v.Copy == Current && !v.Changed || isRepeated || v.noted.Before(n.restsUntil) && !published
}

// maxNotes bounds each of the two generations of notes, which then take about 4 MiB together.
const maxNotes = 8 << 10

// notes have the URLs that were viewed lately.
type notes[T any] struct{ young, old map[uint64]*T }

func (ns *notes[T]) peek(url uint64) (none T) {
	if n := cmp.Or(ns.young[url], ns.old[url]); n != nil {
		return *n
	}
	return none
}

// of returns the note to change, and makes one if need be.
func (ns *notes[T]) of(url uint64) *T {
	if n := ns.young[url]; n != nil {
		return n
	}
	n := ns.peek(url)
	if ns.young == nil || len(ns.young) == maxNotes {
		ns.young, ns.old = map[uint64]*T{}, ns.young
	}
	ns.young[url] = &n
	return &n
}
