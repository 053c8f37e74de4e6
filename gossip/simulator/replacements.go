package simulator

import (
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// replaceEvery leaves time for two members to be forgotten, and for a partition after each.
const replaceEvery = 35 * protocol.Second

// makeReplacements takes one or two members away, and starts new nodes at their addresses.
// A member is lost with its disk, or stopped, or only cut off.
func (s *sim) makeReplacements() {
	if s.calm {
		return
	}
	s.after(replaceEvery, s.makeReplacements)
	s.checkReplaced()
	running := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return !n.up || n.gone || slices.Contains(s.replaced, n) })
	s.bringBack()
	s.rng.Shuffle(len(running), func(i, j int) { running[i], running[j] = running[j], running[i] })
	s.replaced = running[:min(2, max(len(running)-1, 0)/2)]
	for _, old := range s.replaced {
		successor := s.addNode()
		successor.address = old.address
		s.trace("%s takes the address of %s", successor.name, old.name)
		s.after(s.upTo(5*protocol.Second), func() { s.boot(successor) })
	}
	for _, old := range s.replaced {
		switch s.rng.IntN(4) {
		case 0:
			old.gone = s.canLoseDisk(old)
			s.kill(old)
		case 1:
			s.kill(old)
		default:
			s.setCut(old, true)
		}
	}
}

func (s *sim) setCut(n *node, cut bool) {
	for _, o := range s.nodes {
		s.link(n, o).cut, s.link(o, n).cut = cut, cut
		if !cut {
			s.healed(n, o)
			s.healed(o, n)
		}
	}
}

// bringBack ends the absence of the replaced members. Each goes on claiming the
// address of its successor for a while, or has another one at once.
func (s *sim) bringBack() {
	for _, n := range s.replaced {
		s.after(protocol.Time(s.rng.IntN(2))*12*protocol.Second, n.move)
		s.setCut(n, false)
		s.boot(n)
	}
	s.replaced = nil
}

func (n *node) move() {
	n.address = fmt.Sprint(n.number, " since ", n.s.now)
	if n.up {
		n.step(protocol.Moved{Address: n.address})
	}
}

// forgetReplaced does what the caller of a core has to do.
func (n *node) forgetReplaced() {
	s := n.s
	if n.paused {
		return
	}
	old, ok := n.core.Replaced()
	if !ok {
		return
	}
	s.trace("%s forgets %s, which is replaced", n.name, old.Name)
	s.result.Faults["replaced"]++
	if s.Shuffles {
		s.violated("%s forgets %s, though no node is new", n.name, old.Name)
	}
	n.step(protocol.Forget{Node: old.ID})
	if s.Break == BreakReplaceAll {
		for _, o := range s.replaced {
			n.step(protocol.Forget{Node: o.disk.id})
		}
	}
	if len(s.replaced) > 0 && !s.calm && s.chance(40) {
		s.splitBehind(n)
	}
}

// splitBehind is the worst that can happen to a node that has just forgotten a member.
// It is cut off with the smaller half of the nodes, before the others hear of that.
// And the replaced members come back, on the side of the others.
func (s *sim) splitBehind(n *node) {
	s.result.Faults["split after a replacement"]++
	others := slices.DeleteFunc(slices.Clone(s.nodes), func(o *node) bool { return o == n || o.gone || slices.Contains(s.replaced, o) })
	s.rng.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	side := append(others[:(len(others)+1)/2], n)
	s.bringBack()
	var cut [][2]*node
	for _, a := range side {
		for _, b := range s.nodes {
			if !slices.Contains(side, b) {
				cut = append(cut, [2]*node{a, b}, [2]*node{b, a})
			}
		}
	}
	s.cut(cut, 6*protocol.Second+s.upTo(4*protocol.Second))
}

// checkReplaced checks that the members of the last replacement are forgotten if they
// are still away. Nothing else may be wrong in the run.
func (s *sim) checkReplaced() {
	if s.Faults != 0 {
		return
	}
	for _, n := range s.nodes {
		for _, old := range s.replaced {
			if n.synced > n.clock() && n.up && slices.Contains(n.members(), old.disk.id) {
				s.violated("%s still counts %s, which has long been replaced", n.name, old.name)
			}
		}
	}
}
