package protocol

import "slices"

// stop ends this core, and tells the peers. The node is unsynced before any of them hears it.
func (c *Core) stop() {
	c.ended, c.synced = true, 0
	c.do(Synced{0})
	for _, p := range c.peersInOrder {
		if p.accepted {
			c.do(Send{p.conn, Goodbye{c.allMembers()}})
		}
	}
}

// receiveGoodbye finds a member absent at once. If the goodbye proves too little, the
// member's silence does the same after fenceAfter.
func (c *Core) receiveGoodbye(p *peer, g Goodbye) {
	// A whole stream may arrive late, after this node has answered the member's next life on another.
	// An echo rules that out: the sender still ran when this stream became the one in use.
	if !p.echoed {
		return
	}
	// With other members on its disk, the next life could be synced by a majority that shares no node with ours.
	theirs, own := slices.DeleteFunc(slices.Clone(g.Members), Member.isCluster), slices.DeleteFunc(c.Members(), Member.isCluster)
	if !c.members[p.hello.Node].Counts() || !slices.Equal(theirs, own) {
		return
	}
	if i, absent := slices.BinarySearch(c.absences.members, p.hello.Node); !absent {
		c.setAbsent(slices.Insert(slices.Clone(c.absences.members), i, p.hello.Node))
	}
}
