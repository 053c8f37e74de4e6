package protocol

import "slices"

// A Member is one node of the cluster, a barred key or the cluster. If two nodes have
// different states of a member, the one with the greater Entry is right. If
// their Entry is the same, In and Out are true if they are true in either
// state. Expelled and Key stay true in any case.
type Member struct {
	ID       NodeID
	Entry    uint64 // rises when the node enters, when its name or address changes, and see raiseFloor
	In       bool   // it has entered, and counts in majorities
	Out      bool   // it left, was forgotten or was expelled
	Expelled bool   // it is out for ever
	Key      bool   // this is no node but a key that an expelled member knew, see barred, or the floor, or the cluster
	Name     string
	Address  string // host:port of its peer streams; "": it is at an address that another row has, see listedAddress
}

// Counts reports whether the member counts in majorities: it has entered, and
// is not out.
func (m Member) Counts() bool { return m.In && !m.Out }

// merge returns the right state of a member of which a and b are two states,
// and whether that differs from a.
func (a Member) merge(b Member) (Member, bool) {
	m := a
	switch {
	case b.Entry > a.Entry:
		m = b
	case b.Entry == a.Entry:
		m.In, m.Out = a.In || b.In, a.Out || b.Out
		if a.Name == "" {
			m.Name, m.Address = b.Name, b.Address
		}
	}
	m.Key, m.Expelled = a.Key || b.Key, a.Expelled || b.Expelled
	m.Out = m.Out || m.Expelled
	return m, m != a
}

// Members returns all that are or were members, by id.
func (c *Core) Members() []Member { return slices.Clone(c.allMembers()) }

// unsavedMembers returns the members if they changed since they were last
// saved.
func (c *Core) unsavedMembers() []Member {
	if c.savedVersion == c.membersVersion {
		return nil
	}
	c.savedVersion = c.membersVersion
	return c.allMembers()
}

// mergeMembers takes over what is newer in a peer's list. Usually nothing is:
// all nodes of a cluster show the same list.
func (c *Core) mergeMembers(list []Member) {
	if slices.Equal(list, c.allMembers()) {
		return
	}
	for _, m := range list {
		c.mergeMember(m)
	}
}

// mergeMember takes over what is newer in a peer's state of a member.
func (c *Core) mergeMember(m Member) {
	if c.isDropped(m) {
		c.lift(m)
		return
	}
	old, ok := c.members[m.ID]
	n, changed := m, true
	if ok {
		n, changed = old.merge(m)
	}
	if !changed {
		return
	}
	if ok && !old.Out && n.Out {
		c.noteShrinking()
	}
	if old.Counts() != n.Counts() {
		c.inheritHolds()
	}
	if old.Counts() && n.Out && m.ID != c.config.Self.Node {
		c.config.Expect = 1 // this node has found its cluster, and carries it on if that was the last member
	}
	c.members[m.ID] = n
	c.membersVersion++
	if n.isCluster() {
		return // no majority changes, so absences go on
	}
	c.absences = absences{since: c.now}
	c.tally.valid, c.recheckSynced, c.partings.changed = false, true, true
	switch {
	case m.ID == floorID:
		c.dropRows()
	case !n.Out:
		delete(c.partings.of, m.ID)
	case !old.Out && m.ID != c.config.Self.Node && !n.Key:
		c.beginParting(m.ID, ok)
	}
	c.expelled = c.expelled || n.Expelled && !old.Expelled
	if m.ID == c.config.Self.Node && n.Out && !c.leave.frozen() {
		c.entry = entry{} // others forgot this node while it was alive: it enters anew
	}
}

// issuedChange takes over a change of a member that this node has issued.
func (c *Core) issuedChange(r Record) {
	hadCluster := c.currentFormation().stage != unattached
	c.mergeMember(*r.Change)
	if r.Change.ID != c.config.Self.Node {
		return
	}
	c.entry.pending = false
	switch {
	case r.Change.Out:
		c.leave.seq = r.ID.Seq
	case r.Change.In:
		c.entry.done, c.recheckSynced = true, true
		if !hadCluster {
			c.beginCluster()
		}
	default:
		c.entry.seq = r.ID.Seq
		for _, n := range c.nodes {
			n.admission, n.admits = nil, false
		}
	}
}
