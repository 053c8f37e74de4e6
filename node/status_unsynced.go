package node

import (
	"context"

	"github.com/edgecache/edgecache/registry"
)

const parentRemedy = "Start a node of `parent.address`, repair the network to it, or fix the reason for its refusal. `edgecache doctor` checks the connection."

// whyUnsynced explains why a member or a leaf is not synced. It returns nil if the node
// has become synced meanwhile.
func (n *Node) whyUnsynced() *registry.UnsyncedStatus {
	if n.synced() && n.freezes.IsBehind() {
		return &registry.UnsyncedStatus{Because: "it has yet to learn which services are frozen", ClientsGet: "services that are all marked as stale",
			Remedy: "This ends once the node has a large freeze's snapshot. If it lasts, the log says why."}
	}
	if p := n.parentStatus(); p != nil {
		return n.whyLeafIsUnsynced(p)
	}
	ctx, cancel := context.WithTimeout(context.Background(), membersLimit)
	defer cancel()
	return n.gossip.WhyUnsynced(ctx)
}

func (n *Node) whyLeafIsUnsynced(p *registry.ParentStatus) *registry.UnsyncedStatus {
	because := n.follower.Status().Unsynced
	if because == "" {
		return nil
	}
	why := &registry.UnsyncedStatus{Because: because, ClientsGet: n.policy.ClientsGet("parent"),
		Remedy: "If this lasts, run `edgecache status` on the parent, which says why it is not synced."}
	if p.Cluster == "" {
		why.ClientsGet = "no services until it has met a parent"
	}
	if !p.Connected {
		why.Remedy = parentRemedy
	}
	return why
}
