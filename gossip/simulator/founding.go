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
	return slices.ContainsFunc(n.core.ToMeet(), func(c protocol.Contact) bool { return c.Address == other.address })
}

// checkFounder checks that only one node begins a cluster, if the nodes expect
// each other, or one is cut off.
func (n *node) checkFounder(m protocol.Member) {
	s := n.s
	founds := m.ID == n.disk.id && m.In && len(entered(n.knownMembers)) == 0
	if !founds || s.Expect == 0 && !s.CutOff {
		return
	}
	if s.founder != nil && s.founder != n {
		s.violated("%s begins a cluster, and so did %s", n.name, s.founder.name)
	}
	s.founder = n
}

// alone returns that of [protocol.Config].
func (s *sim) alone() protocol.Time {
	if s.CutOff {
		return 3 * protocol.Second
	}
	return 3600 * protocol.Second
}

func (s *sim) cutOffFirst() {
	for _, n := range s.nodes[1:] {
		s.link(s.nodes[0], n).cut, s.link(n, s.nodes[0]).cut = true, true
	}
}

// addStranded starts a node whose fellow members are gone. The others must stay synced.
func (s *sim) addStranded() {
	others := s.nodes
	n := s.addNode()
	n.disk.members = []protocol.Member{{ID: n.disk.id, Entry: 1, In: true, Name: n.name, Address: n.address}}
	for i := range s.Stranded {
		n.disk.members = append(n.disk.members, protocol.Member{ID: protocol.NodeID(s.rng.Uint64()), Entry: 1, In: true, Name: fmt.Sprint("dead-", i)})
	}
	s.boot(n)
	s.after(s.Length-s.now-protocol.Millisecond, func() {
		for _, o := range others {
			if o.synced <= o.clock() {
				s.violated("%s has lost its majority to the dead members of %s", o.name, n.name)
			}
		}
	})
}
