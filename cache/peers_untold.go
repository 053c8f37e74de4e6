package cache

import (
	"maps"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// A node keeps the changes that it sees to itself while no other member would use
// them. But a member may come back, or get the same fingerprint by a reload, and end its
// own watch before that has seen them. So they are told when a member next asks for a
// promise. Only that request shows that the member would not take them for foreign.

// untold has the newest revision of each name of one registry whose change was not
// told. If there are too many, it has only allNames.
type untold map[string]registry.Revision

// watchesAlone reports whether no other member gains from this node's watches of
// a registry: each has another fingerprint and watches for itself, or lacks the
// registry. A change that they were told of would only make their entries stale.
func (ps *peers) watchesAlone(registryName string) bool {
	g := ps.table().Registry(registryName)
	return g.Apart() && g.Own.Watches
}

// withholdLocked keeps a change for later, and reports whether it did. It ends the
// promise to watch the name, so that whoever relies on that asks again.
func (ps *peers) withholdLocked(key registry.Key, seen registry.Revision) bool {
	if !ps.watchesAlone(key.Registry) {
		return false
	}
	u := ps.ups.Load().byName[key.Registry]
	if u == nil {
		return true
	}
	names := ps.untold[u.Name]
	switch _, all := names[allNames]; {
	case all:
	case names == nil:
		ps.untold[u.Name] = untold{key.Name: seen}
	case len(names) == maxAnnounced:
		ps.untold[u.Name] = untold{allNames: {}}
	default:
		names[key.Name] = seen
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if n := u.needs.byName[u.watchedName(key.Name)]; n != nil {
		u.needs.revoke(n, max(ps.now(), 1))
	}
	return true
}

// tellUntold queues the changes of a registry that were kept for later.
func (ps *peers) tellUntold(u *upstream) {
	ps.order.Lock()
	defer ps.order.Unlock()
	names := ps.untold[u.Name]
	delete(ps.untold, u.Name)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		ps.tellLocked(registry.Key{Registry: u.Name, Name: name}, ps.gens.Next(), names[name])
	}
}
