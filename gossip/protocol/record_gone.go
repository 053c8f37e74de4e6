package protocol

import "github.com/edgecache/edgecache/registry"

// truncatedAbove looks at a hole whose first record no peer can send any more.
// It returns up to which sequence everything is to be raised in place of the
// hole's records, the greatest of these sequences that may belong to a hard
// invalidation, and whether any peer is heard. If no peer has truncated the
// first record, upto is 0.
//
// The result covers the records that all these peers have truncated. It also
// covers records that a peer still has, if pulling them would gain nothing:
// either none of them can be hard, or the raise is hard anyway.
func (c *Core) truncatedAbove(e *epoch, hole Range) (upto, hard uint64, heard bool) {
	var end, newest uint64
	for _, p := range c.peersInOrder {
		if !p.accepted || !p.receivedFull {
			continue
		}
		heard = true
		m, ok := p.node.shown[e.EpochID]
		if !ok || m.Start <= hole.From {
			continue
		}
		hard = max(hard, m.Hard)
		if last := min(m.Start-1, hole.To); upto == 0 || last < upto {
			upto = last
		}
		if has := m.Logged.Upto(); has > end {
			end, newest = has, m.Newest
		}
	}
	if hard, end = min(hard, upto), min(end, hole.To); end > upto && (newest < hole.From || hard >= hole.From) {
		upto, hard = end, max(hard, min(newest, end))
	}
	return upto, hard, heard
}

// mayRaise reports whether the last raise is long enough ago.
func (c *Core) mayRaise() bool { return !c.raised || c.now-c.raisedAt >= c.config.Raise }

// raise raises everything in place of records that are gone.
func (c *Core) raise(r Raise) {
	c.raisedAt, c.raised = c.now, true
	for _, a := range r.Adopt {
		e := c.epoch(a.EpochID)
		e.have.Add(1, a.Upto)
		e.newest = max(e.newest, a.Hard)
		c.checkHoles(e)
	}
	c.do(r)
	c.updateAllReached()
}

// noteRaised notes that the adoptions of a raise are on disk.
func (c *Core) noteRaised(list []Adoption) {
	for _, a := range list {
		e := c.epoch(a.EpochID)
		e.adopt(a)
		c.noteChange(e)
	}
	c.admitAll()
}

// truncate has the journal delete the records that every member has logged, and
// drops old rows of members.
func (c *Core) truncate() {
	if c.now-c.truncatedAt < truncateEvery {
		return
	}
	c.truncatedAt = c.now
	c.raiseFloor()
	withRecords := map[EpochID]*epoch{}
	for e := c.lastChanged; e != nil; e = e.older {
		if e.logged.Upto() >= e.start && e.Origin != registry.CheckpointOrigin {
			withRecords[e.EpochID] = e
		}
	}
	for _, e := range inOrder(withRecords) {
		low := c.loggedByAll(e)
		if low >= e.start+truncateLeast || low >= e.start && low == e.proven && e != c.own && low > 0 && !c.mayIssueMore(e) {
			c.do(Truncate{EpochID: e.EpochID, Below: low + 1})
		}
	}
}

// loggedByAll returns up to which sequence every member has logged an epoch.
func (c *Core) loggedByAll(e *epoch) uint64 {
	low := e.logged.Upto()
	for id, m := range c.members {
		if m.Out || id == c.config.Self.Node {
			continue
		}
		n := c.nodes[id]
		if n == nil {
			return 0
		}
		low = min(low, n.shown[e.EpochID].Logged.Upto())
	}
	return low
}

// mayIssueMore reports whether the origin of an epoch may still issue records
// in it. If the origin is not connected, nobody can tell. But one whose row was
// dropped has been gone for long, and its records must not stay for ever.
func (c *Core) mayIssueMore(e *epoch) bool {
	if p := c.streams[e.Origin]; p != nil {
		return p.hello.Epoch == e.Epoch
	}
	_, listed := c.members[e.Origin]
	_, dropping := c.members[floorID]
	return listed || !dropping
}
