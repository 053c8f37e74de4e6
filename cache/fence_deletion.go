package cache

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/registry"
)

// An absence lives only in memory, because clients can invent names. But the deletion of a record
// must outlast restarts and evictions, and reach the nodes that are away. So the member that ends a
// record logs an invalidation, and each node treats the name as after a hard one: no earlier record
// comes back from memory, disk, a peer or a parent.
//
// The invalidation itself is a change with the mode verify. A node that has missed hard invalidations
// which no journal keeps any more must drop all its entries, and a registry that deletes many names
// would bring that about for each node that is away for long.

// endsForAllLocked reports whether an absence that is about to replace held is a deletion of which
// the other nodes have yet to hear. They do not wait for Policy.Empty again, so it is not enough
// that this node had no reason to. held may be nil.
func (es *entries) endsForAllLocked(u *upstream, held *entry, r *reply) bool {
	switch {
	case r.deliberate:
		return r.watch == nil && !held.absent() // a watch has told of it already
	case held.record() == nil, r.evidence.Stale, u.reshaped(held), es.modeOfLocked(held) == registry.ModeHard:
		return false
	case u.Kind == registry.KindValue: // values expire all the time, and each node knows when
		return held.rec.Wishes.Expires <= 0 || r.received-held.confirmed < held.rec.Wishes.Expires
	case !u.doubtsEmpty(held):
		return true
	}
	announced := es.gens.KeyModeSince(held.key, held.asOf) >= registry.ModeVerify
	return announced || u.graceOver(held, r.received)
}

// tellDeletionLocked logs that r has ended the record of a key, and returns the position of r from
// now on. The deletion must not cover r itself, so r takes the mode of what has covered it so far.
func (es *entries) tellDeletionLocked(key registry.Key, r *reply, asOf registry.Position) registry.Position {
	if es.opts.Cluster == nil {
		return asOf
	}
	r.mode = max(r.mode, es.gens.WorstModeSince(key, tagsOf(r.rec), asOf))
	es.tell(key, nil, asOf, registry.ModeVerify)
	return es.gens.Position()
}

// noteDeletionLocked makes a deletion of the change that has just taken its position.
func (ps *peers) noteDeletionLocked(key registry.Key) {
	if ps.alone {
		return
	}
	ps.noteDeletedLocked(key, 0)
	ps.noteModeLocked(registry.ModeVerify)
	ps.gens.RaiseKey(key, registry.ModeHard, ps.gens.Position())
	if held := ps.mem.peek(key); held.record() != nil {
		held.raise(registry.ModeHard)
	}
}

// tellsOfDeletions reports whether an invalidation is a member's word of names that this node's
// registries have deleted. Word of another registry with the same name is at most a hint.
func (ps *peers) tellsOfDeletions(us *upstreams, inv *registry.Invalidation) bool {
	if len(inv.Versions) == 0 || inv.Mode != registry.ModeVerify {
		return false
	}
	return !slices.ContainsFunc(inv.Selectors, func(s registry.Selector) bool {
		u := us.byName[s.Key.Registry]
		return u != nil && ps.differsAtOrigin(u, inv) && !ps.foreignChange(u, inv)
	})
}

// deleteLocked applies a member's word that it has seen a name deleted at a time in Unix ms. After a
// partition that word comes late, and an outage must not take a name that was created again. The
// clocks only spare such a record, which counts as invalidated all the same.
func (f *fence) deleteLocked(us *upstreams, s registry.Selector, at int64, a *registry.Applied) {
	held := f.mem.peek(s.Key)
	before := f.heldAnswerLocked(us.byName[s.Key.Registry], held)
	f.noteDeletedLocked(s.Key, at)
	f.raiseKeyLocked(us, s, registry.ModeHard, a)
	deletion := precedence.Answer{State: precedence.Absent, Via: precedence.Notice, AsOf: a.PositionTaken(), Confirmed: f.now() - time.Since(time.UnixMilli(at))}
	if verdict, _ := precedence.Decide(before, deletion); verdict == precedence.Keep && at != 0 {
		n := held.clone()
		n.asOf = a.PositionTaken()
		n.mark.Store(uint32(max(before.Mode, registry.ModeVerify)))
		f.entries.replaceLocked(held, n)
	}
}
