package simulator

import (
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// shuffleEvery leaves time to take an absent member for replaced, and for that member to return.
const shuffleEvery = 20 * protocol.Second

// makeShuffles ends some nodes, of any cluster, and starts them at each other's addresses, as
// Kubernetes does with pods. Each is killed, stops or leaves. Some stay away for long.
func (s *sim) makeShuffles() {
	if s.calm {
		return
	}
	s.after(shuffleEvery, s.makeShuffles)
	moving := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return !n.up || n.paused })
	s.rng.Shuffle(len(moving), func(i, j int) { moving[i], moving[j] = moving[j], moving[i] })
	if len(moving) < 2 {
		return
	}
	moving = moving[:2+s.rng.IntN(len(moving)-1)]
	s.result.Faults["shuffle"]++
	for _, n := range moving {
		switch s.rng.IntN(3) {
		case 0:
			s.kill(n)
		case 1:
			s.stop(n)
		default:
			n.away = protocol.Second
			n.step(protocol.Leave{UnlessLast: true})
		}
	}
	s.after(500*protocol.Millisecond, func() { s.rotate(moving) })
}

// rotate gives each node the address of the next, and starts it there.
func (s *sim) rotate(moving []*node) {
	first := moving[0].address
	for i, n := range moving {
		s.kill(n)
		if n.address = first; i+1 < len(moving) {
			n.address = moving[i+1].address
		}
		s.trace("%s moves to %s", n.name, n.address)
		away := s.upTo(protocol.Second)
		if s.chance(40) {
			away += 12 * protocol.Second
		}
		s.after(away, func() { s.boot(n) })
	}
}
