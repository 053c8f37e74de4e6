package protocol

// Predecessors returns the members that have to be out before the next member may be replaced.
// A dead member counts beside its successor, so three members become four, of which one more
// death leaves no majority. The result has no effect on synced.
//
// A predecessor is an older member that this node has never heard, and whose name or address
// it has. A node that has just entered under another name and address cannot know whom it
// replaces. It names all older members that it has never heard, unless the majority can spare them.
//
// Once a synced node has had no predecessor, it has none for the rest of its life. Otherwise a
// later death could fail the probes of all members that remain.
func (c *Core) Predecessors() (list []Member) {
	if !c.entry.done || c.entry.succeeded {
		return nil
	}
	me := c.members[c.config.Self.Node]
	anyMayBe := c.entry.seq != 0 && !c.outlastsReplacement()
	for _, m := range c.allMembers() {
		n := c.nodes[m.ID]
		if heard := n != nil && n.heard > 0; heard || m.Entry >= me.Entry || c.isKnownOut(m) {
			continue
		}
		if anyMayBe || m.sharesPlace(me) {
			list = append(list, m)
		}
	}
	return list
}

func (m Member) sharesPlace(with Member) bool {
	sameName := m.Name != "" && m.Name == with.Name
	return sameName || m.Address != "" && m.Address == with.Address
}

// isKnownOut reports whether a member stays out even if the node that has forgotten it dies next.
func (c *Core) isKnownOut(m Member) bool {
	p := c.partings.of[m.ID]
	return m.Out && (p == nil || c.shownByMajority(p))
}

// outlastsReplacement reports whether the synced members are still a majority when one of
// them has died, and its successor counts in the total but has not entered.
func (c *Core) outlastsReplacement() bool {
	return len(c.SyncedMembers())-1 > (c.currentRoster().members+1)/2
}

func (c *Core) noteSucceeded() {
	if c.entry.done && c.isSynced() && len(c.Predecessors()) == 0 {
		c.entry.succeeded = true
	}
}
