package protocol

// A reach says which other nodes this node has reached: it has everything that
// they had logged at some moment.
type reach struct {
	unreached   map[*node]bool // those with a goal
	everReached int            // how many nodes have been reached at all
	advanced    bool           // a node was reached as of a later moment since tellSynced last computed synced
	times       []Time         // reused by reachedByMajority

	shrunkAt Time // when a member last went out, see noteShrinking
	before   Time // until when this node was synced just before that
	due      bool // renewReach has not run since
}

// notApplied returns the records that a node shows and this one has not
// applied.
func (c *Core) notApplied(n *node) map[EpochID]Ranges {
	var lack map[EpochID]Ranges
	for id := range n.mayLack {
		if missing := c.missing(n, c.epoch(id)); len(missing) == 0 {
			delete(n.mayLack, id)
		} else if lack == nil {
			lack = map[EpochID]Ranges{id: missing}
		} else {
			lack[id] = missing
		}
	}
	return lack
}

func (c *Core) missing(n *node, e *epoch) Ranges {
	return n.shown[e.EpochID].Logged.Minus(e.have)
}

// notLogged returns the records that a node shows and this one has not logged.
func (c *Core) notLogged(n *node) map[EpochID]Ranges {
	lack := map[EpochID]Ranges{}
	for id, m := range n.shown {
		e := c.epoch(id)
		if missing := m.Logged.Minus(e.logged); len(missing) > 0 {
			lack[id] = missing
		}
	}
	return lack
}

// isReached reports whether all records of a goal have arrived, or with onDisk,
// whether they are on this node's disk. Records for which that is true are
// removed from the goal.
func (c *Core) isReached(g *goal, onDisk bool) bool {
	for id, lack := range g.lack {
		e := c.epoch(id)
		here := e.have
		if onDisk {
			here = e.logged
		}
		if lack = lack.Minus(here); len(lack) == 0 {
			delete(g.lack, id)
		} else {
			g.lack[id] = lack
			return false
		}
	}
	return true
}

// updateReached sets n.reached to the latest moment for which this node has
// everything that n had logged.
func (c *Core) updateReached(n *node) {
	for {
		if n.goal == nil {
			if n.asked <= n.reached {
				return
			}
			lack := c.notApplied(n)
			if len(lack) == 0 {
				c.noteReached(n, n.asked)
				return
			}
			n.goal = &goal{n.asked, lack}
			c.reach.unreached[n] = true
		}
		if !c.isReached(n.goal, false) {
			return
		}
		c.noteReached(n, n.goal.time)
		c.dropGoal(n)
	}
}

func (c *Core) dropGoal(n *node) {
	n.goal = nil
	delete(c.reach.unreached, n)
}

func (c *Core) noteReached(n *node, as Time) {
	if n.reached == 0 {
		c.reach.everReached++
	}
	n.reached, c.reach.advanced = as, true
}

// forgetReached forgets that a node was reached. The node says that it has not
// entered, so it may lack what the members have.
func (c *Core) forgetReached(n *node) {
	if n.reached > 0 {
		c.reach.everReached--
		c.recheckSynced = true
	}
	n.asked, n.reached = 0, 0
	c.dropGoal(n)
}

// updateAllReached is called when this node has got further records.
func (c *Core) updateAllReached() {
	c.admitAll()
	for n := range c.reach.unreached {
		c.updateReached(n)
	}
}

func (c *Core) isSynced() bool { return c.synced > c.now }

// tellSynced tells the caller until when the node is synced. While the node is
// synced, an extension may wait until the next tick: each frame may answer a
// heartbeat, and in a large cluster it takes longer to find the majority than to
// handle a frame.
func (c *Core) tellSynced() {
	over := c.synced > 0 && c.synced <= c.now
	if !c.recheckSynced && !over && c.syncedTold && (c.synced > 0 || !c.reach.advanced) {
		return
	}
	c.recheckSynced, c.reach.advanced = false, false
	if until := c.syncedUntil(); until != c.synced || !c.syncedTold {
		changed := (until == 0) != (c.synced == 0)
		c.synced, c.syncedTold = until, true
		c.do(Synced{until})
		if changed {
			c.sendStates(false)
		}
	}
}

// syncedUntil returns until when the node is synced, or 0 if it is not. Holes
// do not count: if a majority has a missing record, this node reaches no
// majority without it. Otherwise one member that announces records and cannot
// send them would make all others unsynced.
func (c *Core) syncedUntil() Time {
	if !c.entry.done || c.leave.frozen() {
		return 0
	}
	until := c.reachedByMajority()
	if until <= c.now {
		return 0
	}
	return until
}

// reachedByMajority returns until when this node is synced as far as that
// depends on the other members: reachWindow after the moment as of which it has
// reached a majority.
func (c *Core) reachedByMajority() Time {
	r := c.currentRoster()
	others := r.members / 2 // with this node they are a majority
	switch {
	case others == 0:
		return Forever
	case c.reach.everReached < others:
		return 0
	}
	times := c.reach.times[:0]
	for _, n := range r.others {
		if n.in && n.reached > 0 {
			times = append(times, n.reached)
		}
	}
	c.reach.times = times
	if len(times) < others {
		return 0
	}
	as := nth(times, others)
	if as < c.reach.shrunkAt {
		return min(as+reachWindow, c.reach.before)
	}
	return as + reachWindow
}

// noteShrinking is called before a member goes out. The smaller majority may
// have got that member's records only a moment ago, so what it showed earlier
// must not make this node synced for longer than it was.
func (c *Core) noteShrinking() {
	if c.reach.shrunkAt != c.now {
		c.reach.before, c.reach.shrunkAt, c.reach.due = c.syncedUntil(), c.now, true
	}
}

// renewReach sends heartbeats at once if a member went out, and the regular ones
// might come too late.
func (c *Core) renewReach() {
	if c.reach.due && c.entry.done && !c.leave.frozen() && c.reach.before-c.now < 2*heartbeatEvery {
		c.sendStates(true)
	}
	c.reach.due = false
}
