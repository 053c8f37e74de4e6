package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// ErrLeftBehind is the error of a member that has left its cluster with responses that no other has taken.
var ErrLeftBehind = errors.New("responses are left behind")

const (
	// handOverTimeout is how long a member may go on handing over after a signal and http.drain. With the default
	// drain, it has then left the cluster within the 10 s after which Docker kills it.
	handOverTimeout = 3 * time.Second
	// resultWait is how long a member that was told to forget itself waits for the command to read the result.
	resultWait = 2 * time.Second
)

// handOverProgress is what the status tells of a hand-over.
type handOverProgress struct {
	responses atomic.Int64
	left      atomic.Pointer[int] // nil: it has not finished
	told      atomic.Bool         // a status has had the result
}

func (n *Node) handOverStatus(done int) *registry.HandOverStatus {
	if !n.left.Load() {
		return nil
	}
	p := &n.handedOver
	s := &registry.HandOverStatus{Responses: int(p.responses.Load())}
	s.Done = min(done, s.Responses)
	if left := p.left.Load(); left != nil {
		s.Done, s.Finished, s.Left = s.Responses, true, *left
		p.told.Store(true)
	}
	return s
}

// beginHandOver gives the responses of a member that is about to leave to their next replicas, in the
// background and until ctx ends. Call finish once the mirrors answer no more requests.
func (n *Node) beginHandOver(ctx context.Context) (finish func() error) {
	if !n.isReplica() {
		return func() error { return nil }
	}
	closed, result := make(chan struct{}), make(chan error, 1)
	go func() {
		if n.left.Load() {
			n.handedOver.responses.Store(int64(n.cache.CountResponses(ctx)))
		}
		isDue := func() bool { return n.willLeave() && (n.left.Load() || !n.isRedundant(ctx)) }
		var err error
		if left, tried := handOver(ctx, isDue, n.cache.HandOver, closed); tried {
			err = n.concludeHandOver(left)
		}
		result <- err
	}()
	return func() error {
		close(closed)
		return <-result
	}
}

// isRedundant reports whether a member that may come back can leave without a hand-over, as in a rolling update.
func (n *Node) isRedundant(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return n.cache.IsRedundant(ctx)
}

// concludeHandOver reports the result. If the hand-over was cut short, left lacks the responses that the cache has not looked at.
func (n *Node) concludeHandOver(left int) (err error) {
	hasSuccessors := slices.ContainsFunc(n.gossip.Ownership().Members(), func(m ownership.Member) bool { return !m.Self && m.KeepsCopies() })
	replication, all := n.cache.Replication(), int(n.handedOver.responses.Load())
	switch {
	case !hasSuccessors && all == 0: // as when all members are stopped together
		left = 0
		n.log.Info("no other member can take this node's responses")
	case !hasSuccessors:
		left = all
		err = fmt.Errorf("%w: %d, because no other member can take them", ErrLeftBehind, left)
	case !replication.Settled && all > 0:
		left = max(left, all-replication.HandedOver)
		err = fmt.Errorf("%w: up to %d, because a signal or the loss of the cluster has ended the hand-over; start this node and remove it again", ErrLeftBehind, left)
	case !replication.Settled:
		err = fmt.Errorf("%w: the hand-over has ended early, and those that no other member has are lost to the cluster; "+
			"edgecache forget waits until all have moved, and a longer http.drain gives a signal more time", ErrLeftBehind)
	case left > 0:
		err = fmt.Errorf("%w: %d, for which the other members have no room; raise their store.max_bytes or add a member, then start this node and remove it again", ErrLeftBehind, left)
	default:
		n.log.Info("no response is left to hand over")
	}
	if err != nil {
		left = max(left, 1)
		n.log.Warn("some responses have not been handed over", "left", left, "timed_out", hasSuccessors && !replication.Settled)
	}
	n.handedOver.left.Store(&left)
	for began := time.Now(); n.left.Load() && !n.handedOver.told.Load() && time.Since(began) < resultWait; {
		time.Sleep(resultWait / 100)
	}
	if n.left.Load() { // another reader may have been first
		time.Sleep(resultWait / 2)
	}
	return err
}

// handOver makes one pass during the drain, and another when the mirrors are closed,
// for the responses that clients have fetched meanwhile.
func handOver(ctx context.Context, isDue func() bool, pass func(context.Context) int, closed <-chan struct{}) (left int, tried bool) {
	if isDue() {
		left, tried = pass(ctx), true
	}
	<-closed
	if ctx.Err() == nil && isDue() {
		left, tried = pass(ctx), true
	}
	return left, tried
}
