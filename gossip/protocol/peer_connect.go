package protocol

import (
	"cmp"
	"slices"
)

// connect begins to use a new stream, or refuses it, or lets it wait.
func (c *Core) connect(e Connected) {
	self := c.config.Self
	p := &peer{conn: e.Conn, hello: e.Peer, dialed: e.Dialed, number: e.Number, receivedAt: c.now, keys: e.Keys,
		sought: !e.Unsought, ordered: e.Ordered}
	c.peers[e.Conn] = p
	i, _ := slices.BinarySearchFunc(c.peersInOrder, p.conn, byConn)
	c.peersInOrder = slices.Insert(slices.Clone(c.peersInOrder), i, p)
	_, known := c.members[e.Peer.Node]
	switch {
	case e.Peer.Major > Major:
		c.close(p, ReasonVersion)
	case e.Peer.Node == self.Node && e.Peer.Epoch == self.Epoch:
		c.close(p, ReasonSelf)
	case !known && e.Redialed && e.Peer.Node != self.Node && !c.wasIntroduced(e.Peer.Node):
		c.closeNonMember(p, ReasonNonMember)
	case c.closeBarred(p):
	case e.Peer.Node == self.Node:
		c.meetTwin(p)
	default:
		c.use(p)
	}
}

// use begins to use a stream, unless another one to the same node stays in
// use. Then the new stream is closed, or waits as the rival.
func (c *Core) use(p *peer) {
	old := c.streams[p.hello.Node]
	switch {
	case old == nil:
		c.accept(p)
	case old.hello.Epoch == p.hello.Epoch:
		if c.replaces(p, old) {
			if old.rival != nil {
				c.contest(p, old.rival)
				old.rival = nil
			}
			c.close(old, ReasonReplaced)
			c.accept(p)
		} else {
			c.close(p, ReasonReplaced)
		}
	case old.rival != nil:
		c.close(p, ReasonReplaced)
	default:
		c.contest(old, p)
		c.sendState(old, true)
	}
}

// replaces reports whether a new stream from a node replaces the old one. Both
// nodes have to keep the same stream, and may hear of the two in either order.
func (c *Core) replaces(p, old *peer) bool {
	if p.dialed == old.dialed {
		return p.number >= old.number // the later one, since the earlier one may be broken
	}
	// Both nodes dialed at once, or the old stream is broken and nobody has
	// noticed. Of two streams that work, the one that the node with the lower id
	// dialed stays.
	lower := c.config.Self.Node < p.hello.Node
	return p.dialed == lower || c.now-old.receivedAt > Second+200*Millisecond
}

func byConn(p *peer, conn Conn) int { return cmp.Compare(p.conn, conn) }

// contest makes a stream answer a heartbeat. If it is silent instead, it is closed
// like any other, and its rival takes its place. It gets no less time than others: the
// rival may run on a copy of the disk of a node that is only slow.
func (c *Core) contest(p, rival *peer) { p.rival, p.challenge = rival, c.lastHeartbeat+1 }

// meetTwin handles a peer that has this node's id and another epoch. One of the
// two must take another id. If only one is synced, it keeps the id. Otherwise
// the one with the lower epoch keeps it.
func (c *Core) meetTwin(p *peer) {
	p.twin = true
	switch {
	case c.isSynced():
		c.do(Send{p.conn, Refused{ReasonDuplicate}})
	case p.hello.Epoch < c.config.Self.Epoch:
		c.renew(true, ReasonDuplicate)
	}
}

// refusedByTwin handles the message of a twin that it is synced.
func (c *Core) refusedByTwin(p *peer) {
	if !c.isSynced() || p.hello.Epoch < c.config.Self.Epoch {
		c.renew(true, ReasonDuplicate)
	}
}

func (c *Core) accept(p *peer) {
	p.accepted, p.receivedAt = true, c.now
	c.streams[p.hello.Node] = p
	c.tellStarved(p)
	c.tellSeeking(p)
	c.sendState(p, true)
}

func (c *Core) close(p *peer, why Reason) {
	c.do(Send{p.conn, Refused{why}})
	c.do(Close{Conn: p.conn, Reason: why})
	c.disconnect(p.conn)
}

func (c *Core) disconnect(conn Conn) {
	p := c.peers[conn]
	delete(c.peers, conn)
	if p == nil {
		return
	}
	if i, ok := slices.BinarySearchFunc(c.peersInOrder, conn, byConn); ok {
		c.peersInOrder = slices.Delete(slices.Clone(c.peersInOrder), i, i+1)
	}
	if c.streams[p.hello.Node] == p {
		delete(c.streams, p.hello.Node)
		c.silent++ // until the next search knows better
	}
	c.searched = false // the peer may know of a cluster, and not have said so yet
	for _, e := range c.withHoles {
		if e.pulling.conn == conn {
			e.pulling.conn = 0
		}
	}
	if rival := p.rival; rival != nil && c.peers[rival.conn] != nil {
		c.accept(rival)
	}
}
