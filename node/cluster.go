package node

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// newGossip returns the node's membership in a cluster, or nil if none is
// configured.
func (n *Node) newGossip(cfg *config.Config) (*gossip.Node, error) {
	if !cfg.Clustered() {
		return nil, nil
	}
	if n.disk == nil {
		return nil, errors.New("gossip: a member of a cluster needs a disk for its journal: set node.data_dir")
	}
	o := cfg.Gossip
	o.Name, o.Zone, o.Version = cfg.Node.Name, cfg.Node.Zone, n.version
	o.ReadyAfter, o.Log, o.Logger = cfg.Node.ReadyAfter, n.disk, n.log
	o.Guests = n.guests()
	n.lease = n.newLease(cfg)
	o.Follower = n.lease
	o.Flags = n.flags
	return gossip.New(o)
}

// flags returns what a command on this machine needs to reach the node.
func (n *Node) flags() string {
	admin, _ := n.adminAddr.Load().(string)
	return n.source.Flags(admin)
}

const membersLimit = time.Second // the time limit for listing the members

// Members lists the nodes of the cluster, or this one alone.
func (n *Node) Members() []registry.MemberStatus {
	if n.gossip == nil {
		return []registry.MemberStatus{{
			Name: n.options.Name, State: "alive", Address: n.server.Addr(), Zone: n.options.Zone, Version: n.version, Synced: n.synced(),
			Certificates: registry.JoinLines(fault.Texts(n.certificateFaults())),
		}}
	}
	ctx, cancel := context.WithTimeout(context.Background(), membersLimit)
	defer cancel()
	heard := n.gossip.Ownership().Members()
	return withDuties(withFindings(n.gossip.Members(ctx), n.findings(heard)), heard)
}

// neighbors returns how many other members run on this machine.
func (n *Node) neighbors() int {
	if n.gossip == nil {
		return 0
	}
	return n.gossip.Neighbors()
}

// announce changes what the node tells the other members about itself, if there
// are any.
func (n *Node) announce(change func(*ownership.Announcement)) {
	if n.gossip != nil {
		n.gossip.Announce(change)
	}
}

// synced reports whether the node is sure to have all invalidations. A node
// without a cluster or a parent always is.
func (n *Node) synced() bool {
	if n.leaf != nil {
		return n.leafSynced()
	}
	return n.gossip == nil || n.gossip.Synced()
}

// Isolate cuts the node off from its cluster as a broken network would, or ends
// that. The node must be in a cluster.
func (n *Node) Isolate(on bool) { n.gossip.Isolate(on) }

// memberlist returns the counts of gossip messages that came or went outside of
// streams.
func (n *Node) memberlist() gossip.MemberlistStats {
	if n.gossip == nil {
		return gossip.MemberlistStats{}
	}
	return n.gossip.Memberlist()
}

// forget removes a dead member from the cluster, or else a lost leaf, by its name or id. If
// that is this node, the node leaves the cluster and ends.
func (n *Node) forget(ctx context.Context, name string) error {
	err := n.gossip.Forget(ctx, name)
	itself := errors.Is(err, gossip.ErrSelf) || name == n.options.Name && errors.Is(err, registry.ErrNotFound) // the second case: this node has not entered the cluster yet
	if !itself && errors.Is(err, registry.ErrNotFound) && n.parent.Dismiss(ctx, name) {
		return nil
	}
	if !itself || n.leaving == nil {
		return err
	}
	n.log.Info("leaving the cluster: no further requests are accepted")
	n.left.Store(true)
	n.leaving()
	return nil
}

// leaveLimit bounds the wait for many nodes that leave one after the other. A
// node that gets no answer gives up much sooner.
const leaveLimit = 15 * time.Second

// willLeave reports whether the node leaves its cluster when it ends.
func (n *Node) willLeave() bool {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	return n.left.Load() || n.config.Gossip.LeaveOnTerminate
}

// leave ends the node's membership if it was told to forget itself, or is to
// leave whenever it ends. The node must no longer accept requests.
func (n *Node) leave() {
	ctx, cancel := context.WithTimeout(context.Background(), leaveLimit)
	defer cancel()
	var left, last bool
	switch {
	case n.left.Load():
		left = n.gossip.Leave(ctx)
	case n.willLeave():
		left, last = n.gossip.LeaveUnlessLast(ctx)
	default:
		return
	}
	switch {
	case left:
		n.log.Info("left the cluster")
	case last:
		n.log.Info("this node is the last member, so it stays one: nodes that left will wait for it when they start again")
	default:
		n.log.Error("no majority confirmed that this node left, so it may still be a member; if it does not come back, " +
			"run on another node, with that node's --config: edgecache forget " + config.QuoteForShell(n.options.Name))
	}
}
