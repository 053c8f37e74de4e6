package simulator

import (
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// joins reports whether nodes look for a cluster at the address of a node.
func (s *sim) joins(n *node) bool { return s.Expect == 0 || n.number == 0 }

// toMeet reports whether a peer has introduced the other node.
func (n *node) toMeet(other *node) bool {
	return slices.ContainsFunc(n.core.ToMeet(), func(c protocol.Contact) bool { return c.Address == fmt.Sprint(other.number) })
}

// checkFounder checks that only one node begins a cluster, if the nodes expect
// each other.
func (n *node) checkFounder(m protocol.Member) {
	s := n.s
	if s.Expect == 0 || m.ID != n.disk.id || !m.In || len(entered(n.knownMembers)) > 0 {
		return
	}
	if s.founder != nil && s.founder != n {
		s.violated("%s begins a cluster, and so did %s", n.name, s.founder.name)
	}
	s.founder = n
}
