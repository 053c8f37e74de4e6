package gossip

import (
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/registry"
)

const (
	// pieceBytes is the size of the pieces of a long copy. A record that takes
	// more than twice as much memory is sent in pieces.
	pieceBytes = 64 << 10
	// longestCopy bounds the bytes of one copy. It is twice the default of a
	// registry's max_bytes. Each node fetches a longer record itself.
	longestCopy = 64 << 20
	// mostLongBytes bounds the memory of the records that wait to be sent in
	// pieces on one stream. A peer is better off asking the registry than
	// waiting behind more.
	mostLongBytes = 128 << 20
	// mostWaiting bounds the questions and answers that wait on one stream, and
	// likewise the pushes.
	mostWaiting = 4 * mostQuestions
	// mostAtOnce is how many frames the driver sends before it turns to other
	// events.
	mostAtOnce = 256
)

// A link has what concerns copies on one stream. Frames about copies wait here
// until the stream has room, because the stream's queue is for invalidations and
// heartbeats. An entry is read only when its turn has come.
type link struct {
	conn   protocol.Conn
	stream *transport.Stream

	exchange  []outgoing // questions and answers, which go first
	pushes    []outgoing
	long      []*longCopy // their heads are sent; the pieces follow in this order
	longBytes int         // the memory of their records
	resuming  bool        // a goroutine waits for room
	turns     *turns

	arriving []*arrivingCopy // the peer's long copies whose heads have come
	lastPush chan struct{}   // closed when the last of them that was pushed is delivered or dropped; nil: none has come
	compared uint64          // see remembering

	clock           peerClock
	opened, stamped protocol.Time // when the stream opened, and when it got the last stamp
}

// An outgoing is a frame, or stands for a copy or a list that has yet to be read.
type outgoing struct {
	frame  []byte
	kind   byte // without a frame: kindCopy or kindPush
	number uint64
	ask    registry.Ask
	list   *leavingList
	pack   func(dst []byte) []byte // see [Node.SendParcels]

	hasTurn   bool   // sending it ends one of link.turns
	skipsDisk bool   // memory had the copy; if that cannot be sent after all, the question is answered anew
	done      func() // called after the copy was read; may be nil
}

// A longCopy is an entry that is sent in pieces.
type longCopy struct {
	entry    registry.Entry
	encoding bool
	encoded  bool
	rest     []byte
	hasTurn  bool
}

func (d *driver) openLink(conn protocol.Conn, s *transport.Stream) {
	l := &link{conn: conn, stream: s, opened: d.now(), turns: newTurns()}
	d.links[conn] = l
	l.sendStamp(l.opened)
}

// sendSoon sends a question or an answer as soon as the stream has room.
func (d *driver) sendSoon(l *link, o outgoing) {
	l.exchange = append(l.exchange, o)
	d.sendWaiting(l)
}

// sendWaiting sends what waits on a link while its stream has room, and arranges
// for the rest to follow.
func (d *driver) sendWaiting(l *link) {
	for sent := 0; d.links[l.conn] == l && !l.resuming; sent++ {
		if len(l.exchange) == 0 && len(l.pushes) == 0 && (len(l.long) == 0 || !d.encode(l, l.long[0])) {
			return
		}
		switch {
		case sent == mostAtOnce || !l.stream.HasRoom():
			d.resumeLater(l)
		case len(l.exchange) > 0:
			d.sendOutgoing(l, shift(&l.exchange))
		case len(l.pushes) > 0:
			d.sendOutgoing(l, shift(&l.pushes))
		default:
			l.sendPiece()
		}
	}
}

func (d *driver) resumeLater(l *link) {
	l.resuming = true
	n := d.Node
	n.wg.Go(func() {
		if l.stream.AwaitRoom() {
			n.onDriver(func(d *driver) { l.resuming = false; d.sendWaiting(l) })
		}
	})
}

// shift takes the first element off a list.
func shift[T any](list *[]T) T {
	first := (*list)[0]
	clear((*list)[:1])
	if *list = (*list)[1:]; len(*list) == 0 {
		*list = nil
	}
	return first
}

// send queues a frame on a stream that has room.
func (l *link) send(frame []byte) { gapless{l.stream}.Send(frame) }

func (d *driver) sendOutgoing(l *link, o outgoing) {
	if o.done != nil {
		defer o.done()
	}
	switch {
	case o.frame != nil:
		l.send(o.frame)
	case o.list != nil:
		d.sendPage(l, o)
	case o.pack != nil:
		d.sendParcels(l, o)
	case d.sendCopy(l, o):
	case o.skipsDisk:
		d.answerLater(l, o.number, o.ask)
	case o.kind == kindCopy:
		l.send(appendNone(nil, o.number))
	}
}

// sendCopy sends a peer this node's copy of a key, if it suits the question.
// Just before the copy or its head, it shows the peer what this node has logged.
// The receiver judges the copy by that, so no later state may come in between.
func (d *driver) sendCopy(l *link, o outgoing) bool {
	d.step(protocol.Show{Conn: l.conn})
	f := copyFrame{kind: o.kind, number: o.number, ask: o.ask, read: l.clock.reached(d.now())}
	defer func() {
		if o.hasTurn && f.kind != kindHead {
			l.turns.end()
		}
	}()
	var ok bool
	if f.copy, ok = d.local.Copy(o.ask); !ok || !f.copy.Suits(o.ask) {
		return false
	}
	f.ask.Key = f.copy.Key // it differs only for an implicit purge and a negotiation
	f.copy.Fresh = f.copy.Fresh && d.Synced()
	if rec := f.copy.Record; rec != nil && rec.Size() > 2*pieceBytes {
		if f.read == 0 || !o.hasTurn && l.longBytes >= d.roomFor(rec) { // a peer without stamps knows no pieces
			return false
		}
		f.kind = kindHead
		l.long, l.longBytes = append(l.long, &longCopy{entry: f.copy.Entry, hasTurn: o.hasTurn}), l.longBytes+rec.Size()
	}
	l.send(appendCopy(nil, &f))
	return true
}

// roomFor returns behind how many bytes of long copies a record may wait.
func (d *driver) roomFor(rec *registry.Record) int {
	if rec.Kind == registry.KindResponse {
		return min(mostLongBytes, d.local.MostSending())
	}
	return mostLongBytes
}

// encode reports whether a long copy is encoded. If not, it has that done in
// another goroutine.
func (d *driver) encode(l *link, c *longCopy) bool {
	if !c.encoding {
		c.encoding = true
		n := d.Node
		n.wg.Go(func() {
			data := registry.AppendEntry(nil, &c.entry)
			if len(data) > longestCopy {
				data = nil
			}
			n.onDriver(func(d *driver) { c.rest, c.encoded = data, true; d.sendWaiting(l) })
		})
	}
	return c.encoded
}

func (l *link) sendPiece() {
	c := l.long[0]
	piece := c.rest[:min(len(c.rest), pieceBytes)]
	c.rest = c.rest[len(piece):]
	l.send(appendPiece(nil, uint64(len(c.rest)), piece))
	if len(c.rest) == 0 {
		l.longBytes -= shift(&l.long).entry.Record.Size()
		if c.hasTurn {
			l.turns.end()
		}
	}
}
