package gossip

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// An arrivingCopy is a peer's copy, together with what this node made of it when
// the copy or its head came.
type arrivingCopy struct {
	copyFrame
	peer   protocol.NodeID
	began  registry.Position // see judgeCopy
	wanted bool

	pieces [][]byte
	bytes  int
	over   chan struct{} // of a long one: closed when it is delivered or dropped
}

// mostArriving is more long copies than a peer lets wait.
const mostArriving = 2 * mostLongBytes / (2 * pieceBytes)

// receiveCopyFrame handles a frame about copies.
func (d *driver) receiveCopyFrame(conn protocol.Conn, data []byte) {
	l := d.links[conn]
	if l == nil {
		return
	}
	f, err := parseCopyFrame(data)
	peer, ready := d.core.Peer(conn)
	switch {
	case err != nil:
	case f.kind == kindStamp:
		l.clock.note(protocol.Time(f.number), d.now())
	case f.kind == kindPiece:
		err = d.receivePiece(l, f)
	case f.kind == kindCopy, f.kind == kindPush, f.kind == kindHead:
		err = d.receiveCopy(l, &arrivingCopy{copyFrame: f, peer: peer, wanted: ready})
	case !ready:
	case f.kind == kindAsk:
		d.answerPeer(l, f.number, f.ask)
	case f.kind == kindFilling:
		d.questions.pass(f.number, conn, copyAnswer{filling: true})
	case f.copy.Failure.Status != 0:
		d.questions.pass(f.number, conn, copyAnswer{copy: f.copy})
		fallthrough
	default:
		d.questions.answered(f.number, conn)
	}
	d.closeIfBroken(l, err)
}

func (d *driver) closeIfBroken(l *link, err error) {
	if err != nil {
		d.closeBroken(l.stream, err)
		delete(d.links, l.conn)
	}
}

// receiveCopy handles a copy, or the head of a long one.
func (d *driver) receiveCopy(l *link, c *arrivingCopy) error {
	q := d.questions.open[c.number]
	if q != nil {
		c.read = max(c.read, q.asked)
	} else if c.number != 0 {
		c.wanted = false
	}
	if c.wanted = c.wanted && c.read != 0; c.wanted { // otherwise its age is unknown
		c.began, c.wanted = d.judgeCopy(l, c.peer)
	}
	if q != nil && q.purges && !c.wanted {
		q.lost = true
	}
	if c.kind != kindHead {
		d.deliver(l, c)
		return nil
	}
	if len(l.arriving) == mostArriving {
		return fmt.Errorf("more than %d copies are begun and not finished", mostArriving)
	}
	l.arriving, c.over = append(l.arriving, c), make(chan struct{})
	if c.number == 0 {
		l.lastPush = c.over
	}
	if c.wanted {
		d.questions.pass(c.number, l.conn, copyAnswer{filling: true})
	} else {
		d.questions.answered(c.number, l.conn)
	}
	return nil
}

// receivePiece adds a piece to the oldest long copy. Another goroutine decodes
// the finished copy.
func (d *driver) receivePiece(l *link, f copyFrame) error {
	if len(l.arriving) == 0 {
		return errors.New("a piece of a copy that has no head")
	}
	c := l.arriving[0]
	if c.bytes += len(f.piece); c.bytes > longestCopy {
		return fmt.Errorf("a copy of more than %d bytes", longestCopy)
	}
	if c.wanted {
		c.pieces = append(c.pieces, f.piece)
	}
	if f.number > 0 {
		return nil
	}
	shift(&l.arriving)
	if !c.wanted || c.bytes == 0 {
		close(c.over)
		d.questions.answered(c.number, l.conn)
		return nil
	}
	n := d.Node
	n.wg.Go(func() {
		err := c.setEntry(bytes.Join(c.pieces, nil))
		n.onDriver(func(d *driver) {
			c.wanted = err == nil
			d.deliver(l, c)
			close(c.over)
			d.closeIfBroken(l, err)
		})
	})
	return nil
}

// deliver gives a whole copy to the cache if it was pushed, and otherwise to the
// caller that asked for it.
func (d *driver) deliver(l *link, c *arrivingCopy) {
	c.copy.From = d.members.nameOf(c.peer)
	answer := copyAnswer{peer: c.peer, copy: c.copy, began: c.began, read: c.read}
	switch {
	case !c.wanted:
	case c.number == 0:
		d.local.Offer(answer.current(d.now), c.ask.Source, c.began)
	default:
		d.questions.pass(c.number, l.conn, answer)
	}
	d.questions.answered(c.number, l.conn)
}

// current returns the copy with the age that it has by the node's clock.
func (a copyAnswer) current(now func() protocol.Time) registry.Copy {
	a.copy.At = time.Now() // read first, so that no time is missing from the age
	a.copy.Age += time.Duration(max(now()-a.read, 0))
	return a.copy
}

// judgeCopy returns the position at which a copy that a peer sends now counts
// as fetched. That is just before this node applied the first record that the
// peer had not logged. So the cache can judge the copy like any fetch that
// began then. If the position cannot be determined, ok is false, and the copy
// must be ignored.
func (d *driver) judgeCopy(l *link, peer protocol.NodeID) (began registry.Position, ok bool) {
	upto := func(origin, epoch uint64) uint64 {
		return d.core.LoggedBy(peer, protocol.EpochID{Origin: protocol.NodeID(origin), Epoch: epoch})
	}
	return d.local.BeganOn(&l.compared, upto)
}
