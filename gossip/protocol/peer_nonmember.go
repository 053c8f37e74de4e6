package protocol

import "slices"

// closeNonMember closes a stream to a node of another cluster. It sends no
// reason, since that node would log that at each of its tries.
func (c *Core) closeNonMember(p *peer, why Reason) {
	c.do(Close{Conn: p.conn, Reason: why})
	c.disconnect(p.conn)
}

// admitList reports whether this node may take over the members of a state, and closes
// the stream otherwise. Each list is judged, because two nodes may meet without a
// cluster and then find different ones. For the same reason, a node shows its first list
// before it sends a record: the record of its entry would give the two a member in common.
//
// It is enough that one end takes the other's list. Then the two have members in
// common, and their next stream completes the union.
func (c *Core) admitList(p *peer, s State) bool {
	if _, known := c.members[p.hello.Node]; known {
		return true
	}
	theirs, own := stageOf(s.Members), c.currentFormation().stage
	if !p.receivedFull {
		p.gathered = theirs == unattached && own == unattached
	}
	wanted := p.sought || p.gathered || c.wasIntroduced(p.hello.Node)
	switch {
	case theirs == unattached, c.sharesCluster(s.Members):
		return true
	case !p.ordered && (own == established || c.isEntering() || !wanted):
		c.closeNonMember(p, ReasonForeign)
	case c.mergeWaits(s):
		c.closeNonMember(p, ReasonStranded)
	default:
		return true
	}
	return false
}

// isEntering reports whether this node has found a cluster that is about to let it in. Only the members
// know whether that cluster still looks for the rest of its nodes, so the newcomer brings it no other.
func (c *Core) isEntering() bool { return !c.entry.done && c.mayEnter() }

// sharesCluster reports whether a list is of this node's cluster. Two clusters may have
// barred the same key, and all have the same floor.
func (c *Core) sharesCluster(list []Member) bool {
	return slices.ContainsFunc(list, func(m Member) bool {
		_, known := c.members[m.ID]
		return known && (!m.Key || m.isCluster())
	})
}

// mergeWaits reports whether this node's cluster or that of a state could take the
// majority from the other.
func (c *Core) mergeWaits(s State) bool {
	own := c.allMembers()
	theirsWould := s.Unsynced && outvotes(s.Members, s.Entered, own)
	oursWould := !c.isSynced() && outvotes(own, c.entry.done, s.Members)
	return theirsWould || oursWould
}

// outvotes reports whether a cluster would have no majority after a merge with the
// list of an unsynced node, if all other members in that list are dead.
func outvotes(list []Member, entered bool, cluster []Member) bool {
	var floor uint64
	alive, dead := 0, 0
	for _, m := range cluster {
		if m.ID == floorID {
			floor = m.Entry
		} else if m.Counts() {
			alive++
		}
	}
	for _, m := range list {
		if m.Counts() && m.Entry > floor {
			dead++
		}
	}
	if alive > 0 && entered {
		alive, dead = alive+1, dead-1
	}
	return alive > 0 && dead >= alive
}
