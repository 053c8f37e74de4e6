package node

import (
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// isHome reports whether the node keeps responses for a cluster.
func (n *Node) isHome() bool { return n.gossip != nil && len(n.mirrors.list()) > 0 }

// copiedTimeout is how long a probe waits for the copies that are queued. Kubernetes gives it a second.
const copiedTimeout = 500 * time.Millisecond

// copied reports whether the responses from before the call are at their homes.
func (n *Node) copied() bool {
	ctx, cancel := context.WithTimeout(context.Background(), copiedTimeout)
	defer cancel()
	return !n.isHome() || n.cache.AwaitHomes(ctx)
}

func (n *Node) copiesStatus() *registry.CopiesStatus {
	if !n.isHome() {
		return nil
	}
	h := n.cache.Homes()
	return &registry.CopiesStatus{Settled: h.Settled, Queued: h.Queued, WithoutRoom: h.WithoutRoom, Received: h.Copied, ReceivedBytes: h.CopiedBytes}
}

// handOverTimeout is how long a member may go on handing over after http.drain. With the default drain,
// it has then left the cluster within the 10 s after which Docker kills it.
const handOverTimeout = 3 * time.Second

// beginHandOver gives the responses of a member that is about to leave to their next homes, in the
// background and until ctx ends. Call finish once the mirrors answer no more requests.
func (n *Node) beginHandOver(ctx context.Context) (finish func()) {
	if !n.isHome() {
		return func() {}
	}
	closed, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		if left, tried := handOver(ctx, n.willLeave, n.cache.HandOver, closed); tried {
			n.logHandOver(left, ctx.Err() != nil && !n.cache.Homes().Settled)
		}
	}()
	return func() {
		close(closed)
		<-done
	}
}

// logHandOver reports the result. After a timeout, left lacks the responses that the cache has not looked at.
func (n *Node) logHandOver(left int, timedOut bool) {
	isHeir := func(m duty.Member) bool { return !m.Self && m.KeepsCopies() }
	switch {
	case !slices.ContainsFunc(n.gossip.Duties().Members(), isHeir):
		n.log.Info("no other member can take this node's responses")
	case left > 0 || timedOut:
		n.log.Warn("some responses may not have been handed over, and are lost to the cluster unless another member has them; "+
			"the others need free room, and a longer http.drain gives more time", "left", left, "timed_out", timedOut)
	default:
		n.log.Info("no response is left to hand over")
	}
}

// handOver makes one pass during the drain, and another when the mirrors are closed,
// for the responses that clients have fetched meanwhile.
func handOver(ctx context.Context, willLeave func() bool, pass func(context.Context) int, closed <-chan struct{}) (left int, tried bool) {
	if willLeave() {
		left, tried = pass(ctx), true
	}
	<-closed
	if willLeave() && ctx.Err() == nil {
		left, tried = pass(ctx), true
	}
	return left, tried
}
