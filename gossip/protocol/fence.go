package protocol

import "slices"

// absences say which members can no longer be synced by an answer of this node.
type absences struct {
	since   Time     // when this core began, or the members last changed
	members []NodeID // those that have said goodbye, or sent no heartbeat for fenceAfter, all of it after since; sorted
}

// isSteady reports whether this core has had the same members for fenceAfter.
func (c *Core) isSteady() bool { return c.now-c.absences.since >= fenceAfter }

// findAbsent notes which members have become absent by their silence.
func (c *Core) findAbsent() {
	if !c.isSteady() {
		return
	}
	var absent []NodeID
	for _, m := range c.allMembers() {
		n := c.nodes[m.ID]
		_, already := slices.BinarySearch(c.absences.members, m.ID)
		silent := already || n == nil || c.now-n.heartbeatAt >= fenceAfter
		if silent && !m.Out && m.ID != c.config.Self.Node {
			absent = append(absent, m.ID)
		}
	}
	if len(absent) > len(c.absences.members) { // only noteHeartbeat and mergeMember end an absence
		c.setAbsent(absent)
	}
}

// setAbsent takes a longer list of absent members. Callers may be waiting for these, here and at the peers.
func (c *Core) setAbsent(absent []NodeID) {
	c.absences.members, c.waits.recheck = absent, true
	for _, p := range c.peersInOrder {
		if p.accepted {
			c.sendState(p, false)
			c.sendFence(p)
		}
	}
}

// noteHeartbeat is called before this node answers a heartbeat, which may make its
// sender synced.
func (c *Core) noteHeartbeat(p *peer) {
	p.node.heartbeatAt = c.now
	if i, absent := slices.BinarySearch(c.absences.members, p.hello.Node); absent {
		// Frames that were sent share the old list.
		c.absences.members = slices.Delete(slices.Clone(c.absences.members), i, i+1)
	}
}

// Contacts say how long ago a member may have been synced by an answer of this node.
type Contacts struct {
	Self    NodeID
	Steady  Time            // since this core began, or the members last changed; it knows nothing of the time before
	Unheard map[NodeID]Time // since the last heartbeat of each other member, and at most Steady
}

// Contacts returns them at a time that is not before the last step.
func (c *Core) Contacts(now Time) Contacts {
	all := Contacts{Self: c.config.Self.Node, Steady: now - c.absences.since, Unheard: map[NodeID]Time{}}
	for _, m := range c.allMembers() {
		if m.Out || m.ID == all.Self {
			continue
		}
		all.Unheard[m.ID] = all.Steady
		if n := c.nodes[m.ID]; n != nil {
			all.Unheard[m.ID] = min(all.Steady, now-n.heartbeatAt)
		}
	}
	return all
}

// sendFence tells an origin which members were absent when this node had its
// records. It follows a state, so that the origin knows this node's members.
func (c *Core) sendFence(origin *peer) {
	if len(c.absences.members) == 0 {
		return
	}
	if e := c.epochs[EpochID{Origin: origin.hello.Node, Epoch: origin.hello.Epoch}]; e != nil && e.logged.Upto() > 0 {
		c.do(Send{origin.conn, Fence{Upto: RecordID{EpochID: e.EpochID, Seq: e.logged.Upto()}, Absent: c.absences.members}})
	}
}

func (c *Core) receiveFence(n *node, f Fence) {
	if f.Upto.EpochID == c.own.EpochID && f.Upto.Seq >= n.fence.Upto.Seq {
		n.fence, c.waits.recheck = f, true
	}
}

// confirmedOrFenced returns the sequence up to which each member has confirmed
// this node's records, or is absent and cannot be synced without them.
func (c *Core) confirmedOrFenced() uint64 {
	if len(c.absences.members) == 0 {
		return 0
	}
	upto := c.own.logged.Upto()
	for _, m := range c.allMembers() {
		if !c.isAwaited(m) || m.ID == c.config.Self.Node {
			continue
		}
		var confirmed uint64
		if n := c.nodes[m.ID]; n != nil {
			confirmed = n.confirmed
		}
		if confirmed < upto {
			upto = min(upto, max(confirmed, c.fencedUpto(m.ID)))
		}
	}
	return upto
}

// fencedUpto returns the sequence up to which a majority, with this node in it,
// had this node's records while it found a member absent.
func (c *Core) fencedUpto(member NodeID) uint64 {
	if !slices.Contains(c.absences.members, member) || !c.members[c.config.Self.Node].Counts() {
		return 0
	}
	fences := []uint64{c.own.logged.Upto()}
	for _, n := range c.currentRoster().others {
		if n.in && slices.Contains(n.fence.Absent, member) {
			fences = append(fences, n.fence.Upto.Seq)
		}
	}
	if len(fences) < c.majority() {
		return 0
	}
	return nth(fences, c.majority())
}
