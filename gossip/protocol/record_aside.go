package protocol

import "slices"

// setAside stops asking for records that no peer can send now. They still count
// as missing wherever a node has shown them, so this never makes a node synced.
func (c *Core) setAside(e *epoch, r Range) {
	e.aside.Add(r.From, r.To)
	e.asideAt = c.now
	c.withAside[e.EpochID] = e
	c.checkHoles(e)
}

// noteFound notes that another node has logged records. If this node had set
// any of them aside, it asks for them again.
func (c *Core) noteFound(e *epoch, logged Ranges) {
	if len(e.aside) == 0 {
		return
	}
	left := e.aside.Minus(logged)
	if slices.Equal(left, e.aside) {
		return
	}
	e.aside, e.lost = left, e.lost.Minus(logged)
	if len(e.milestones) == 0 {
		e.milestones = append(e.milestones, milestone{e.greatest, c.now})
	}
}

// replaceLost raises everything in place of records that were set aside and
// will never come. Only a synced node does so, because another one may not
// know who has them.
func (c *Core) replaceLost() {
	if len(c.withAside) == 0 || !c.isSynced() || !c.mayRaise() {
		return
	}
	raise := false
	for id, e := range c.withAside {
		open := e.aside.Minus(e.have).Minus(e.lost)
		if len(open) == 0 || c.isExpelled(e.Origin) { // nobody wants the records of an expelled node
			delete(c.withAside, id)
			continue
		}
		if proven := open.Minus(Ranges{{e.proven + 1, e.greatest + 1}}); len(proven) > 0 && !c.mayCome(e, proven) {
			e.lost.Unite(proven)
			raise = true
		}
	}
	if raise {
		c.raise(Raise{Mode: ModeVerify})
	}
}

// mayCome reports whether a member may still send some of an epoch's records.
// A member that is away keeps its records on its disk until it is forgotten.
func (c *Core) mayCome(e *epoch, records Ranges) bool {
	origin, known := c.members[e.Origin]
	away := known && e.Origin != c.config.Self.Node && c.streams[e.Origin] == nil
	if !origin.Out && (away || c.now-e.asideAt < lostAfter) {
		return true
	}
	for id, n := range c.nodes {
		if m, ok := c.members[id]; ok && !m.Out && !slices.Equal(records.Minus(n.shown[e.EpochID].Logged), records) {
			return true
		}
	}
	return false
}

// excused returns the records of an epoch that a peer may lack without making
// its copies older than what this node has applied. e may be nil.
//
// The caller may have applied such a record as a hint. After goneAfter, the
// peer has had the hint too, or never will. If the record counted for longer,
// one member without streams would keep the others from sharing copies.
func (c *Core) excused(e *epoch) Ranges {
	if e == nil || !e.hasHoles && len(e.aside) == 0 {
		return nil
	}
	if e.issuedHere {
		return e.lost.Minus(e.have).Minus(c.config.Applied[e.EpochID])
	}
	old := e.aside.Clone()
	for _, m := range e.milestones {
		if c.now-m.time >= goneAfter {
			old.Add(1, m.seq)
		}
	}
	return old.Minus(e.have).Minus(c.config.Applied[e.EpochID])
}
