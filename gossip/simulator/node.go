package simulator

import (
	"fmt"
	"maps"
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// A node is a place for a process, which may be running or not.
type node struct {
	s       *sim
	number  int
	name    string
	address string
	disk    *disk
	dead    bool // its disk has failed
	fresh   bool // another directory will replace the one that failed
	slow    protocol.Time

	stalled protocol.Time // until then, it does not learn what is on disk
	older   bool          // its program adds no newer parts to records
	apart   bool          // it is not of the first cluster, whose clients are simulated

	up, paused   bool
	held         []func()          // events that came while it was paused
	away         protocol.Time     // it comes back so long after it has left; 0: never
	doomed       bool              // it will be killed after its next fsync
	process      int               // counts starts
	life         int               // counts cores
	gone         bool              // it left or was forgotten for good, or it is to be expelled
	rogue        bool              // it is to be expelled, and stays alive
	wanted       protocol.NodeID   // the id under which it is to be expelled
	disguised    bool              // it has had another disk since
	borrowed     protocol.NodeID   // the id of the member whose disk it has copied
	keys         []protocol.NodeID // empty: this run simulates no keys
	twin         protocol.Time     // when another node last ran on a copy of its disk
	epoch        uint64
	seq          uint64
	core         *protocol.Core
	rate         float64 // of its clock, against the simulated time
	offset       protocol.Time
	streams      map[protocol.Conn]*stream
	pending      []*batch // waiting for fsync, in order
	synced       protocol.Time
	knownMembers []protocol.Member
	confirms     map[uint64]*ack // by token
	gaveUp       map[uint64]bool // by token: the clients that gave up
	cache        cache
	syncedAt     protocol.Time // when it was last seen to be synced, see auditOwners
	registry     access
}

// A batch is written with one fsync.
type batch struct {
	write func(d *disk)
	done  func()
	life  int // the life in which done is called; 0: any life of the process
}

func (s *sim) addNode() *node {
	n := &node{s: s, number: len(s.nodes), name: fmt.Sprintf("edge-%d", len(s.nodes)+1), address: firstAddress(len(s.nodes)),
		rate: 1 + (s.rng.Float64()-0.5)/50, offset: s.upTo(1000 * protocol.Second)}
	n.disk = newDisk(protocol.NodeID(s.rng.Uint64()))
	n.older = s.Faults&Versions != 0 && s.chance(50)
	n.keys = s.keys
	n.registry.other = s.Faults&RegistryCuts != 0 && s.chance(25)
	s.nodes = append(s.nodes, n)
	return n
}

// clock returns the time as the node measures it.
func (n *node) clock() protocol.Time { return n.offset + protocol.Time(float64(n.s.now)*n.rate) }

func (n *node) hello() protocol.Hello {
	return protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: n.disk.id, Epoch: n.epoch, Name: n.name, Address: n.address,
		Gossip: n.address, Zone: "eu-1a", Version: "1.2.3"}
}

// boot starts a node's process.
func (s *sim) boot(n *node) {
	if n.up || n.gone && !n.rogue {
		return
	}
	n.up, n.paused, n.held, n.dead, n.fresh = true, false, nil, false, false
	n.process++
	n.away = 0
	if keep, may := protocol.MayBeCopy(n.disk.id, n.name, n.disk.members); may && len(n.disk.members) > 0 {
		n.disk.id, n.disk.members = protocol.NodeID(s.rng.Uint64()), keep
	}
	n.epoch, n.seq = s.rng.Uint64(), 0
	if s.Break == BreakReuseEpoch && n.disk.epoch != 0 {
		n.epoch = n.disk.epoch
		for seq := range n.disk.epochOf(protocol.EpochID{Origin: n.disk.id, Epoch: n.epoch}).records {
			n.seq = max(n.seq, seq)
		}
	}
	n.pending, n.confirms, n.gaveUp = nil, map[uint64]*ack{}, map[uint64]bool{}
	n.cache = newCache()
	n.cache.applied.start(n.disk)
	for _, checkpoint := range n.checkpointsOnDisk() {
		n.noteReplaced(checkpoint, 0)
	}
	n.core = nil // the core of the last process
	n.begin()
	process := n.process
	var tick, redial func()
	var ticked protocol.Time
	tick = func() {
		if n.up && n.process == process {
			if !n.core.Rests() || s.now-ticked >= 100*protocol.Millisecond {
				ticked = s.now
				n.step(protocol.Tick{})
			}
			s.after(10*protocol.Millisecond+s.upTo(10*protocol.Millisecond), tick)
		}
	}
	redial = func() {
		if n.up && n.process == process {
			n.redial()
			n.announce()
			n.forgetReplaced()
			s.after(250*protocol.Millisecond, redial)
		}
	}
	tick()
	s.after(s.upTo(50*protocol.Millisecond), redial)
}

// redial dials all members and all other nodes to which there is no stream.
func (n *node) redial() {
	if n.paused {
		return
	}
	to := map[*node]bool{}
	for _, seed := range n.s.nodes {
		if !seed.gone && seed != n && (n.joins(seed) || n.toMeet(seed)) {
			to[seed] = true
		}
	}
	for _, m := range n.knownMembers {
		for _, o := range n.s.nodes {
			if o.address == m.Address && !m.Out {
				to[o] = true
			}
		}
	}
	for _, a := range n.streams {
		delete(to, a.peer.from)
	}
	delete(to, n) // it may be in the list of members
	n.step(protocol.Searched{All: len(to) == 0, Silent: len(to), Seeking: n.seeking()})
	for _, o := range n.s.nodes {
		if to[o] {
			n.s.dial(n, o, n.s.Break == BreakUniteAlways)
		}
	}
}

func (n *node) inOrder() []*stream {
	list := make([]*stream, 0, len(n.streams))
	for _, number := range slices.Sorted(maps.Keys(n.streams)) {
		list = append(list, n.streams[number])
	}
	return list
}

// step passes an event to the core, and carries out the effects. A paused node
// does so when it continues.
func (n *node) step(e protocol.Event) {
	if n.paused {
		life := n.life
		n.held = append(n.held, func() {
			if n.up && n.life == life {
				n.step(e)
			}
		})
		return
	}
	core, life := n.core, n.life
	for _, effect := range core.Step(n.clock(), e) {
		if n.core != core || n.life != life || !n.up {
			return
		}
		n.do(effect)
	}
}

// kill ends the process. Some of the batches that wait for their fsync may
// still have reached the disk, the oldest first.
func (s *sim) kill(n *node) {
	if !n.up {
		return
	}
	kept := 0
	if len(n.pending) > 0 && !n.dead {
		kept = s.rng.IntN(len(n.pending) + 1)
	}
	for _, b := range n.pending[:kept] {
		b.write(n.disk)
	}
	s.trace("%s killed, %d of %d batches kept", n.name, kept, len(n.pending))
	n.up, n.pending, n.doomed = false, nil, false
	power := s.chance(50) // a power failure also loses what the machine was about to send
	for _, a := range n.inOrder() {
		a.lost = power
		s.close(a)
	}
}

// fsync writes a batch to disk after a while, and after the batches before it.
func (n *node) fsync(b *batch) {
	s, process := n.s, n.process
	n.pending = append(n.pending, b)
	if s.Break == BreakSkipFsync {
		n.fsynced(b)
	}
	if n.dead {
		return
	}
	s.after(300*protocol.Millisecond/1000+s.upTo(2*protocol.Millisecond)+n.slow, func() {
		if n.up && n.process == process && !n.dead {
			n.flush(slices.Index(n.pending, b) + 1)
		}
	})
}

// flush writes the first batches to disk.
func (n *node) flush(count int) {
	s, process := n.s, n.process
	for _, b := range n.pending[:count] {
		b.write(n.disk)
		if s.Break != BreakSkipFsync {
			s.after(0, func() {
				if n.up && n.process == process {
					n.fsynced(b)
				}
			})
		}
	}
	n.pending = n.pending[count:]
}

// fsynced reports that a batch is on disk. A doomed node is killed at this
// moment.
func (n *node) fsynced(b *batch) {
	doomed := n.doomed
	if b.life == 0 || b.life == n.life {
		b.done()
	}
	if doomed {
		n.s.kill(n)
	}
}
