package simulator

import (
	"maps"
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// takeFreshDirectory gives a node another directory in place of the one that
// failed. It contains what could still be read, and the members, which the
// process has in memory.
func (n *node) takeFreshDirectory() {
	s := n.s
	if !n.dead || !n.fresh {
		return
	}
	if !n.up {
		n.dead, n.fresh = false, false // the next process will read it
		return
	}
	for _, b := range n.pending[:s.rng.IntN(len(n.pending)+1)] {
		b.write(n.disk)
	}
	lossy := s.chance(40) && s.canLoseDisk(n)
	n.disk = n.disk.clone()
	n.disk.members = n.knownMembers
	if lossy {
		s.result.Faults["salvaged in part"]++
		s.damage(n.disk)
	}
	s.trace("%s takes a fresh directory, salvaged in part: %t", n.name, lossy)
	n.dead, n.fresh, n.pending = false, false, nil
	n.epoch, n.seq = s.rng.Uint64(), 0
	life := n.life
	s.after(s.upTo(lookEvery), func() {
		n.whenAwake(func() {
			if n.up && n.life == life {
				n.beginAnew()
			}
		})
	})
}

// lookEvery is the longest time until a node notices that its journal has begun
// anew.
const lookEvery = 250 * protocol.Millisecond

// begin starts the core of a new life, with what is on disk.
func (n *node) begin() {
	n.life++
	n.disk.epoch = n.epoch
	n.streams, n.synced = map[protocol.Conn]*stream{}, 0
	n.cache.before(n.disk)
	n.knownMembers = n.disk.members
	config := protocol.Config{Self: n.hello(), Join: true, Alone: n.s.alone(), KeepRows: 1, Expect: n.expects(),
		Marks: n.disk.marks(), Members: slices.Clone(n.disk.members), CheckpointAt: checkpointAt, KeepCheckpoints: keptCheckpoints, Checkpoints: n.disk.checkpoints()}
	config.Cluster = protocol.NodeID(protocol.Mix(n.epoch))
	core, instead, lost := n.core.Successor(n.clock(), config)
	n.core = core
	n.s.trace("%s up, id %s, epoch %x", n.name, n.disk.id, n.epoch)
	if lost {
		n.raise(instead)
	}
}

// beginAnew begins another life in the running process. The cache stays as it
// is.
func (n *node) beginAnew() {
	s := n.s
	for _, a := range n.inOrder() {
		s.close(a)
	}
	n.begin()
	for _, token := range slices.Sorted(maps.Keys(n.confirms)) {
		if a := n.confirms[token]; a.at == 0 {
			n.step(protocol.Await{Token: token, ID: a.id, Level: a.level})
		}
	}
}

// renewRunning begins another life without a restart, and with identity as
// another node.
func (n *node) renewRunning(identity bool) {
	n.flush(len(n.pending))
	if identity {
		n.disk = n.disk.clone()
		n.disk.id, n.disk.members = protocol.NodeID(n.s.rng.Uint64()), nil
	}
	n.epoch, n.seq = n.s.rng.Uint64(), 0
	n.beginAnew()
}
