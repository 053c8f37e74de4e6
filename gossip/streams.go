package gossip

import (
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
)

// The transport calls the next four methods. For different streams it calls
// them at the same time.

// streamOpened gives a stream its number, and hands the stream to the core.
func (n *Node) streamOpened(s *transport.Stream) {
	said, err := protocol.ParseHello(s.Said())
	if err != nil {
		n.log.Error("gossip: this node's own hello is invalid", "err", err)
		s.Close()
		return
	}
	hello, err := protocol.ParseHello(s.Hello())
	if err != nil {
		n.log.Warn("gossip: a peer sent an invalid hello", "peer", s.RemoteAddr(), "err", err)
		s.Close()
		return
	}
	if n.streamless() {
		s.Close()
		return
	}
	if hello.Major == protocol.Major && hello.Minor < protocol.LeastMinor {
		n.refuseOutdated(s, hello)
		return
	}
	n.outdated.upgraded(hello)
	conn := n.peers.add(s, hello, n.newBodies(s))
	n.onDriver(func(d *driver) { d.openStream(conn, s, said, hello) })
	n.address.lookAgain()
}

func (n *Node) received(s *transport.Stream, data []byte) {
	from, ok := n.peers.of(s)
	if !ok {
		return
	}
	if len(data) > 0 && data[0] == kindBodies {
		if err := from.bodies.Receive(data); err != nil {
			from.bodies.Close()
			n.closeBroken(s, err)
		}
		return
	}
	if aboutCopies(data) {
		n.onDriver(func(d *driver) { d.receiveCopyFrame(from.conn, data) })
		return
	}
	if aboutLists(data) {
		n.onDriver(func(d *driver) { d.receiveListFrame(from.conn, data) })
		return
	}
	if aboutOwnership(data) {
		n.onDriver(func(d *driver) { d.receiveOwnershipFrame(from.conn, data) })
		return
	}
	if len(data) > 0 && data[0] == kindAgreedKey {
		n.onDriver(func(d *driver) { d.receiveKey(from.conn, data[1:]) })
		return
	}
	if len(data) > 0 && data[0] == kindSilence {
		n.onDriver(func(d *driver) { d.receiveSilence(from.conn, data[1:]) })
		return
	}
	if aboutCalls(data) {
		n.onDriver(func(d *driver) { d.receiveCallFrame(from.conn, data) })
		return
	}
	if isKeyring(data) {
		n.onDriver(func(d *driver) { d.receiveKeyring(from.conn, data) })
		return
	}
	f, err := protocol.ParseFrame(data)
	if err != nil {
		n.closeBroken(s, err)
		return
	}
	if f != nil {
		n.post(protocol.Received{Conn: from.conn, Frame: f})
	}
}

func (n *Node) closeBroken(s *transport.Stream, err error) {
	n.log.Warn("gossip: a peer breaks the protocol: its stream is closed", "peer", s.RemoteAddr(), "err", err)
	s.Close()
}

func (n *Node) overflowed(s *transport.Stream) {
	if of, ok := n.peers.of(s); ok {
		n.post(protocol.Overflowed{Conn: of.conn})
	}
}

func (n *Node) streamClosed(s *transport.Stream, _ error) {
	of, ok := n.peers.remove(s, n.members.has)
	if !ok {
		return
	}
	of.bodies.Close()
	n.onDriver(func(d *driver) {
		if d.streams[of.conn] == s {
			d.dropStream(of.conn)
			d.step(protocol.Disconnected{Conn: of.conn})
		}
	})
}

// Isolate stops all traffic with peers, as if the network were cut, until it is
// called with false. It returns when no stream is left, which may take a
// second.
func (n *Node) Isolate(cut bool) {
	n.isolated.Store(cut)
	if !cut {
		return
	}
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for n.peers.closeStreams() > 0 {
		select {
		case <-tick.C:
		case <-n.ctx.Done():
			return
		}
	}
}

// streamless reports whether this node must not have streams.
func (n *Node) streamless() bool {
	return n.isolated.Load() || n.streamsCut.Load() || n.members.expelled(n.self())
}
