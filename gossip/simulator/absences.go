package simulator

import "github.com/edgecache/edgecache/gossip/protocol"

const (
	// noticedWithin is how long the others may wait for a member that is gone. One
	// that only hears nothing sends heartbeats until it closes its streams.
	noticedWithin = 7500 * protocol.Millisecond
	// usualWait is longer than an invalidation takes among healthy members.
	usualWait = protocol.Second
)

// An absence is a time in which a member reaches no other.
type absence struct {
	of      *node
	noticed protocol.Time // from then on, nobody may wait for it
	until   protocol.Time
}

// makeAbsences takes one member after the other away, for longer than other
// faults last. A member that keeps some links may stay synced through them.
func (s *sim) makeAbsences() {
	if s.calm {
		return
	}
	n := s.nodes[s.rng.IntN(len(s.nodes))]
	length := 4*protocol.Second + s.upTo(10*protocol.Second)
	s.after(length+s.upTo(4*protocol.Second), s.makeAbsences)
	s.absence = absence{n, s.now + noticedWithin, s.now + length}
	s.result.Faults["absence"]++
	switch kind := s.rng.IntN(7); kind {
	case 0:
		s.kill(n)
		s.after(length, func() { s.boot(n) })
	case 1:
		s.pause(n, length)
	case 2, 3, 4:
		s.cutOff(n, length, kind != 2, kind != 3, 100)
	default:
		s.absence = absence{}
		s.cutOff(n, length, true, true, 60)
	}
}

// cutOff cuts the links out of a node, into it, or both, with a share of the others.
func (s *sim) cutOff(n *node, length protocol.Time, out, in bool, percent float64) {
	var cut [][2]*node
	for _, o := range s.nodes {
		if o == n || !s.chance(percent) {
			continue
		}
		if out {
			cut = append(cut, [2]*node{n, o})
		}
		if in {
			cut = append(cut, [2]*node{o, n})
		}
	}
	s.cut(cut, length)
}

// checkWaitedOnce checks that a caller does not wait for a member that has been
// absent for long, or has said goodbye. Nothing else may be wrong in the run.
func (s *sim) checkWaitedOnce(a *ack, token uint64) {
	gone := s.absence
	noticed := gone.of != nil && gone.noticed < s.now && s.now+usualWait < gone.until
	if !noticed || a.origin == gone.of || s.Faults != 0 || s.Nodes < 3 {
		return
	}
	s.result.Faults["write in an absence"]++
	s.after(usualWait, func() {
		if a.at == 0 && !a.origin.gaveUp[token] {
			s.violated("%s still waits with %s for %s, which it should have found absent", a.origin.name, a.id, gone.of.name)
		}
	})
}

// breakFence makes a node call all members absent, whether it hears them or not.
func (n *node) breakFence(a *stream, f protocol.Frame) {
	state, ok := f.(protocol.State)
	if !ok || n.s.Break != BreakFenceAll {
		return
	}
	for _, m := range state.Marks {
		if m.Origin == a.peer.from.disk.id {
			n.s.send(a, protocol.Fence{Upto: protocol.RecordID{EpochID: m.EpochID, Seq: m.Logged.Upto()}, Absent: n.members()})
		}
	}
}
