package cache

import (
	"cmp"
	"context"
	"slices"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// namesOfWithdrawn returns this node's names for a request whose withdrawal a peer has seen.
// Members whose settings differ have different names for one request.
func (ms *mirrors) namesOfWithdrawn(a registry.Ask) (*upstream, []string) {
	u := ms.ups.Load().byName[a.Registry]
	if !u.mayHold(a.Name) {
		return nil, nil
	}
	names := u.naming()
	if names == nil {
		return nil, nil
	}
	if a.Headers == "" && ms.peers.sameRegistry(a) != nil { // the peer has restarted, and lost the headers
		return u, []string{a.Name}
	}
	return u, names.NamesOf(a.Name, a.Headers)
}

// oldestWithdrawn returns the entry that a peer's withdrawal most surely ends, or nil. That is the
// oldest one for an equal request, or else for another Accept. Memory is searched, and with fromDisk the disk too.
func (ms *mirrors) oldestWithdrawn(ctx context.Context, a registry.Ask, fromDisk bool) *entry {
	u, names := ms.namesOfWithdrawn(a)
	recalled := ms.recalledFor(a)
	var found []storedVariant
	for _, name := range names {
		vs := ms.siblingsOf(u.naming().WithDescribed(ctx, name, a.Headers), u, name)
		own := ms.mem.peek(vs.key)
		if fromDisk {
			own, _ = ms.disk.lookup(ctx, u, name, true, ms.now()+u.Timeout)
			vs.searchDisk(ctx, ms.now()+u.Timeout)
		}
		if !own.known() && recalled != nil && recalled.key == vs.key {
			own = recalled
		}
		vs.add(recalled)
		vs.searchMemory()
		found = append(found, vs.found...)
		if own.record() != nil { // however old it is, since the bound on ages may be raised
			found = append(found, storedVariant{rec: own.rec, confirmed: own.confirmedAt(), fit: variant.FitExactly, entry: own})
		}
	}
	ms.order.Lock()
	defer ms.order.Unlock()
	found = slices.DeleteFunc(found, func(v storedVariant) bool {
		return mirror.IsNegative(v.rec) || ms.modeOfLocked(v.entry) == registry.ModeHard
	})
	if len(found) == 0 {
		return nil
	}
	return slices.MinFunc(found, func(a, b storedVariant) int {
		return cmp.Or(cmp.Compare(b.fit, a.fit), cmp.Compare(a.confirmed, b.confirmed))
	}).entry
}

// recallWithdrawn reads from the disk what copyOfWithdrawn needs.
func (ms *mirrors) recallWithdrawn(ctx context.Context, a registry.Ask) {
	position := ms.position()
	ms.keepRecalled(ctx, a, ms.oldestWithdrawn(ctx, a, true), position)
}

// hasSearched reports whether recallWithdrawn has ended for a question.
func (ms *mirrors) hasSearched(a registry.Ask) bool {
	ms.order.Lock()
	defer ms.order.Unlock()
	_, has := ms.recalled[a]
	return has
}

// copyOfTrace answers a question for which this node has no copy, if the question is also for variants.
func (ms *mirrors) copyOfTrace(u *upstream, names []string, description string) (cp registry.Copy, ok bool) {
	for _, name := range names {
		if rec := ms.standIn(u, name); rec != nil && mirror.HasTicket(u.naming().WithDescribed(ms.ctx, name, description), name) {
			return registry.Copy{Entry: registry.Entry{Key: rec.Key, Record: rec}, Age: traceAge}, true
		}
	}
	return cp, false
}

// copyOfWithdrawn answers a question with [registry.Ask.Withdrawn]. The copy has no body.
func (ms *mirrors) copyOfWithdrawn(a registry.Ask) (cp registry.Copy, ok bool) {
	u, names := ms.namesOfWithdrawn(a)
	ms.order.Lock()
	for _, name := range names { // before the entries, so that a flight which ends meanwhile shows as one of the two
		key := registry.Key{Registry: a.Registry, Name: name}
		if f := ms.flights[key]; f != nil {
			cp, ok = registry.Copy{Entry: registry.Entry{Key: key}, Age: ms.now() - f.started}, true
		}
	}
	ms.order.Unlock()
	e := ms.oldestWithdrawn(ms.ctx, a, false)
	if e == nil && !ok && ms.hasSearched(a) {
		return ms.copyOfTrace(u, names, a.Headers)
	}
	if e == nil {
		return cp, ok
	}
	return registry.Copy{Entry: registry.Entry{Key: e.key, Record: withDocument(e.rec, nil)}, Age: ms.now() - e.confirmedAt()}, true
}
