package simulator

import (
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
)

const (
	probeEvery  = 20 * protocol.Millisecond
	forgetAfter = 6 * protocol.Second  // then the operator forgets what a successor at a new place names
	rollWithin  = 20 * protocol.Second // for one step, if nothing else is wrong
)

// roll replaces a member as soon as all probes allow it, and then the next. The member dies with
// its disk, whatever is on it. The successor has its address, its name, both or neither.
func (s *sim) roll(steps int, since protocol.Time) {
	if s.calm {
		return
	}
	hosts := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return n.gone })
	if i := slices.IndexFunc(hosts, (*node).failsProbe); i >= 0 {
		if s.Faults == 0 && s.now-since > rollWithin {
			s.violated("%s still fails its probe, long after a replacement that all probes had allowed", hosts[i].name)
		}
		s.after(probeEvery, func() { s.roll(steps, since) })
		return
	}
	if steps == 0 {
		return
	}
	old, successor := hosts[s.rng.IntN(len(hosts))], s.addNode()
	if s.chance(60) {
		successor.address = old.address
	}
	if s.chance(30) {
		successor.name = old.name
	}
	s.trace("%s at %s replaces %s at %s", successor.name, successor.address, old.name, old.address)
	s.result.Faults["rolling replacement"]++
	s.kill(old)
	old.gone = true
	s.after(s.upTo(protocol.Second), func() { s.boot(successor) })
	s.after(forgetAfter, successor.forgetPredecessors)
	s.roll(steps-1, s.now)
}

func (n *node) failsProbe() bool {
	if !n.up || n.paused || n.synced <= n.clock() {
		return true
	}
	return n.s.Break != BreakProbeEarly && len(n.core.Predecessors()) > 0
}

// forgetPredecessors is the operator who forgets the dead members that a synced node names,
// unless the cluster has to do that by itself.
func (n *node) forgetPredecessors() {
	if !n.up || n.synced <= n.clock() {
		return
	}
	for _, m := range n.core.Predecessors() {
		dead := slices.ContainsFunc(n.s.nodes, func(o *node) bool { return o.gone && o.disk.id == m.ID })
		if dead && m.Name != n.name && m.Address != n.address {
			n.step(protocol.Forget{Node: m.ID})
		}
	}
}
