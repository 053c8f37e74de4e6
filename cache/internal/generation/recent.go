package generation

import (
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// maxRecent is how many selectors [Recent] holds.
const maxRecent = 1024

// Recent is a ring buffer of the newest selectors that were invalidated. It serves
// explanations, because generations know neither ids nor times. The zero value is
// empty.
type Recent struct {
	ring []Event
	next int
}

// An Event is the invalidation of one selector.
type Event struct {
	Selector registry.Selector
	Position registry.Position
	At       time.Duration
	Mode     registry.Mode
	Change   bool // a node saw the name change in its registry

	origin, epoch, seq uint64
}

// ID returns the id of the invalidation, or "" if it has none, or none yet.
func (e *Event) ID() string {
	if e.seq == 0 {
		return ""
	}
	return (&registry.Invalidation{Origin: e.origin, Epoch: e.epoch, Seq: e.seq}).ID()
}

// Add remembers an invalidation that was applied at a position.
func (r *Recent) Add(position registry.Position, inv *registry.Invalidation, now time.Duration) {
	for _, s := range inv.Selectors[max(len(inv.Selectors)-maxRecent, 0):] {
		s.Key.Registry, s.Key.Name = strings.Clone(s.Key.Registry), strings.Clone(s.Key.Name) // they may alias a request
		s.Tag, s.Prefix = strings.Clone(s.Tag), strings.Clone(s.Prefix)
		s.Host = strings.Clone(s.Host)
		if len(r.ring) < maxRecent {
			r.ring = append(r.ring, Event{})
		}
		r.ring[r.next] = Event{s, position, now, inv.Mode, len(inv.Versions) > 0, inv.Origin, inv.Epoch, inv.Seq}
		r.next = (r.next + 1) % maxRecent
	}
}

// SetID notes the id that the invalidation at a position has got since.
func (r *Recent) SetID(position registry.Position, inv *registry.Invalidation) {
	for back := range len(r.ring) {
		switch e := &r.ring[(r.next-1-back+len(r.ring))%len(r.ring)]; {
		case e.Position < position:
			return
		case e.Position == position:
			e.origin, e.epoch, e.seq = inv.Origin, inv.Epoch, inv.Seq
		}
	}
}

// Newest returns the newest event of a mode after asOf for whose selector covers
// returns true.
func (r *Recent) Newest(m registry.Mode, asOf registry.Position, covers func(registry.Selector) bool) (newest Event, ok bool) {
	for _, e := range r.ring {
		if e.Mode == m && e.Position > max(asOf, newest.Position) && covers(e.Selector) {
			newest, ok = e, true
		}
	}
	return newest, ok
}
