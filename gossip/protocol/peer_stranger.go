package protocol

// avoidsStrangers is the first minor version whose nodes close the stream when
// they dial a member and find a stranger.
const avoidsStrangers = 5

// closeStranger closes a stream to a node of another cluster. It sends no
// reason, since an older node would log that at each of its tries.
func (c *Core) closeStranger(p *peer) {
	c.do(Close{Conn: p.conn, Reason: ReasonStranger})
	c.disconnect(p.conn)
}

// screen judges an unknown, older node that has dialed this one, by its first
// state. Such a node unites with whoever answers, so it is shown nothing before.
func (c *Core) screen(p *peer, s State) {
	p.screened = false
	if c.mistakenBy(s.Members) {
		c.closeStranger(p)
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
