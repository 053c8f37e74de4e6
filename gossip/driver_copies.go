package gossip

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

const (
	// fillLimit bounds the time that a node spends on a peer's question, since
	// the peer may have given up long ago.
	fillLimit = time.Minute
	// slowRecall is the time after which a node tells a peer that it is still reading its disk.
	slowRecall = 100 * time.Millisecond
	// mostFills is how many keys a node fetches from registries for peers at
	// the same time.
	mostFills = 1024
	// mostQuestions bounds this node's questions that are not answered yet.
	mostQuestions = 16384
)

// reconnectTimeout is how long patient questions wait for a peer whose stream has ended while it
// worked on one. A busy peer can be silent for so long that its stream is closed.
// Tests on busy machines extend it.
var reconnectTimeout = 10 * time.Second

// questions has this node's questions for copies to its peers, and counts its
// work on theirs.
type questions struct {
	open  map[uint64]*question // by their numbers
	last  uint64               // the number of the last one
	fills int                  // how many keys this node is fetching for peers

	interrupted map[protocol.NodeID]time.Time // see reconnectTimeout
}

// A question is one that not all peers have answered yet.
type question struct {
	frame func(number uint64) []byte
	ofAll bool
	list  *arrivingList // nil: the question is for a record

	fewAnswers bool // see the constant

	only    []protocol.NodeID // with ofAll, no other peers are asked; nil: all are
	purges  bool              // see [registry.Ask]; a copy that must be ignored counts as lost
	patient bool              // a client has no other source for its response
	missed  []protocol.NodeID // the peers for which a patient question is to be repeated; read this only after answers is closed

	conns   map[protocol.Conn]protocol.NodeID // the streams of peers that have not answered
	sent    bool                              // to some peer; read this only after answers is closed
	asked   protocol.Time
	answers chan copyAnswer // closed when no more answers will come
	lost    bool            // a stream ended before its answer, or was not ready; read this only after answers is closed
	closed  atomic.Bool     // answers is closed, and the driver has forgotten the question
}

func (q *question) close() {
	q.closed.Store(true)
	close(q.answers)
}

// A copyAnswer says that the peer is asking the registry or sending a long
// copy, or it has the copy.
type copyAnswer struct {
	peer    protocol.NodeID
	filling bool
	copy    registry.Copy
	began   registry.Position
	read    protocol.Time // on this node's clock; the peer read the copy no earlier
}

// ask sends a question to one node, or to all if q.ofAll is set.
func (d *driver) ask(q *question, of protocol.NodeID) (number uint64) {
	d.questions.last++
	number, q.asked = d.questions.last, d.now()
	if len(d.questions.open) < mostQuestions {
		for conn, l := range d.links {
			peer, ready := d.core.Peer(conn)
			if !q.isFor(peer, of) {
				continue
			}
			if !ready {
				q.lost = true
				continue
			}
			if len(l.exchange) < mostWaiting {
				d.sendSoon(l, outgoing{frame: q.frame(number)})
				q.conns[conn], q.sent = peer, true
				delete(d.questions.interrupted, peer)
			}
		}
	}
	for peer, at := range d.questions.interrupted {
		if time.Since(at) > reconnectTimeout {
			delete(d.questions.interrupted, peer)
		} else if q.patient && q.isFor(peer, of) {
			q.missed = append(q.missed, peer)
		}
	}
	if len(q.conns) == 0 {
		q.close()
		return number
	}
	d.questions.open[number] = q
	return number
}

func (q *question) isFor(peer, of protocol.NodeID) bool {
	if q.ofAll {
		return q.only == nil || slices.Contains(q.only, peer)
	}
	return peer == of
}

// pass passes on a peer's answer to a question.
func (all *questions) pass(number uint64, conn protocol.Conn, answer copyAnswer) {
	if q := all.open[number]; q != nil && q.conns[conn] != 0 {
		select {
		case q.answers <- answer:
		default: // the queue is full, so the caller has enough answers
		}
	}
}

// answered notes that no further answer to a question will come on a stream.
func (all *questions) answered(number uint64, conn protocol.Conn) {
	q := all.open[number]
	if q == nil || q.conns[conn] == 0 {
		return
	}
	if delete(q.conns, conn); len(q.conns) == 0 {
		delete(all.open, number)
		q.close()
	}
}

// streamEnded gives up the questions that were asked on a stream.
func (all *questions) streamEnded(conn protocol.Conn) {
	for number, q := range all.open {
		peer, asked := q.conns[conn]
		q.lost = q.lost || asked
		if asked && q.patient {
			q.missed = append(q.missed, peer)
			all.interrupted[peer] = time.Now()
		}
		all.answered(number, conn)
	}
}

// answerPeer answers a peer's question: at once if this node has a suitable
// copy in memory or surely has none, and otherwise when the registry has answered, or the disk if any
// copy will do.
func (d *driver) answerPeer(l *link, number uint64, a registry.Ask) {
	if len(l.exchange) >= mostWaiting {
		return // the peer reads nothing, and gives up after acceptWithin
	}
	if d.local.Lacks(a) {
		d.sendSoon(l, outgoing{frame: appendNone(nil, number)})
		return
	}
	if diskMayHaveNewer := a.Negotiates() && d.questions.fills < mostFills; !diskMayHaveNewer {
		cp, ok := d.local.Copy(a)
		onlyFetches := a.ImplicitPurge && cp.Record == nil // the disk may have a copy, too
		if ok && cp.Suits(a) && !onlyFetches {
			d.sendSoon(l, outgoing{kind: kindCopy, number: number, ask: a, skipsDisk: true}) // memory may evict it meanwhile
			return
		}
	}
	d.answerLater(l, number, a)
}

// answerLater answers a peer's question after a fetch, or a read from disk.
func (d *driver) answerLater(l *link, number uint64, a registry.Ask) {
	if a.ImplicitPurge && d.questions.fills >= mostFills {
		return // the peer asks again, unless it hears that there is no copy
	}
	helps := a.Any || d.Synced()
	if !helps || d.questions.fills >= mostFills {
		d.sendSoon(l, outgoing{frame: appendNone(nil, number)})
		return
	}
	d.questions.fills++
	if !a.Any {
		d.sendSoon(l, outgoing{frame: appendFilling(nil, number)})
	}
	n := d.Node
	n.wg.Go(func() {
		ctx, cancel := context.WithTimeout(n.ctx, fillLimit)
		hasTurn := false
		if a.Negotiates() { // the peer's client would get an error or an older copy, and had better wait for a busy disk
			promise := func() { n.onDriver(func(d *driver) { d.sendSoon(l, outgoing{frame: appendFilling(nil, number)}) }) }
			defer time.AfterFunc(slowRecall, promise).Stop()
			hasTurn = l.turns.await(ctx, promise, func() bool { _, ok := n.local.Copy(a); return ok })
		}
		// A mirror's client, whose question has headers, would take an older copy for the origin's answer.
		if a.Any {
			if hasTurn || !a.Negotiates() {
				n.local.Recall(ctx, a)
			}
		} else if filled, failure := n.fill(ctx, a); failure.Status != 0 {
			cancel()
			n.onDriver(func(d *driver) {
				d.questions.fills--
				d.sendSoon(l, outgoing{frame: appendFailure(nil, number, failure)})
			})
			return
		} else if filled || a.Headers == "" {
			a.Younger = -1 // whatever the registry has just said is young enough
		}
		skipsDisk := a.Negotiates() && !hasTurn && ctx.Err() == nil
		n.onDriver(func(d *driver) {
			d.questions.fills--
			d.sendSoon(l, outgoing{kind: kindCopy, number: number, ask: a, hasTurn: hasTurn, skipsDisk: skipsDisk, done: cancel})
		})
	})
}

// fill tells a failure only for the question of a mirror's client. Another one gets the old copy.
func (n *Node) fill(ctx context.Context, a registry.Ask) (bool, registry.OriginFailure) {
	if a.Headers != "" {
		return n.local.FillOrFail(ctx, a)
	}
	return n.local.Fill(ctx, a), registry.OriginFailure{}
}

// push sends the fresh copies of some keys to all peers, or to [registry.Ask.Member]. A peer that gets none has
// the invalidation of the key nevertheless, and asks. Before its first
// stamp, a peer could not tell the age of a pushed copy.
func (d *driver) push(asks []registry.Ask) {
	for conn, l := range d.links {
		peer, ready := d.core.Peer(conn)
		if !ready || l.clock.stamp == 0 {
			continue
		}
		for _, a := range asks {
			if (a.Member == 0 || a.Member == uint64(peer)) && len(l.pushes) < mostWaiting {
				a.Younger, a.Any, a.Member = -1, false, 0
				l.pushes = append(l.pushes, outgoing{kind: kindPush, ask: a})
			}
		}
		d.sendWaiting(l)
	}
}
