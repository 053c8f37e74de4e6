package node

import (
	"cmp"
	"time"

	"github.com/edgecache/edgecache/fleet/lease"
	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/node/config"
)

// newLease returns what passes a member's invalidations on to leaves. A member has it even
// if it takes no leaves, since the leaves of other members depend on its setting too.
func (n *Node) newLease(cfg *config.Config) *lease.Member {
	return lease.NewMember(lease.MemberOptions{Lease: leaseOf(cfg), Journal: n.disk, Logger: n.log})
}

func leaseOf(cfg *config.Config) time.Duration {
	return cmp.Or(cfg.Gossip.Lease, gossip.Defaults().Lease)
}

// newFollower returns what gets a leaf's invalidations from its parent, or nil on another node.
func (n *Node) newFollower(cfg *config.Config) *lease.Leaf {
	if !cfg.IsLeaf() {
		return nil
	}
	o := lease.LeafOptions{Name: cfg.Node.Name, IsParent: cfg.Leaves.Listen != "", Logger: n.log,
		UnknownHistory: func() { n.rollouts.Disown() }}
	if n.disk != nil {
		o.Journal = n.disk
	}
	return lease.NewLeaf(o)
}

// openLease must be called when the cache is open, before any connection is made.
func (n *Node) openLease() {
	switch {
	case n.lease != nil:
		n.lease.Open(n.cache, n.gossip)
		n.onClose(n.lease.Close)
	case n.follower != nil:
		n.follower.Open(n.cache)
		n.onClose(n.follower.Close)
	}
}

// leaseDown returns what sends invalidations to this node's leaves, or nil if it can have none.
func (n *Node) leaseDown() *lease.Parent {
	switch {
	case n.lease != nil:
		return n.lease.Parent
	case n.follower != nil:
		return n.follower.Parent()
	}
	return nil
}
