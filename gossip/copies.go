package gossip

import (
	"context"
	"iter"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// acceptWithin is how long the owner of a key may take to answer, or to say
// that it is asking the registry. Tests on busy machines extend it.
var acceptWithin = 30 * time.Millisecond

const (
	askAgainAfter = 5 * time.Millisecond  // while a stream is being replaced
	reconnectPoll = 50 * time.Millisecond // see reconnectTimeout

	// Up to mostAnswers to one question wait for its caller, and further ones are dropped. Room for them takes
	// much memory, so a question to one peer has fewAnswers. That peer may have two streams, and says at most twice
	// on each that a copy follows. Only a negotiation has it say so again and again.
	mostAnswers, fewAnswers = 64, 6
)

// Owns implements cache.Members.
func (n *Node) Owns(k registry.Key) bool {
	owner := n.owner(k)
	return owner == 0 || owner == n.self()
}

// Fetch implements cache.Members.
func (n *Node) Fetch(ctx context.Context, a registry.Ask) (cp registry.Copy, began registry.Position, ok bool) {
	of := protocol.NodeID(a.Member)
	if of == 0 {
		of = n.peerToAsk(a.Owner)
	}
	if !a.Any && of == 0 {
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
	q := questionFor(a)
	defer n.begin(q, of)()
	accept := time.NewTimer(max(acceptWithin, ownership.Leisure(ctx)))
	defer accept.Stop()
	late := accept.C
	if a.Any || ownership.IsPatient(ctx) {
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
			case answer.copy.Failure.Status != 0:
				return answer.copy, 0, false, false
			default:
				return answer.current(n.now), answer.began, true, false
			}
		case <-late:
			if !ownership.Hedge(ctx) {
				return cp, 0, false, false
			}
		case <-ctx.Done():
			return cp, 0, false, false
		case <-n.ctx.Done():
			return cp, 0, false, false
		}
	}
}

// questionFor returns a question for the copy of a record.
func questionFor(a registry.Ask) *question {
	q := &question{ofAll: a.Any && !a.OwnerOnly && a.Member == 0, purges: a.ImplicitPurge, frame: func(number uint64) []byte { return appendAsk(nil, number, a) }}
	q.fewAnswers = !q.ofAll && !a.Negotiates()
	return q
}

// begin sends a question. The caller must call done when it no longer waits for
// answers.
func (n *Node) begin(q *question, of protocol.NodeID) (done func()) {
	room := mostAnswers
	if q.fewAnswers {
		room = fewAnswers
	}
	q.conns, q.answers = map[protocol.Conn]protocol.NodeID{}, make(chan copyAnswer, room)
	var number uint64 // used by the driver's goroutine only
	n.onDriver(func(d *driver) { number = d.ask(q, of) })
	return func() {
		if !q.closed.Load() {
			n.onDriver(func(d *driver) { delete(d.questions.open, number) })
		}
	}
}

// Copies implements cache.Members.
func (n *Node) Copies(ctx context.Context, a registry.Ask) (list []registry.PeerCopy) {
	for cp := range n.EachCopy(ctx, a) {
		if cp.Key != (registry.Key{}) {
			list = append(list, registry.PeerCopy{Name: cp.From, Copy: cp})
		}
	}
	return list
}

// EachCopy yields the peers' copies as they come, each with the position that [Node.Fetch] would return.
// A copy without a key says that a peer has begun to send a long one, is still looking for it, or will be asked again.
func (n *Node) EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	return func(yield func(registry.Copy, registry.Position) bool) {
		var missed []protocol.NodeID
		for {
			q := questionFor(a)
			q.only, q.patient = missed, a.Negotiates() && a.Younger < 0
			if !n.collect(ctx, q, 0, yield) || len(q.missed) == 0 {
				return
			}
			if q.sent && !yield(registry.Copy{}, 0) {
				return
			}
			missed = q.missed
			if retry.Sleep(ctx, reconnectPoll) != nil {
				return
			}
		}
	}
}

// collect sends a question and yields its answers. It reports whether it has seen their end.
func (n *Node) collect(ctx context.Context, q *question, of protocol.NodeID, yield func(registry.Copy, registry.Position) bool) bool {
	defer n.begin(q, of)()
	for {
		select {
		case answer, open := <-q.answers:
			if !open || !yield(answer.current(n.now), answer.began) {
				return !open
			}
		case <-ctx.Done():
			return false
		case <-n.ctx.Done():
			return false
		}
	}
}

// Others returns the ids of the other members, also of those that are away.
func (n *Node) Others() (ids []uint64) {
	for _, m := range n.members.staying() {
		if m.ID != n.self() {
			ids = append(ids, uint64(m.ID))
		}
	}
	return ids
}

// CopiesOf is [Node.Copies] for one member. Unless that has answered, an empty list proves nothing.
func (n *Node) CopiesOf(ctx context.Context, member uint64, a registry.Ask) (list []registry.PeerCopy, answered bool) {
	a.OwnerOnly = true
	q := questionFor(a)
	ended := n.collect(ctx, q, protocol.NodeID(member), func(cp registry.Copy, _ registry.Position) bool {
		if cp.Key != (registry.Key{}) {
			list = append(list, registry.PeerCopy{Name: cp.From, Copy: cp})
		}
		return true
	})
	return list, ended && q.sent && !q.lost
}

// Push implements cache.Members.
func (n *Node) Push(asks []registry.Ask) { n.onDriver(func(d *driver) { d.push(asks) }) }
