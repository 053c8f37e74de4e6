package protocol

import "slices"

// avoidsStrangers is the first minor version whose nodes close the stream when
// they dial a member and find a stranger.
const avoidsStrangers = 5

// closeStranger closes a stream to a node of another cluster. It sends no
// reason, since an older node would log that at each of its tries.
func (c *Core) closeStranger(p *peer, why Reason) {
	c.do(Close{Conn: p.conn, Reason: why})
	c.disconnect(p.conn)
}

// screen judges an unknown, older node that has dialed this one, by its first
// state. Such a node unites with whoever answers, so it is shown nothing before.
func (c *Core) screen(p *peer, s State) {
	p.screened = false
	if c.mistakenBy(s.Members) {
		c.closeStranger(p, ReasonStranger)
	} else {
		c.use(p)
	}
}

// mistakenBy reports whether a node with these members has dialed one of them,
// and has found this node instead. That member may also be this node's former
// self, if this node has its name and no other cluster.
func (c *Core) mistakenBy(members []Member) (mistaken bool) {
	self := c.config.Self
	for _, m := range members {
		if _, known := c.members[m.ID]; known && !m.Key || m.ID == self.Node {
			return false
		}
		if !m.Out && m.Address == self.Address && (m.Name != self.Name || len(c.others()) > 0) {
			mistaken = true
		}
	}
	return mistaken
}

// mergeWaits reports whether a peer's first state is that of another cluster, and one
// of the two could take the majority from the other. If only one end sees that and the
// other merges the lists, the two have a member in common, and their next stream
// completes the merge.
func (c *Core) mergeWaits(s State) bool {
	common := func(m Member) bool {
		_, known := c.members[m.ID]
		return known && !m.Key
	}
	if slices.ContainsFunc(s.Members, common) {
		return false
	}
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
