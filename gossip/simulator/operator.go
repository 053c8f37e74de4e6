package simulator

import (
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// forget makes a node disappear for good. An operator will forget it later, see
// operate.
func (s *sim) forget(n *node) bool {
	if n.gone || s.upNodes() < 4 || !s.canLoseDisk(n) {
		return false
	}
	s.kill(n)
	n.gone = true
	return true
}

// operate lets an operator forget members from time to time: nodes that have
// gone for good, and ids whose disk is lost.
func (s *sim) operate() {
	s.after(s.upTo(3*protocol.Second), s.operate)
	o := s.nodes[s.rng.IntN(len(s.nodes))]
	handsOff := s.Stranded > 0 || s.Shuffles || s.Replacements || s.Rolling
	waits := handsOff && !s.calm
	if !o.up || o.paused || waits {
		return
	}
	alive := map[protocol.NodeID]bool{}
	for _, n := range s.nodes {
		if !n.gone {
			alive[n.disk.id] = true
		}
		if n.rogue {
			alive[n.wanted] = true // it has to be expelled, not forgotten
		}
	}
	s.police(o)
	s.unite(o)
	for _, id := range o.members() {
		if !alive[id] {
			s.trace("%s is told to forget %s", o.name, id)
			o.step(protocol.Forget{Node: id})
		}
	}
}

// copy starts another process on a copy of a data directory.
func (s *sim) copy(n *node) bool {
	if len(s.nodes) >= mostNodes || n.dead || n.gone || !s.canLoseDisk(n) {
		return false
	}
	c := s.addNode()
	c.disk = n.disk.clone()
	s.trace("%s starts on a copy of the disk of %s", c.name, n.name)
	s.boot(c)
	return true
}

// restore sets a data directory back to an earlier state. It does so only if
// the members have not changed since. Otherwise a node might take an old
// majority for the present one, and the protocol promises nothing for that.
func (s *sim) restore(n *node, length protocol.Time) bool {
	if n.gone || n.dead {
		return false
	}
	backup := n.disk.clone()
	s.after(length, func() {
		same := slices.Equal(stayed(backup.members), stayed(n.disk.members)) && slices.Equal(entered(backup.members), entered(n.disk.members)) &&
			slices.Equal(expelled(backup.members), expelled(n.disk.members))
		if n.gone || n.dead || n.disk.id != backup.id || s.calm || !same || !s.canLoseDisk(n) {
			return
		}
		s.kill(n)
		s.trace("the disk of %s is set back", n.name)
		n.disk = backup
		s.after(s.upTo(2*protocol.Second), func() { s.boot(n) })
	})
	return true
}
