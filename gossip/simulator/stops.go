package simulator

import "github.com/edgecache/edgecache/gossip/protocol"

// makeStops stops one member after the other cleanly. Some stay away for a while. The others
// start again at once, while their goodbyes may still be on the way, and are then cut off.
func (s *sim) makeStops() {
	if s.calm {
		return
	}
	s.after(10*protocol.Second, s.makeStops)
	n := s.nodes[s.rng.IntN(len(s.nodes))]
	if !n.up || n.paused || n.dead {
		return
	}
	s.result.Faults["clean stop"]++
	away := 2*protocol.Second + s.upTo(3*protocol.Second)
	if s.chance(50) {
		s.absence = absence{of: n, noticed: s.now, until: s.now + away}
		s.stop(n)
	} else {
		away = s.upTo(200 * protocol.Millisecond)
		late := s.link(n, s.nodes[s.rng.IntN(len(s.nodes))])
		late.slow = s.upTo(2 * protocol.Second)
		s.stop(n)
		late.slow = 0
		s.after(away+s.upTo(3*protocol.Second), func() {
			s.cutOff(n, 4*protocol.Second, true, true, 80)
			n.breakGoodbye()
		})
	}
	s.after(away, func() { s.boot(n) })
}

// stop ends a process as SIGTERM does.
func (s *sim) stop(n *node) {
	s.trace("%s stops", n.name)
	n.flush(len(n.pending))
	if s.Break != BreakGoodbyeUntold {
		n.step(protocol.Stop{})
	}
	if s.Break == BreakNothing && n.synced > n.clock() {
		s.violated("%s is synced after its goodbye", n.name)
	}
	for _, a := range n.inOrder() {
		s.close(a) // what it has sent still arrives
	}
	s.kill(n)
}

// breakGoodbye lets the peers take the goodbye of a node's last life for one of its present life.
func (n *node) breakGoodbye() {
	if n.s.Break != BreakGoodbyeLate {
		return
	}
	for _, a := range n.inOrder() {
		a.peer.from.step(protocol.Received{Conn: a.peer.number, Frame: protocol.Goodbye{Members: n.knownMembers}})
	}
}
