package cache

import (
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// mostRecent is how many selectors a node remembers for explanations.
const mostRecent = 1024

// recent has the newest selectors that were invalidated, in a ring. Generations
// decide what is covered, but know neither ids nor times. The order lock
// protects it.
type recent struct {
	ring []invalidated
	next int
}

type invalidated struct {
	selector           registry.Selector
	position           registry.Position
	at                 time.Duration
	origin, epoch, seq uint64 // zero: the invalidation has no id, or none yet
	mode               registry.Mode
	change             bool
}

func (r *recent) note(inv *registry.Invalidation, position registry.Position, now time.Duration) {
	for _, s := range inv.Selectors[max(len(inv.Selectors)-mostRecent, 0):] {
		s.Key.Registry, s.Key.Name = strings.Clone(s.Key.Registry), strings.Clone(s.Key.Name) // they may alias a request
		s.Tag, s.Prefix = strings.Clone(s.Tag), strings.Clone(s.Prefix)
		if len(r.ring) < mostRecent {
			r.ring = append(r.ring, invalidated{})
		}
		r.ring[r.next] = invalidated{s, position, now, inv.Origin, inv.Epoch, inv.Seq, inv.Mode, len(inv.Versions) > 0}
		r.next = (r.next + 1) % mostRecent
	}
}

// name notes the id that the invalidation at a position has got since.
func (r *recent) name(position registry.Position, inv *registry.Invalidation) {
	for back := range len(r.ring) {
		switch i := &r.ring[(r.next-1-back+len(r.ring))%len(r.ring)]; {
		case i.position < position:
			return
		case i.position == position:
			i.origin, i.epoch, i.seq = inv.Origin, inv.Epoch, inv.Seq
		}
	}
}

// covering returns the newest of the strictest invalidations that cover an
// entry, or nil.
func (f *fence) covering(e *entry) *registry.Covering {
	mode, us := e.mode(), f.ups.Load()
	if mode == registry.ModeNone {
		return nil
	}
	var newest invalidated
	f.order.Lock()
	for _, i := range f.recent.ring {
		if i.mode == mode && i.position > max(e.asOf, newest.position) && us.covers(i.selector, e.key, tagsOf(e.rec)) {
			newest = i
		}
	}
	f.order.Unlock()
	out := &registry.Covering{Mode: mode.String()}
	if newest.position > 0 {
		out.Selector, out.At, out.Change = selectorText(newest.selector), new(f.times.wall(newest.at).UTC()), newest.change
	}
	if newest.seq > 0 {
		out.ID = (&registry.Invalidation{Origin: newest.origin, Epoch: newest.epoch, Seq: newest.seq}).ID()
	}
	return out
}

func selectorText(s registry.Selector) string {
	switch {
	case s.ByKey():
		return "name " + s.Key.Name
	case s.Tag != "":
		return "tag " + s.Tag
	case s.Prefix != "":
		return "prefix " + s.Prefix
	case s.Key.Registry != "":
		return "registry " + s.Key.Registry
	}
	return "everything"
}
