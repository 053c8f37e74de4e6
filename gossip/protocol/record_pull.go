package protocol

import "slices"

// fillHoles requests missing records. If they were truncated, it raises
// everything in their place. If no peer has them, it sets them aside.
func (c *Core) fillHoles() {
	if len(c.withHoles) == 0 || c.leave.frozen() {
		return
	}
	if c.holesSorted == nil {
		c.holesSorted = inOrder(c.withHoles)
	}
	c.holesSorted = slices.DeleteFunc(c.holesSorted, func(e *epoch) bool { return !e.hasHoles })
	raise, underWay := Raise{Mode: ModeVerify}, 0
	for _, e := range c.holesSorted {
		if underWay == pullsAtOnce {
			break
		}
		hole, ok := e.hole()
		if !ok {
			continue
		}
		age := c.now - e.existsSince(hole.From)
		if age < pullAfter {
			continue
		}
		if e.pulling.conn != 0 && c.now-e.pulling.time < pullAgain {
			underWay++
			continue
		}
		offered := c.pull(e, hole)
		if e.pulling.conn != 0 {
			underWay++
		}
		if offered == hole.From || age < goneAfter {
			continue
		}
		switch upto, hard, heard := c.truncatedAbove(e, hole); {
		case !heard:
		case upto == 0:
			c.setAside(e, Range{hole.From, min(hole.To, offered-1)})
		case c.mayRaise():
			raise.Adopt = append(raise.Adopt, Adoption{EpochID: e.EpochID, Upto: upto, Hard: hard})
			if hard >= hole.From {
				raise.Mode = ModeHard
			}
		}
	}
	if len(raise.Adopt) > 0 {
		c.raise(raise)
	}
}

// pull requests missing records of an epoch, whose first hole is given. It
// returns the lowest missing sequence that a peer offers, or one above all
// sequences if there is none.
//
// It asks the origin first, and peers that owe an answer last. Each peer is
// asked for what it has itself. So a member that does not answer cannot keep
// this node from getting what the other members have.
func (c *Core) pull(e *epoch, hole Range) (offered uint64) {
	var from *peer
	var want Range
	offered = 1<<64 - 1
	for _, p := range c.peersInOrder {
		r, ok := c.offer(p, e, hole)
		if !ok {
			continue
		}
		offered = min(offered, r.From)
		if from == nil || p.node.pulled < from.node.pulled || p.node.pulled == from.node.pulled && p.hello.Node == e.Origin {
			from, want = p, r
		}
	}
	if from == nil {
		e.pulling = pull{}
		return offered
	}
	e.pulling, from.node.pulled = pull{conn: from.conn, time: c.now}, c.now
	want.To = min(want.To, want.From+pullMost-1)
	c.do(Send{from.conn, Pull{EpochID: e.EpochID, Range: want}})
	return offered
}

// offer returns the first missing records of an epoch that a peer can be asked
// for.
func (c *Core) offer(p *peer, e *epoch, hole Range) (Range, bool) {
	if !p.accepted || !p.receivedFull {
		return Range{}, false
	}
	m := p.node.shown[e.EpochID]
	origin := p.hello.Node == e.Origin && p.hello.Epoch == e.Epoch
	switch {
	case m.Start > hole.From:
		return Range{}, false
	case m.Logged.Contains(hole.From):
		return hole, true
	case m.Logged.Max() < hole.From:
		// The origin may have the record without having shown it yet.
		return hole, origin && c.now-e.existsSince(hole.From) < goneAfter
	}
	if missing := c.missing(p.node, e).Minus(e.aside); len(missing) > 0 {
		return missing[0], true
	}
	return Range{}, false
}

// answerPull has the journal answer a pull, or calls folded records truncated. The
// journal forgets their epoch, and a node that was shown its mark may ask for them
// before it has the checkpoint.
func (c *Core) answerPull(p *peer, f Pull) {
	if !c.isNamedByCheckpoint(f.EpochID, Ranges{{f.From, f.From}}) {
		c.do(Serve{Conn: p.conn, EpochID: f.EpochID, Range: f.Range, Most: pullMost})
		return
	}
	a := c.checkpoints.named[f.EpochID]
	c.do(Send{p.conn, Pulled{EpochID: f.EpochID, Range: Range{f.From, min(f.To, a.Upto)}, Start: a.Upto + 1, Hard: a.Hard}})
}

// receivePulled takes over the answer to a pull, and requests what is still
// missing.
func (c *Core) receivePulled(p *peer, f Pulled) {
	e := c.epoch(f.EpochID)
	n := p.node
	if m := n.shown[f.EpochID]; f.Start > m.Start {
		m.EpochID, m.Start, m.Hard, m.Newest = f.EpochID, f.Start, max(m.Hard, f.Hard), max(m.Newest, f.Hard)
		m.Logged = m.Logged.Clone()
		m.Logged.Add(1, f.Start-1)
		c.noteShown(n, m)
		c.noteFound(e, m.Logged)
		c.checkHoles(e)
	}
	if e.pulling.conn == p.conn {
		e.pulling.conn = 0
	}
	if len(f.Records) > 0 {
		n.pulled = 0
	}
	c.acceptRecords(f.Records)
	if c.ended || len(f.Records) == 0 {
		return
	}
	if hole, ok := e.hole(); ok && c.now-e.existsSince(hole.From) >= pullAfter && e.pulling.conn == 0 {
		c.pull(e, hole)
	}
}
