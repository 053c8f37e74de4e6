package gossip

import (
	"context"
	"iter"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/duty"
	"github.com/edgecache/edgecache/registry"
)

// acceptWithin is how long the owner of a key may take to answer, or to say
// that it is asking the registry. Tests on busy machines extend it.
var acceptWithin = 30 * time.Millisecond

const (
	askAgainAfter = 5 * time.Millisecond // while a stream is being replaced
	mostAnswers   = 64                   // to one question; further ones are dropped
)

// sparesNewURLs is the first minor version whose owners leave the first fetch of a mirror's URL to
// the node that asks. An earlier one fetches it, and so uses up a URL that works only once.
const sparesNewURLs = 8

// Owns implements cache.Cluster.
func (n *Node) Owns(k registry.Key) bool {
	owner := n.owner(k)
	return owner == 0 || owner == n.self()
}

// Fetch implements cache.Cluster.
func (n *Node) Fetch(ctx context.Context, a registry.Ask) (cp registry.Copy, began registry.Position, ok bool) {
	of := n.peerToAsk(a.Owner)
	newURL := a.Headers != "" && a.Younger < 0
	if !a.Any && (of == 0 || newURL && n.peers.minorOf(of) < sparesNewURLs) {
		return cp, 0, false
	}
	since := time.Now()
	for {
		var again bool
		if cp, began, ok, again = n.fetchFrom(ctx, of, a); !again || time.Since(since) > acceptWithin {
			return cp, began, ok
		}
		select {
		case <-time.After(askAgainAfter): // another stream is about to replace the one that ended
		case <-ctx.Done():
			return cp, 0, false
		case <-n.ctx.Done():
			return cp, 0, false
		}
	}
}

// fetchFrom asks once. again says that a stream ended or was not ready yet, so
// that another try may succeed.
func (n *Node) fetchFrom(ctx context.Context, of protocol.NodeID, a registry.Ask) (cp registry.Copy, began registry.Position, ok, again bool) {
	q, done := n.beginAsk(of, a)
	defer done()
	accept := time.NewTimer(max(acceptWithin, duty.Leisure(ctx)))
	defer accept.Stop()
	late := accept.C
	if a.Any || duty.IsPatient(ctx) {
		late = nil
	}
	for {
		select {
		case answer, open := <-q.answers:
			switch {
			case !open:
				return cp, 0, false, q.lost
			case answer.filling:
				late = nil
			default:
				return answer.current(n.now), answer.began, true, false
			}
		case <-late:
			return cp, 0, false, false
		case <-ctx.Done():
			return cp, 0, false, false
		case <-n.ctx.Done():
			return cp, 0, false, false
		}
	}
}

// beginAsk begins a question for the copy of a record.
func (n *Node) beginAsk(of protocol.NodeID, a registry.Ask) (q *question, done func()) {
	q = &question{ofAll: a.Any && !a.OwnerOnly, frame: func(number uint64) []byte { return appendAsk(nil, number, a) }}
	return q, n.begin(q, of)
}

// begin sends a question. The caller must call done when it no longer waits for
// answers.
func (n *Node) begin(q *question, of protocol.NodeID) (done func()) {
	q.conns, q.answers = map[protocol.Conn]bool{}, make(chan copyAnswer, mostAnswers)
	var number uint64 // used by the driver's goroutine only
	n.onDriver(func(d *driver) { number = d.ask(q, of) })
	return func() { n.onDriver(func(d *driver) { delete(d.questions.open, number) }) }
}

// Copies implements cache.Cluster.
func (n *Node) Copies(ctx context.Context, a registry.Ask) (list []registry.PeerCopy) {
	for cp := range n.EachCopy(ctx, a) {
		if cp.Key != (registry.Key{}) {
			list = append(list, registry.PeerCopy{Name: cp.From, Copy: cp})
		}
	}
	return list
}

// EachCopy yields the peers' copies as they come, each with the position that [Node.Fetch] would return.
// A copy without a key says that a peer has begun to send a long one, or is still looking for it.
func (n *Node) EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	return func(yield func(registry.Copy, registry.Position) bool) {
		q, done := n.beginAsk(0, a)
		defer done()
		for {
			select {
			case answer, open := <-q.answers:
				if !open || !yield(answer.current(n.now), answer.began) {
					return
				}
			case <-ctx.Done():
				return
			case <-n.ctx.Done():
				return
			}
		}
	}
}

// Push implements cache.Cluster.
func (n *Node) Push(asks []registry.Ask) { n.onDriver(func(d *driver) { d.push(asks) }) }
