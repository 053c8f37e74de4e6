package protocol

import "slices"

// The node with the lowest id begins a cluster, once it has met as many nodes as
// it expects. If all look for the cluster at one address, only the node there
// meets them all. So nodes introduce their peers to each other, and none begins a
// cluster before it has met everybody of whom it has heard.

// gathering reports whether this node waits for others to begin a cluster.
func (c *Core) gathering() bool {
	return c.config.Expect > 1 && !c.entry.done && len(c.others()) == 0
}

// founding reports whether the record with which this node ends its gathering is
// on its way to the disk.
func (c *Core) founding() bool { return c.entry.pending && c.gathering() }

// introduce names the other peers to a peer. It goes before the first state on a
// stream, so no peer judges this node without it.
func (c *Core) introduce(to *peer) {
	if !c.gathering() {
		return
	}
	var list []Contact
	for _, p := range c.peersInOrder {
		if p.accepted && p != to {
			list = append(list, Contact{p.hello.Node, p.hello.Address})
		}
	}
	c.do(Send{to.conn, Introduction{list}})
}

// ToMeet returns the nodes that peers have introduced, and to which the caller has
// to open streams. A node may be in the list several times.
func (c *Core) ToMeet() (list []Contact) {
	if !c.gathering() {
		return nil
	}
	for _, p := range c.peersInOrder {
		for _, n := range p.introduced {
			if n.Node != c.config.Self.Node && c.streams[n.Node] == nil {
				list = append(list, n)
			}
		}
	}
	return list
}

func (c *Core) wasIntroduced(id NodeID) bool {
	return slices.ContainsFunc(c.peersInOrder, func(p *peer) bool {
		return slices.ContainsFunc(p.introduced, func(n Contact) bool { return n.Node == id })
	})
}
