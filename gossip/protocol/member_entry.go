package protocol

import "cmp"

// An entry says how far this node has come in entering the cluster.
type entry struct {
	done    bool   // this node counts itself among the members
	pending bool   // an Issue effect is under way
	seq     uint64 // the sequence of its entry's record in this epoch; 0: none

	succeeded bool // it has been synced without any [Core.Predecessors]
	returned  bool // it was known before it came to its present address, see listedAddress
}

// enter takes the next step of this node's entry, if that is possible.
func (c *Core) enter() {
	switch {
	case c.entry.pending, c.leave.stage != staying, c.isExpelled(c.config.Self.Node):
	case c.entry.done:
		// An unsynced node may run on a copy of another node's disk, and must
		// not change that node's name or address.
		if c.isSynced() && c.moved() {
			c.issueEntry(true)
		}
	case c.entry.seq == 0 && c.mayEnter():
		c.issueEntry(false)
	case c.mayBegin(): // also if all members that it asked to enter were forgotten since
		c.issueEntry(true)
	case c.entry.seq != 0 && c.admitted():
		c.entry.done, c.recheckSynced = true, true
		me := c.members[c.config.Self.Node]
		me.In = true
		c.mergeMember(me)
		c.sendStates(false)
		c.replaceNamesakes()
	}
}

// moved reports whether the members know this node by an old name or address.
func (c *Core) moved() bool {
	me := c.members[c.config.Self.Node]
	return me.Name != c.config.Self.Name || me.Address != c.listedAddress()
}

// issueEntry issues the record of this node's entry. With in, the node has
// entered at once, because it begins a cluster or had entered before.
func (c *Core) issueEntry(in bool) {
	self := c.config.Self
	c.entry.pending, c.entry.returned = true, c.hasReturned()
	c.do(Issue{Member{ID: self.Node, Entry: c.nextEntry(), In: in, Name: self.Name, Address: c.listedAddress()}})
}

// others returns the members that have entered, without this node.
func (c *Core) others() []NodeID {
	var list []NodeID
	for id, m := range c.members {
		if m.Counts() && id != c.config.Self.Node {
			list = append(list, id)
		}
	}
	return list
}

// mayEnter reports whether this node is connected to a member that can let it
// in.
func (c *Core) mayEnter() bool {
	for _, id := range c.others() {
		if p := c.streams[id]; p != nil && p.receivedFull {
			return true
		}
	}
	return false
}

// mayBegin reports whether this node is to be the first member of a cluster. If
// several nodes look for a cluster and find only each other, the one with the
// lowest id begins it. A node that is refused does not begin a cluster, because
// it would be synced there without the records of those who refuse it. When the
// refusals end, the search starts over: whoever refused it may only be
// restarting.
func (c *Core) mayBegin() bool {
	if len(c.others()) > 0 {
		return false
	}
	if !c.config.Join && c.config.Expect <= 1 {
		return true
	}
	if c.refused || c.Met() < c.Expects() || len(c.ToMeet()) > 0 {
		return false
	}
	waited := c.now - max(c.start, c.lastRefused)
	for _, p := range c.peers {
		if p.accepted && (!p.receivedFull || p.hello.Node < c.config.Self.Node) {
			return false
		}
		if p.accepted && len(c.notApplied(p.node)) > 0 {
			return false // it may be what remains of a cluster that confirmed these records
		}
	}
	return waited >= gatherFor && (c.searched || waited >= c.config.Alone)
}

// Expects returns how many nodes must have met before this one begins a cluster.
// Unless it was told a number, they must outnumber the silent addresses, where a
// cluster may run from which this node is cut off.
func (c *Core) Expects() int { return cmp.Or(c.config.Expect, c.silent+1) }

// Met returns how many nodes are connected, including this one. They need not
// be members.
func (c *Core) Met() int { return len(c.streams) + 1 }

// admit notes whether a node admits this one: the other node has logged this
// node's entry, and this node has logged what the other one had by then.
func (c *Core) admit(n *node) {
	if c.entry.done || c.entry.seq == 0 || n.admits {
		return
	}
	if n.admission == nil {
		if !n.entered || !n.shown[c.own.EpochID].Logged.Contains(c.entry.seq) {
			return // a node that is itself entering may lack what the members have
		}
		n.admission = &goal{c.now, c.notLogged(n)}
	}
	n.admits = c.isReached(n.admission, true) // on disk, since this node shows what is on its disk once it has entered
}

func (c *Core) admitAll() {
	if c.entry.done || c.entry.seq == 0 {
		return
	}
	for _, n := range c.nodes {
		c.admit(n)
	}
}

// admitted reports whether a majority of the members that have entered admit
// this node.
func (c *Core) admitted() bool {
	others := c.others()
	admitting := 0
	for _, id := range others {
		if n := c.nodes[id]; n != nil && n.admits {
			admitting++
		}
	}
	return len(others) > 0 && admitting > len(others)/2
}
