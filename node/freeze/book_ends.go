package freeze

import (
	"iter"
	"math"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/selection"
	"github.com/edgecache/edgecache/registry"
)

// endOf returns the end with a selector, which is zero if there is none.
func (b *book) endOf(of registry.Selector) end {
	e, _ := b.ends.Get(of)
	return e
}

func (b *book) addEnd(of registry.Selector, e end) { b.setEnd(of, b.endOf(of).with(e)) }

// setEnd changes an end, and with it the freezes and the records that its selector covers.
func (b *book) setEnd(of registry.Selector, e end) {
	old := b.endOf(of)
	if e == old {
		return
	}
	b.putEnd(of, e)
	b.dropEnded(of, e)
	if e.Thawed == old.Thawed && e.Purged == old.Purged {
		return
	}
	hasThawed := false
	for _, r := range b.covered(of) {
		wasOut := r.isOut
		b.review(r)
		hasThawed = hasThawed || r.isOut && !wasOut
	}
	if hasThawed {
		b.pending.thawed = append(b.pending.thawed, of)
	}
}

// putEnd sets an end, or deletes it if it is zero, and does not look at the freezes.
func (b *book) putEnd(of registry.Selector, e end) {
	old := b.endOf(of)
	if e == (end{}) {
		b.ends.Delete(of)
	} else {
		b.ends.Set(of, e)
		b.firstUnkept = min(b.firstUnkept, e.Keep)
	}
	delete(b.commands, old.Command)
	if e.Command != 0 {
		b.commands[e.Command] = true
		b.touch(of.Key.Registry) // its names may have been frozen before a restart, so their indexes must rise
	}
	b.version.Newest = max(b.version.Newest, e.Command)
	b.version.Digest += digestOfEnd(of, e) - digestOfEnd(of, old)
	b.changed(item{end: of})
}

// recount sets what putEnd cannot keep exact when ends go.
func (b *book) recount() {
	b.version.Newest = 0
	b.firstUnkept = math.MaxInt64
	for _, e := range b.ends.All() {
		b.version.Newest = max(b.version.Newest, e.Command)
		b.firstUnkept = min(b.firstUnkept, e.Keep)
	}
}

// endedBy returns the freezes that an end leaves nothing of.
func (b *book) endedBy(of registry.Selector, e end) []*heldFreeze {
	return slices.DeleteFunc(b.scopes.Candidates(of), func(h *heldFreeze) bool { return !e.endsFreeze(of, &h.Freeze) })
}

func (b *book) dropEnded(of registry.Selector, e end) {
	for _, h := range b.endedBy(of, e) {
		b.keepFor(h, of)
		b.drop(h)
	}
}

// keepFor lets an end last as long as a freeze that it applies to, which may have come after it.
func (b *book) keepFor(h *heldFreeze, of registry.Selector) {
	if e := b.endOf(of); e.Keep < h.Until.UnixMilli() {
		b.putEnd(of, e.with(end{Keep: h.Until.UnixMilli()}))
	}
}

// endsOf yields those of some ends that take a record out of its freeze.
func (b *book) endsOf(r *heldRecord, among *selection.Selectors[end]) iter.Seq2[registry.Selector, end] {
	return func(yield func(registry.Selector, end) bool) {
		for of, e := range among.Candidates(r.Name, r.Record.Tags) {
			if e.takesOut(&r.of.Freeze, r.Verified) && b.cache.Covers(of, r.Record) && !yield(of, e) {
				return
			}
		}
	}
}

// review sets whether a record is taken out.
func (b *book) review(r *heldRecord) {
	isOut := false
	for of := range b.endsOf(r, &b.ends) {
		b.keepFor(r.of, of)
		isOut = true
	}
	if isOut == r.isOut {
		return
	}
	step := 1
	if isOut {
		step = -1
	}
	r.isOut = isOut
	r.of.services += step
	r.of.healthy += step * r.Record.Healthy()
	b.touch(r.Registry)[r.Name] = true
}

// purge applies a hard invalidation from a time in Unix ms to all freezes, and reports whether it has taken anything out.
// Otherwise it needs no end. An invalidation of this node comes after the freezes that it has, whatever the clocks say.
func (b *book) purge(of registry.Selector, at int64, isOwn bool) (hasTaken bool) {
	b.recent.add(of, at)
	e := end{Purged: at}
	for _, r := range b.covered(of) {
		if isOwn {
			e.Purged = max(e.Purged, r.of.At.UnixMilli())
		}
		e.Keep = max(e.Keep, r.of.Until.UnixMilli())
		hasTaken = hasTaken || !r.isOut && r.Verified <= e.Purged
	}
	if hasTaken {
		b.addEnd(of, e)
	}
	return hasTaken
}

// lastFor returns the id of the last command for a whole registry.
func (b *book) lastFor(registryName string) uint64 {
	return max(b.endOf(registry.Selector{Key: registry.Key{Registry: registryName}}).Command, b.endOf(automaticOf(registryName)).Command)
}

// recentPurges are the last hard invalidations, which a freeze on its way may not consider.
type recentPurges struct {
	ends  selection.Selectors[end]
	queue []selectedEnd // the oldest first
}

const (
	recentFor  = 2 * time.Minute // longer than a freeze needs from its snapshot to the last member
	mostRecent = 4096
)

func (p *recentPurges) add(of registry.Selector, at int64) {
	for len(p.queue) >= mostRecent || len(p.queue) > 0 && time.Since(time.UnixMilli(p.queue[0].Purged)) > recentFor {
		oldest := p.queue[0]
		if e, _ := p.ends.Get(oldest.Of); e == oldest.end { // otherwise it was repeated
			p.ends.Delete(oldest.Of)
		}
		p.queue = p.queue[1:]
	}
	old, _ := p.ends.Get(of)
	e := old.with(end{Purged: at})
	if e != old {
		p.ends.Set(of, e)
		p.queue = append(p.queue, selectedEnd{of, e})
	}
}
