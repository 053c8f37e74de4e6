package cache

import (
	"maps"
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A change is one that a watch or a list of names saw in a registry. The other
// nodes are told of it by an invalidation.
type change struct {
	key      registry.Key
	position registry.Position // the position that the change took
	revision registry.Revision // the revision that was seen; zero: the name is gone, or its revision is not known
	mode     registry.Mode     // of the invalidation that tells of it
}

const (
	// maxBatch bounds the changes in one invalidation.
	maxBatch = 256
	// maxChanges bounds the changes that wait, for example because the disk
	// hangs. If there are more, they become one change for each registry.
	maxChanges = 65536
)

// queueChangeLocked queues a change of which the other nodes are to be told.
func (ps *peers) queueChangeLocked(key registry.Key, position registry.Position, seen registry.Revision) {
	if !ps.alone && !ps.withholdLocked(key, seen) {
		ps.tellLocked(key, position, seen)
	}
}

func (ps *peers) tellLocked(key registry.Key, position registry.Position, seen registry.Revision) {
	ps.history.Reserve(position)
	if len(ps.changes) >= maxChanges {
		ps.gatherChangesLocked()
	}
	ps.changes = append(ps.changes, change{key: key, position: position, revision: seen, mode: registry.ModeSoft})
	select {
	case ps.queued <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// noteModeLocked sets the mode of the change that has just taken its position,
// if that was queued.
func (ps *peers) noteModeLocked(m registry.Mode) {
	if n := len(ps.changes); n > 0 && ps.changes[n-1].position == ps.gens.Position() {
		ps.changes[n-1].mode = m
	}
}

// maxAnnounced bounds the names of which the other nodes are told when a watch
// begins. The nodes shorten the freshness of the rest, see [Cache.Promised].
const maxAnnounced = 16384

// isNewsLocked reports whether the other nodes must be told what a watch says
// of a name, although that changes nothing in held, the entry that this node
// has. There are three cases: this node has no entry, a fetch found the change
// before the watch did, or the watch has just begun and cannot know what
// changed before. Without a cluster, the same question is about the entry that
// this node may have on disk.
func (ps *peers) isNewsLocked(w *watch, held *entry) bool {
	if w == nil || ps.opts.Cluster == nil && (ps.disk == nil || held != nil) {
		return false
	}
	if w.synced.Load() > 0 && held == nil {
		return true
	}
	// After an outage, several members poll at once. If each told of all names, it would outdate the others' polls.
	tellsOfAll := w.synced.Load() == 0 && !w.up.polled
	if tellsOfAll && ps.opts.Cluster != nil && w.announced < maxAnnounced {
		w.announced++
		return true
	}
	return held != nil && held.flags.And(^uint32(unannounced))&unannounced != 0
}

// foreignChange reports whether an invalidation is a change that a peer saw in a
// registry which only has the name of u: its own file, or one with another
// fingerprint. If u is not watched, such a change still serves as a hint, unless
// it would delete the entry. u may be nil.
func (ps *peers) foreignChange(u *upstream, inv *registry.Invalidation) bool {
	if inv.Versions == nil || u == nil || !u.watched() && inv.Mode < registry.ModeHard {
		return false
	}
	return ps.differsAtOrigin(u, inv)
}

func (ps *peers) differsAtOrigin(u *upstream, inv *registry.Invalidation) bool {
	return u.private() || ps.table().Differs(uint64(inv.EpochID().Origin), u.Name, u.fingerprint)
}

// tellable returns the selectors of a peer's invalidation of which clients may hear.
// A peer with other credentials sees changes of names that this node must not know.
func (ps *peers) tellable(us *upstreams, inv *registry.Invalidation) []registry.Selector {
	if inv.Versions == nil {
		return inv.Selectors
	}
	return slices.DeleteFunc(slices.Clone(inv.Selectors), func(s registry.Selector) bool {
		u := us.byName[s.Key.Registry]
		if u == nil || !s.ByKey() || !ps.differsAtOrigin(u, inv) {
			return u == nil
		}
		held := ps.mem.peek(s.Key)
		return held == nil || held.rec == nil
	})
}

// gatherChangesLocked replaces the changes that wait by one change for each of
// their registries, at the position of the first.
func (ps *peers) gatherChangesLocked() {
	first := ps.changes[0].position
	gathered := map[registry.Position]bool{}
	registries := map[string]bool{}
	for _, change := range ps.changes {
		gathered[change.position] = change.position != first
		registries[change.key.Registry] = true
	}
	ps.history.Release(func(p registry.Position) bool { return gathered[p] })
	ps.changes = nil
	for _, name := range slices.Sorted(maps.Keys(registries)) {
		ps.changes = append(ps.changes, change{key: registry.Key{Registry: name}, position: first, mode: registry.ModeSoft})
	}
}

// publishChanges logs changes and sends them to the other nodes, many at once,
// until the cache closes. After each batch it sends the records that changed.
func (ps *peers) publishChanges() {
	for {
		select {
		case <-ps.queued:
		case <-ps.ctx.Done():
			return
		}
		for {
			ps.order.Lock()
			n := 0
			for n < min(len(ps.changes), maxBatch) && ps.changes[n].mode == ps.changes[0].mode { // an invalidation has one mode
				n++
			}
			list := ps.changes[:n:n]
			if ps.changes = ps.changes[n:]; len(ps.changes) == 0 {
				ps.changes = nil
			}
			ps.order.Unlock()
			if n == 0 {
				break
			}
			ps.publishBatch(list)
		}
	}
}

func (ps *peers) publishBatch(list []change) {
	inv := &registry.Invalidation{Mode: list[0].mode, At: time.Now().UnixMilli()}
	var keys []registry.Key
	for _, change := range list {
		if change.key.Name != "" {
			keys = append(keys, change.key)
		}
		inv.Selectors = append(inv.Selectors, registry.Selector{Key: change.key})
		inv.Versions = append(inv.Versions, change.revision)
	}
	// The changes were applied when they were queued, and their entries are
	// written with the new position. So the journal has nothing to keep but the
	// invalidation, unless a crash could bring a deleted record back.
	applied := registry.Applied{Position: uint64(list[0].position)}
	if inv.Mode == registry.ModeVerify {
		applied.Keys, applied.Deleted = keys, true
	}
	err := ps.log(ps.ctx, inv, applied, 0)
	if ps.ctx.Err() != nil {
		return
	}
	ps.order.Lock()
	for _, change := range list {
		ps.history.SetID(change.position, inv)
	}
	ps.order.Unlock()
	ps.opts.Cluster.Publish(inv, err == nil)
	ps.push(keys)
}
