package protocol

import "slices"

func (c *Core) receive(p *peer, f Frame) {
	p.receivedAt = c.now
	if r, ok := f.(Refused); ok {
		c.receiveRefused(p, r.Reason)
		return
	}
	if !p.accepted {
		return // a rival has to wait until it replaces the stream in use
	}
	if p.node == nil {
		p.node = c.nodeOf(p.hello.Node)
	}
	if s, ok := f.(State); ok && p.rival != nil && s.Echo >= p.challenge {
		rival := p.rival
		p.rival = nil
		if c.peers[rival.conn] != nil {
			c.close(rival, ReasonDuplicate)
		}
	}
	switch f := f.(type) {
	case State:
		c.receiveState(p, f)
	case Records:
		c.forward(c.acceptRecords(f.Records), p)
	case Pull:
		if f.From == 0 || f.To < f.From {
			c.close(p, ReasonProtocol)
			return
		}
		c.answerPull(p, f)
	case Introduction:
		p.introduced = f.Nodes
	case Fence:
		c.receiveFence(p.node, f)
	case Goodbye:
		c.receiveGoodbye(p, f)
	case Starved:
		p.starvedUntil = c.now + f.For
	case Seeking:
		p.seeking = f.Still
	case Pulled:
		c.receivePulled(p, f)
	}
}

// receiveRefused handles a peer's message that it refuses the stream.
func (c *Core) receiveRefused(p *peer, why Reason) {
	if p.twin {
		if why == ReasonDuplicate {
			c.refusedByTwin(p)
		}
		return
	}
	c.disconnect(p.conn)
	c.do(Close{p.conn, why, true})
	switch why {
	case ReasonDuplicate:
		c.renew(true, why)
	case ReasonRestored:
		if !c.missesDropped(p) {
			c.renew(true, why)
		}
	case ReasonExpelled:
		c.expelledBy(p.hello.Node)
	}
}

// receiveState takes over what a peer shows.
func (c *Core) receiveState(p *peer, s State) {
	n := p.node
	if !p.receivedFull && !s.Full {
		c.close(p, ReasonProtocol)
		return
	}
	if !c.admitList(p, s) {
		return
	}
	if s.Full {
		if !c.forgetShown(p, n, s.Marks) {
			return
		}
		p.receivedFull = true
	}
	for _, m := range s.Marks {
		if s.Full && m.olderThan(n.shown[m.EpochID]) {
			continue // another stream was faster, see forgetShown
		}
		if m.EpochID == c.own.EpochID && m.Logged.Max() > c.issued {
			c.renew(false, ReasonRestored)
			return
		}
		if c.noteShown(n, m) {
			e := c.epoch(m.EpochID)
			e.noteExists(m.Logged.Max(), c.now)
			c.noteFound(e, m.Logged)
			c.checkHoles(e)
		}
	}
	c.noteConfirmed(p.hello.Node, n)
	n.terms = s.Terms // before inheritHolds reads them
	hadCluster := c.currentFormation().stage != unattached
	c.mergeMembers(s.Members)
	if len(s.Members) > 0 {
		c.notePartings(p.hello.Node, s.Members)
	}
	n.leaving, n.frozen = s.Leaving, s.Frozen
	if n.entered, n.unsynced = s.Entered, s.Unsynced; !n.entered {
		c.forgetReached(n)
	}
	if m, ok := c.members[p.hello.Node]; ok && s.Entered && !m.Out && !m.In {
		m.In = true
		c.mergeMember(m)
	}
	n.readsCheckpoints = s.Checkpoints
	if s.Heartbeat != 0 {
		c.noteHeartbeat(p)
	}
	p.echo = max(p.echo, s.Heartbeat)
	if i := slices.IndexFunc(p.heartbeats, func(b heartbeat) bool { return b.number == s.Echo }); s.Echo != 0 && i >= 0 {
		n.heard, p.echoed = max(n.heard, p.heartbeats[i].time), true
		if s.Entered {
			n.asked = n.heard
		}
		p.heartbeats = slices.Delete(p.heartbeats, 0, i)
	}
	c.admit(n)
	c.updateReached(n)
	if s.Heartbeat != 0 {
		c.sendState(p, c.now-p.askedAt >= askAlong)
	}
	if !hadCluster && c.currentFormation().stage != unattached {
		c.sendStates(false) // before any record, see admitList
	}
}

// forgetShown prepares for a full state, which replaces everything that the
// node showed in an earlier life. If the new state lacks something that the node
// once showed, the node's disk was restored: forgetShown closes the stream and
// returns false.
//
// In one life, a node never lacks what it has shown. But if both nodes dial at once,
// it may send a full state on one stream, and then news on the other that arrive
// first. So what it showed in this life stays.
func (c *Core) forgetShown(p *peer, n *node, marks []Mark) bool {
	c.forgetDropped(n, marks)
	if n.life == p.hello.Epoch {
		return true
	}
	now := make(map[EpochID]Mark, len(marks))
	for _, m := range marks {
		now[m.EpochID] = m
	}
	for id, old := range n.shown {
		if !now[id].Logged.Covers(old.Logged) {
			c.close(p, ReasonRestored)
			return false
		}
	}
	n.life = p.hello.Epoch
	clear(n.shown)
	clear(n.mayLack)
	return true
}
