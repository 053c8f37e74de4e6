package cache

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/duty"
)

// A dutyCluster is a [Cluster] whose members announce what they can do. In any
// other, a node takes the owner's watch on trust.
type dutyCluster interface {
	Announce(change func(*duty.Announcement))
	Duties() *duty.Table
	AskToWatch(member uint64, r duty.Request)
}

// table returns who does what in the cluster. It is nil without one.
func (ps *peers) table() *duty.Table {
	if ps.duties == nil {
		return nil
	}
	return ps.duties.Duties()
}

// announceRegistries tells the other nodes which registries this one has, and
// what it can do for them.
func (ps *peers) announceRegistries() {
	if ps.duties == nil {
		return
	}
	ps.duties.Announce(func(a *duty.Announcement) {
		a.Registries = nil
		if ps.disk != nil && ps.disk.homes != nil {
			a.Size = ps.disk.homes.size
		}
		for _, u := range ps.ups.Load().all {
			if !u.merges() {
				a.Registries = append(a.Registries, ps.dutyOf(u))
			}
		}
	})
}

// watched reports whether the registry is to be watched, and can be.
func (u *upstream) watched() bool { return u.Watch && u.can.Watch }

// dutyOf returns what this node announces about a registry.
func (ps *peers) dutyOf(u *upstream) duty.Duty {
	d := duty.Duty{Name: u.Name, Fingerprint: u.fingerprint, Trouble: u.unreached(), Watches: u.watched(), Whole: u.watched() && u.can.WatchAll}
	d.Reaches, d.HasHomes = d.Trouble == "", u.hasHomes()
	u.mu.Lock()
	defer u.mu.Unlock()
	d.Term = ps.termLocked(u)
	if n := u.needs.byName[allNames]; n != nil && n.unableAt != 0 && ps.now()-n.unableAt >= followWithin/2 {
		d.Watches = false
		if d.Reaches {
			_, d.Trouble = u.watches[allNames].progress(ps.now())
		}
	}
	return d
}

// ownerReaches reports whether a fetch of a name goes to another node, which says
// that it reaches the registry. Then this node's breaker means nothing to a lookup.
func (ps *peers) ownerReaches(u *upstream, name string) bool {
	w, ok := ps.table().Registry(u.Name).Owner(ps.ownedKey(u, name).Name)
	return ok && w.Reaches && ps.asksOwner(u, name)
}

// leases returns who follows the changes of a name.
func (ws *watches) leases(u *upstream, name string, now time.Duration) []duty.Lease {
	list := ws.feeds.of(ws.ups.Load(), u)
	name = u.watchedName(name)
	u.mu.Lock()
	defer u.mu.Unlock()
	n := u.needs.byName[name]
	if n == nil {
		return list
	}
	l := duty.Lease{Node: ws.opts.Node}
	best, trouble := u.watches[name].progress(now)
	if owner, ok := ws.peers.table().Registry(u.Name).Owner(name); ok && owner.Watches && !ws.peers.owns(u, name) {
		if theirs, why := n.progressOf(owner); theirs > best || u.watches[name] == nil {
			best, trouble, l.Node = theirs, why, owner.Node
		}
	}
	if best == watchFails && trouble == "" && l.Node == ws.opts.Node {
		trouble = u.unreached()
	}
	l.Alive, l.Trouble = best == watchWorks, trouble
	return slices.Insert(list, 0, l)
}

// Fingerprint returns what is the same on nodes that can stand in for each other
// for a registry, or "" if there is no such registry.
func (c *Cache) Fingerprint(registryName string) string {
	if u := c.ups.Load().byName[registryName]; u != nil {
		return u.fingerprint
	}
	return ""
}
