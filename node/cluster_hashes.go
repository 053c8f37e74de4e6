package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
)

// A node of 0.8 would overlook an invalidation that has the digests of a URL. So a node sends
// those only while each member, and each leaf that is connected to a member or to this node, understands them.

const hashedURLsEvery = time.Second // the time between two looks for such nodes

// hashedURLs has the last word of each member, so that one which is away does not put URLs on the disks again.
type hashedURLs struct{ understood sync.Map }

// mayHashURLs is for [cache.Cache.HashURLsWhile].
func (n *Node) mayHashURLs() bool {
	switch {
	case n.hasOlderLeaves():
		return false
	case n.follower != nil:
		h := n.inherited.Load()
		return h != nil && h.HashedURLs
	case n.gossip == nil:
		return true
	}
	heard := &n.hashedURLs.understood
	for _, m := range n.gossip.Ownership().Members() {
		heard.Store(m.ID, m.Said.HashedURLs)
	}
	others := n.gossip.Others()
	knowsMembers := len(others) > 0 || n.gossip.Synced()
	return knowsMembers && !slices.ContainsFunc(others, func(id uint64) bool {
		said, _ := heard.Load(id)
		return said != true
	})
}

func (n *Node) hasOlderLeaves() bool {
	p := n.leaseDown()
	return p != nil && p.HasOlderLeaves()
}

// followHashedURLs tells the members and the leaves what they need for [Node.mayHashURLs], until the node closes.
func (n *Node) followHashedURLs() {
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for told := n.mayHashURLs(); ctx.Err() == nil; _ = retry.Sleep(ctx, hashedURLsEvery) {
			understood := !n.hasOlderLeaves()
			n.announce(func(a *ownership.Announcement) { a.HashedURLs = understood })
			if may := n.mayHashURLs(); may != told {
				told = may
				n.tellLeaves()
			}
		}
	})
	n.onClose(func() { stop(); running.Wait() })
}
