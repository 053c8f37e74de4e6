package node

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// isReplica reports whether the node keeps responses for a cluster.
func (n *Node) isReplica() bool { return n.gossip != nil && len(n.mirrors.list()) > 0 }

// copiedTimeout is how long a probe waits for the copies that are queued. Kubernetes gives it a second.
const copiedTimeout = 500 * time.Millisecond

// copied reports whether the responses from before the call are at their replicas.
func (n *Node) copied() bool {
	ctx, cancel := context.WithTimeout(context.Background(), copiedTimeout)
	defer cancel()
	return !n.isReplica() || n.cache.AwaitReplicas(ctx)
}

func (n *Node) copiesStatus() *registry.CopiesStatus {
	if !n.isReplica() {
		return nil
	}
	h := n.cache.Replication()
	return &registry.CopiesStatus{Settled: h.Settled, Queued: h.Queued, WithoutRoom: h.WithoutRoom, Received: h.Copied, ReceivedBytes: h.CopiedBytes,
		Crowded: h.Crowded, HandOver: n.handOverStatus(h.HandedOver)}
}
