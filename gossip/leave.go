package gossip

import (
	"context"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// Leave ends the membership, so that nobody waits for this node any more. If it
// returns false, the node may still be a member.
func (n *Node) Leave(ctx context.Context) bool { return n.leave(ctx, protocol.Leave{}).Done }

// LeaveUnlessLast is like Leave, but the last member stays. If all nodes are
// stopped, the cluster then resumes from the one disk that has every record.
func (n *Node) LeaveUnlessLast(ctx context.Context) (left, last bool) {
	result := n.leave(ctx, protocol.Leave{UnlessLast: true})
	return result.Done, result.Last
}

func (n *Node) leave(ctx context.Context, e protocol.Leave) protocol.Left {
	n.onDriver((*driver).noteOwners) // as in driver.end
	n.post(e)
	select {
	case result := <-n.left:
		return result
	case <-ctx.Done():
	case <-n.ctx.Done():
	}
	return protocol.Left{}
}

// Forget removes a dead member, given its name or id. The caller vouches that
// the member is gone for good. Forget returns when this node has begun to tell
// the others.
func (n *Node) Forget(ctx context.Context, name string) error {
	return n.askDriver(ctx, func(d *driver) error { return d.forget(name) })
}
