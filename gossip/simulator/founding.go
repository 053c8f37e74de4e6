package simulator

import (
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// joins reports whether this node looks for its cluster at the address of another. Beside a
// neighbour, it looks where its fellows are, and where they were at the start, as with stale DNS.
func (n *node) joins(other *node) bool {
	s := n.s
	if s.Neighbours == 0 {
		return s.Expect == 0 || other.number == 0
	}
	return other.apart == n.apart || slices.ContainsFunc(s.nodes, func(o *node) bool {
		return o.apart == n.apart && firstAddress(o.number) == other.address
	})
}

func firstAddress(number int) string { return fmt.Sprint(number) }

// seeks reports whether this node looks for its cluster at another, or nowhere but at itself.
func (n *node) seeks(other *node) bool {
	return n.joins(other) || !slices.ContainsFunc(n.s.nodes, func(o *node) bool { return o != n && n.joins(o) })
}

// seeking returns that of [protocol.Searched].
func (n *node) seeking() bool {
	met := map[*node]bool{n: true}
	for _, a := range n.streams {
		met[a.peer.from] = n.lists(a.peer.from)
	}
	silent, all := 0, 0
	for _, o := range n.s.nodes {
		if !o.gone && n.joins(o) {
			if all++; !met[o] {
				silent++
			}
		}
	}
	return silent > 0 && 2*silent >= all
}

// lists reports whether another node is or was a member, as this one knows.
func (n *node) lists(other *node) bool {
	return slices.ContainsFunc(n.knownMembers, func(m protocol.Member) bool { return m.ID == other.disk.id })
}

// expects returns the Expect of [protocol.Config].
func (n *node) expects() int {
	switch {
	case n.s.Rivals == 0:
		return n.s.Expect
	case n.apart:
		return n.s.Rivals
	}
	return n.s.Nodes
}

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
	if s.CutOff || s.Rivals > 0 {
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
	n.apart = true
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
