package simulator

import "slices"

// addSecondCluster adds the neighbours or the rivals.
func (s *sim) addSecondCluster() {
	first := s.nodes
	for range s.Neighbours + s.Rivals {
		n := s.addNode()
		n.apart = true
		for _, o := range first {
			s.link(n, o).cut, s.link(o, n).cut = s.Rivals > 0, s.Rivals > 0
		}
	}
}

// checkApart checks that a node lists no member of the other cluster.
func (s *sim) checkApart(n *node) {
	if s.Neighbours == 0 {
		return
	}
	for _, o := range s.nodes {
		if o.apart != n.apart && n.lists(o) {
			s.violated("%s lists %s, which is of another cluster", n.name, o.name)
		}
	}
}

// unite is the operator who tells a node of another cluster to join the first, once the faults
// have ended. Rivals have to do that by themselves.
func (s *sim) unite(n *node) {
	if first := s.nodes[0]; s.calm && n.apart && s.Rivals == 0 && !n.lists(first) {
		s.trace("%s is told to join %s", n.name, first.name)
		s.dial(n, first, true)
	}
}

// checkUnited checks, after the end of all faults, that all nodes are members of one cluster.
func (s *sim) checkUnited() {
	for _, n := range s.nodes {
		for _, o := range s.nodes {
			if !n.gone && !o.gone && !slices.Contains(entered(n.knownMembers), o.disk.id) {
				s.violated("%s does not count %s long after the last fault", n.name, o.name)
				return
			}
		}
	}
}
