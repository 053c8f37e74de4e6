package node

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/duty"
	"github.com/edgecache/edgecache/registry"
)

// newGossip returns the node's membership in a cluster, or nil if none is
// configured.
func (n *Node) newGossip(cfg *Config) (*gossip.Node, error) {
	if !cfg.Clustered() {
		return nil, nil
	}
	if n.disk == nil {
		return nil, errors.New("gossip: a member of a cluster needs a disk for its journal: set node.data_dir")
	}
	o := cfg.Gossip
	o.Name, o.Zone, o.Version = cfg.Node.Name, cfg.Node.Zone, n.version
	o.ReadyAfter, o.Log, o.Logger = cfg.Node.ReadyAfter, n.disk, n.log
	return gossip.New(o)
}

const membersLimit = time.Second // the time limit for listing the members

// Members lists the nodes of the cluster, or this one alone.
func (n *Node) Members() []registry.MemberStatus {
	if n.gossip == nil {
		return []registry.MemberStatus{{
			Name: n.options.Name, State: "alive", Address: n.server.Addr(), Zone: n.options.Zone, Version: n.version, Synced: true,
		}}
	}
	ctx, cancel := context.WithTimeout(context.Background(), membersLimit)
	defer cancel()
	return withFindings(n.gossip.Members(ctx), n.gossip.Duties().Members())
}

// announce changes what the node tells the other members about itself, if there
// are any.
func (n *Node) announce(change func(*duty.Announcement)) {
	if n.gossip != nil {
		n.gossip.Announce(change)
	}
}

// synced reports whether the node is sure to have all invalidations. A node
// without a cluster always is.
func (n *Node) synced() bool { return n.gossip == nil || n.gossip.Synced() }

// Isolate cuts the node off from its cluster as a broken network would, or ends
// that. The node must be in a cluster.
func (n *Node) Isolate(on bool) { n.gossip.Isolate(on) }

// mesh returns the counts of gossip messages that came or went outside of
// streams.
func (n *Node) mesh() gossip.MeshStats {
	if n.gossip == nil {
		return gossip.MeshStats{}
	}
	return n.gossip.Mesh()
}

// forget removes a dead member from the cluster, by its name or id. If that is
// this node, the node leaves the cluster and ends.
func (n *Node) forget(ctx context.Context, name string) error {
	err := n.gossip.Forget(ctx, name)
	itself := errors.Is(err, gossip.ErrSelf) || name == n.options.Name && errors.Is(err, registry.ErrNotFound) // the second case: this node has not entered the cluster yet
	if !itself || n.leaving == nil {
		return err
	}
	n.log.Info("leaving the cluster: no further requests are accepted")
	n.left.Store(true)
	n.leaving()
	return nil
}

// leaveLimit is longer than the other members may take to confirm that this
// node leaves.
const leaveLimit = 7 * time.Second

// leave ends the node's membership. The node must no longer accept requests.
func (n *Node) leave() {
	ctx, cancel := context.WithTimeout(context.Background(), leaveLimit)
	defer cancel()
	if n.gossip.Leave(ctx) {
		n.log.Info("left the cluster")
		return
	}
	n.log.Error("no majority confirmed that this node left, so it is still a member: run edgecache forget on another node")
}
