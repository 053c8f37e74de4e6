package protocol

import "slices"

// expel removes a member for ever, even if it is alive, and all nodes close
// their streams to it. Records that it sent before stay valid. The keys that it
// knows are barred first, because it could use any of them to come back as
// another node.
func (c *Core) expel(e Expel) {
	for _, key := range e.Keys {
		if !c.isExpelled(key) && !c.isExpelled(e.Node) {
			c.do(Issue{barred(key)})
		}
	}
	c.expelling = append(c.expelling, e)
}

// continueExpelling expels the members whose keys are barred by now.
func (c *Core) continueExpelling() {
	c.expelling = slices.DeleteFunc(c.expelling, func(e Expel) bool {
		m, ok := c.members[e.Node]
		if !ok || m.Expelled || e.Node == c.config.Self.Node {
			return true
		}
		if slices.ContainsFunc(e.Keys, func(key NodeID) bool { return !c.isExpelled(key) }) {
			return false
		}
		m.Out, m.Expelled = true, true
		c.do(Issue{m})
		return true
	})
}

// barred returns the entry that bars a key: with this key alone, only members
// are let in. The entry looks like an expelled member, because disks and nodes
// of 0.9 have it in that form.
func barred(key NodeID) Member {
	return Member{ID: key, Out: true, Expelled: true, Key: true, Name: "key-" + key.String()}
}

// isExpelled reports whether a node was expelled, or a key is barred.
func (c *Core) isExpelled(id NodeID) bool { return c.members[id].Expelled }

// closeBarred closes a stream if this node must not talk to its peer, and
// reports whether it did. An expelled node closes all its streams, and gives
// its peers no reason.
func (c *Core) closeBarred(p *peer) bool {
	switch {
	case c.isExpelled(c.config.Self.Node):
		c.do(Close{Conn: p.conn, Reason: ReasonExpelled})
		c.disconnect(p.conn)
	case c.isExpelled(p.hello.Node):
		c.close(p, ReasonExpelled)
	case !c.members[p.hello.Node].Counts() && len(p.keys) > 0 && !slices.ContainsFunc(p.keys, func(key NodeID) bool { return !c.isExpelled(key) }):
		c.close(p, ReasonBarred)
	default:
		return false
	}
	return true
}

// closeExpelled closes the streams to members that were expelled since it last
// ran.
func (c *Core) closeExpelled() {
	if !c.expelled {
		return
	}
	c.expelled = false
	for _, p := range c.peersInOrder {
		c.closeBarred(p)
	}
}

// expelledBy handles a peer's message that this node was expelled. It counts
// only if the peer is a member.
func (c *Core) expelledBy(id NodeID) {
	if me, ok := c.members[c.config.Self.Node]; ok && c.members[id].Counts() {
		me.Out, me.Expelled = true, true
		c.mergeMember(me)
	}
}
