package simulator

import (
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/model/ownership"
)

// A link is one direction of the connection between two nodes.
type link struct {
	cut    bool
	noTCP  bool          // streams are cut, and datagrams pass
	narrow bool          // a stream gets stuck at a large frame, as in an MTU black hole
	slow   protocol.Time // added to the delay of everything that it carries
	lossy  float64       // percent of datagrams lost
}

func (l *link) blocksStreams() bool { return l.cut || l.noTCP }

func (s *sim) link(from, to *node) *link {
	at := [2]int{from.number, to.number}
	l := s.links[at]
	if l == nil {
		l = &link{lossy: 1}
		s.links[at] = l
	}
	return l
}

// A stream is one end of a connection. Its frames arrive in order.
type stream struct {
	number      protocol.Conn
	from        *node // the end that sends on it
	life        int   // the life of from in which the stream began
	peer        *stream
	line        []func()                // what is under way, in order
	planned     int                     // how many arrivals are scheduled; each delivers what is then first in line
	last        protocol.Time           // when the last of them is due
	told, heard *ownership.Announcement // the last ones sent and received at this end
	closed      bool
	stuck       bool // nothing that is sent from now on will arrive
	lost        bool // nothing that is under way will arrive
}

const mostStuck = 200 // how many frames wait on a cut link before the stream drops the next

// dial connects two nodes, unless they cannot reach each other. With ordered, an operator
// wants their clusters to unite.
func (s *sim) dial(from, to *node, ordered bool) {
	if from == to && s.chance(90) {
		return
	}
	s.after(s.delay(from, to), func() {
		if !from.up || !to.up || s.link(from, to).blocksStreams() || s.link(to, from).blocksStreams() || from.paused || to.paused {
			return
		}
		keys := common(from, to)
		if len(keys) == 0 && len(from.keys) > 0 {
			return
		}
		if s.Break == BreakKeysUnseen {
			keys = nil
		}
		s.conns += 2
		a := &stream{number: protocol.Conn(s.conns), from: from, life: from.life}
		b := &stream{number: protocol.Conn(s.conns + 1), from: to, life: to.life, peer: a}
		a.peer = b
		from.streams[a.number], to.streams[b.number] = a, b
		hello := from.hello()
		from.step(protocol.Connected{Conn: a.number, Peer: to.hello(), Dialed: true, Redialed: !from.joins(to) && !ordered,
			Unsought: !from.seeks(to), Ordered: ordered, Keys: keys})
		if to.up && to.life == b.life {
			to.step(protocol.Connected{Conn: b.number, Peer: hello, Unsought: !to.seeks(from), Keys: keys})
		}
	})
}

func (s *sim) delay(from, to *node) protocol.Time {
	d := 200*protocol.Millisecond/1000 + s.upTo(2*protocol.Millisecond) + s.link(from, to).slow
	if s.chance(1) {
		d += s.upTo(100 * protocol.Millisecond)
	}
	return d
}

// send delivers a frame to the other end, after the frames sent before.
func (s *sim) send(a *stream, f protocol.Frame) {
	b := a.peer
	a.stuck = a.stuck || s.link(a.from, b.from).narrow && s.isLarge(f)
	if f = a.from.written(s.coded(f)); f == nil {
		return
	}
	arrive := func() {
		if n := b.from; n.up && n.life == b.life && !b.closed && !a.lost {
			n.step(protocol.Received{Conn: b.number, Frame: f})
		}
	}
	s.transmit(a, arrive)
}

// written returns a frame as the node's program would write it, or nil if a deliberate
// fault leaves the frame out.
func (n *node) written(f protocol.Frame) protocol.Frame {
	if _, fence := f.(protocol.Fence); fence && n.s.Break == BreakFenceUntold {
		return nil
	}
	state, ok := f.(protocol.State)
	if !ok || n.s.Break != BreakUnsyncedUntold {
		return f
	}
	state.Unsynced = false
	return state
}

// transmit delivers something after everything that is already under way. On a
// cut link it waits until the link heals, unless the stream is closed before.
func (s *sim) transmit(a *stream, arrive func()) {
	if a.stuck {
		return
	}
	cut := s.link(a.from, a.peer.from).blocksStreams()
	if cut && len(a.line) >= mostStuck {
		s.result.Faults["queue full"]++
		a.from.step(protocol.Overflowed{Conn: a.number})
		return
	}
	a.line = append(a.line, arrive)
	if !cut {
		s.plan(a)
	}
}

// plan schedules an arrival. If the link is cut at that time, nothing arrives.
func (s *sim) plan(a *stream) {
	b := a.peer
	a.planned++
	a.last = max(a.last+1, s.now+s.delay(a.from, b.from))
	s.after(a.last-s.now, func() {
		if a.planned--; s.link(a.from, b.from).blocksStreams() {
			return
		}
		arrive := a.line[0]
		a.line = a.line[1:]
		arrive()
	})
}

// healed schedules the arrival of what waited on the streams of a link.
func (s *sim) healed(from, to *node) {
	for _, a := range from.inOrder() {
		if a.peer.from != to {
			continue
		}
		for range len(a.line) - a.planned {
			s.plan(a)
		}
	}
}

// close ends a stream: at this end at once, and at the other end when it learns
// of that.
func (s *sim) close(a *stream) {
	if a.closed {
		return
	}
	a.closed = true
	delete(a.from.streams, a.number)
	b := a.peer
	s.transmit(a, func() {
		if n := b.from; n.up && n.life == b.life && !b.closed {
			b.closed = true
			delete(n.streams, b.number)
			n.step(protocol.Disconnected{Conn: b.number})
		}
	})
}

// gossip sends a record to some nodes, to which it may come late, twice or not
// at all.
func (s *sim) gossip(from *node, r protocol.Record) {
	for range 2 {
		to := s.nodes[s.rng.IntN(len(s.nodes))]
		l := s.link(from, to)
		if to == from || l.cut || s.chance(l.lossy) {
			continue
		}
		times := 1
		if s.chance(5) {
			times = 2
		}
		for range times {
			s.after(s.delay(from, to)+s.upTo(50*protocol.Millisecond), func() {
				if to.up {
					to.hint(r)
				}
			})
		}
	}
}
