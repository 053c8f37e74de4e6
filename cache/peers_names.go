package cache

import "github.com/edgecache/edgecache/registry"

// ownerName returns the name of the node that owns a name. It returns "" outside of
// a cluster, and if no member stands in for the others.
func (ps *peers) ownerName(u *upstream, name string) string {
	if u.can.Replica || u.private() {
		return ""
	}
	if w, ok := ps.table().Registry(u.Name).Owner(ps.ownedKey(u, name).Name); ok {
		return w.Node
	}
	return ""
}

// authorOf says who made an invalidation. Its binary form has only the id of the
// node, so of a peer's invalidation, only that peer knows the client or feed.
func (ps *peers) authorOf(inv *registry.Invalidation, from origin) *registry.Author {
	if from < originPeer {
		return &registry.Author{Node: ps.opts.Node, Cause: inv.By}
	}
	a := &registry.Author{ID: registry.NodeID(inv.Origin).String()}
	if len(inv.Versions) > 0 {
		a.Cause = "a change in the registry"
	}
	for _, m := range ps.table().Members() {
		if m.ID == inv.Origin {
			a.Node = m.Node
		}
	}
	return a
}
