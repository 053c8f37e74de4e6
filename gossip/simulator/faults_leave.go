package simulator

import "github.com/edgecache/edgecache/gossip/protocol"

// terminate makes some nodes leave within a few milliseconds, and sometimes all.
func (s *sim) terminate(length protocol.Time) (hit bool) {
	share := []float64{30, 60, 100}[s.rng.IntN(3)]
	forGood := s.upNodes() - 3
	for _, n := range s.nodes {
		if !n.up || n.gone || n.dead || !s.chance(share) {
			continue
		}
		hit, n.away = true, 1+s.upTo(length)
		if forGood > 0 && s.chance(30) {
			forGood, n.away = forGood-1, 0
		}
		process := n.process
		s.after(s.upTo(5*protocol.Millisecond), func() {
			if n.up && n.process == process {
				s.trace("%s is terminated", n.name)
				n.step(protocol.Leave{UnlessLast: true})
			}
		})
	}
	return hit
}

// left ends the process of a node whose leaving has ended. A node that is still
// a member always comes back.
func (n *node) left(e protocol.Left) {
	s := n.s
	s.trace("%s left: %+v", n.name, e)
	if !e.Done && !e.Last && s.Faults == Terminations && n.allMembersRun() {
		s.violated("%s could not leave, though nothing is broken", n.name)
	}
	if !n.dead {
		n.flush(len(n.pending)) // the process closes its disk
	}
	n.gone = n.gone || e.Done && n.away == 0
	s.kill(n)
	if !n.gone {
		s.after(max(n.away, protocol.Second), func() { s.boot(n) })
	}
}

// allMembersRun reports whether all members that this node knows are
// running.
func (n *node) allMembersRun() bool {
	running := map[protocol.NodeID]bool{}
	for _, o := range n.s.nodes {
		running[o.disk.id] = o.up
	}
	for _, id := range n.members() {
		if !running[id] {
			return false
		}
	}
	return true
}
