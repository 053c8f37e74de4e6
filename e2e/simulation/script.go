package simulation

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A script is the random course of one run. A wrong answer mostly needs a copy, then news that a
// node misses or gets out of order, and then an outage in which the node falls back on the copy.
// Steps that are drawn one by one would rarely do all that, so each round follows this plot.
type script struct {
	*world
	rng      *rand.Rand
	versions int

	// Most steps of a round are about one node and one name.
	node *node
	name string
}

const rounds = 4

// settling is long enough for each TTL, back-off and grace to end, and for the sweep to come by.
const settling = 2 * time.Minute

var errOutage = errors.New("connection refused")

func (s *script) play() {
	for _, name := range names {
		s.put(name)
	}
	for range rounds {
		if s.judge.verdict() == "" {
			s.round()
		}
	}
	s.mend()
	for range 3 {
		s.askAll(false)
		s.pass(settling / 3)
	}
	s.askAll(true)
}

func (s *script) round() {
	s.node, s.name = pick(s.rng, append(s.nodes(), s.net.leaf)), pick(s.rng, names)
	s.mend()
	if s.judge.current(s.name) == absent {
		s.put(s.name)
	}
	s.pass(pick(s.rng, []time.Duration{2 * time.Second, 40 * time.Second}))
	for _, n := range s.nodes() {
		if s.chance(80) {
			s.ask(n, s.name, -1)
			s.pass(time.Second)
		}
	}

	s.some(2, s.mishap)
	switch {
	case s.chance(25):
		s.deleteCalmly()
	case s.chance(20):
		s.vanishBehindSlowDisk()
	case s.chance(25):
		s.changeDuringFetch()
	case s.chance(15):
		s.purgeOnDisk()
	case s.chance(20):
		s.put(s.name)
		s.race()
	default:
		s.delete(s.chance(60))
		s.race()
	}

	s.failSource()
	if s.chance(20) {
		s.slowDown(s.someNode())
	}
	for range 3 {
		s.some(2, s.mishap)
		s.askAll(false)
		s.pass(pick(s.rng, []time.Duration{time.Second, 10 * time.Second, 40 * time.Second}))
	}
}

func pick[T any](rng *rand.Rand, list []T) T { return list[rng.IntN(len(list))] }

func (s *script) chance(percent int) bool { return s.rng.IntN(100) < percent }

// some takes a step up to so many times.
func (s *script) some(most int, step func()) {
	for range s.rng.IntN(most + 1) {
		step()
		synctest.Wait()
	}
}

func (s *script) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// someNode mostly returns the node of the round.
func (s *script) someNode() *node {
	if s.chance(60) {
		return s.node
	}
	return pick(s.rng, s.nodes())
}

// mishap lets something happen to a node or a link, or ends that.
func (s *script) mishap() {
	n := s.someNode()
	switch {
	case n.running == nil:
		s.restart(n)
	case s.chance(25):
		s.evict(n)
	case s.chance(45):
		s.halt(n)
		if s.chance(60) {
			s.restart(n)
		}
	case n.isLeaf() && s.chance(30):
		s.judge.note("", "the leaf loses its parent")
		s.disconnect()
	case n.isLeaf():
		s.chooseParent()
	default:
		s.setCut(n, !n.cut)
	}
}

func (s *script) evict(n *node) {
	s.judge.note("", "%s evicts what it can", n.name)
	s.judge.forgot(n)
	n.running.evict()
}

func (s *script) evictSome() {
	for _, n := range s.nodes() {
		if s.chance(40) {
			s.evict(n)
		}
	}
}

func (s *script) slowDown(n *node) {
	s.judge.note("", "the disk of %s is slow", n.name)
	s.judge.slowed(n)
	n.slow.Store(true)
}

func (s *script) halt(n *node) {
	if s.chance(70) {
		s.judge.note("", "%s stops", n.name)
		s.stop(n, nil)
	} else {
		s.judge.note("", "%s is killed", n.name)
		s.stop(n, rand.New(rand.NewPCG(s.rng.Uint64(), 0)))
		s.judge.crashed(n)
	}
	s.judge.forgot(n)
}

func (s *script) restart(n *node) {
	s.judge.note("", "%s starts", n.name)
	s.start(n)
	if s.net.parent == nil && s.chance(70) {
		s.chooseParent()
	}
	s.pass(100 * time.Millisecond)
}

func (s *script) setCut(n *node, cut bool) {
	if cut {
		s.judge.note("", "%s is cut off from the other members", n.name)
	} else {
		s.judge.note("", "%s reaches the other members again", n.name)
	}
	s.net.change(func() { n.cut = cut })
}

func (s *script) chooseParent() { s.connectTo(pick(s.rng, s.net.members)) }

// changeParent moves the leaf from its parent to another member.
func (s *script) changeParent() {
	others := slices.DeleteFunc(slices.Clone(s.net.members), func(n *node) bool { return n.running == s.net.parent })
	s.connectTo(pick(s.rng, others))
}

func (s *script) connectTo(parent *node) {
	if parent.running != nil && s.net.leaf.running != nil {
		s.judge.note("", "the leaf connects to %s", parent.name)
		s.connect(parent.running)
		s.pass(100 * time.Millisecond)
	}
}

// failSource lets all calls fail that begin from now on.
func (s *script) failSource() {
	s.judge.note("", "the source fails")
	s.source.SetError(errOutage)
}

// mend ends all faults.
func (s *script) mend() {
	s.judge.note("", "all faults end")
	s.source.SetError(nil)
	s.source.SetDelay(0)
	for _, n := range s.nodes() {
		n.slow.Store(false)
		if n.running == nil {
			s.restart(n)
		}
		if n.cut {
			s.setCut(n, false)
		}
	}
	if s.net.parent == nil {
		s.chooseParent()
	}
}

// race has lookups, invalidations and mishaps cross the news of a change.
func (s *script) race() {
	s.source.SetDelay(pick(s.rng, []time.Duration{0, 20 * time.Millisecond, 300 * time.Millisecond}))
	if s.chance(50) {
		s.overtake()
	} else {
		s.some(8, s.traffic)
	}
	s.pass(pick(s.rng, []time.Duration{700 * time.Millisecond, 2 * time.Second}))
}

// traffic takes one step while the source works, and does not wait for its end.
func (s *script) traffic() {
	n := s.someNode()
	switch {
	case s.chance(50):
		s.ask(n, s.name, pick(s.rng, []time.Duration{-1, 0}))
	case s.chance(30):
		s.invalidate(n)
	case s.chance(25):
		s.mishap()
	default:
		s.pass(pick(s.rng, []time.Duration{latency, 400 * time.Millisecond, 6 * time.Second, 40 * time.Second}))
	}
}

// overtake lets an invalidation overtake a fetch.
func (s *script) overtake() {
	s.source.SetDelay(300 * time.Millisecond)
	if s.chance(70) {
		s.invalidate(s.node)
		s.pass(10 * latency)
	}
	s.ask(s.node, s.name, 0)
	s.pass(pick(s.rng, []time.Duration{latency, 20 * latency}))
	s.invalidate(s.node)
	if s.chance(60) { // so that no later fetch makes up for this one
		s.failSource()
	}
}

func (s *script) put(name string) {
	s.versions++
	s.judge.note(name, "the source has version %d of %s", s.versions, name)
	s.judge.changed(name, s.versions)
	s.source.put(name, s.versions)
}

func (s *script) delete(deliberate bool) {
	s.judge.changed(s.name, absent)
	if deliberate {
		s.judge.note(s.name, "%s is deleted", s.name)
		s.source.Remove(s.name)
	} else {
		s.judge.note(s.name, "%s vanishes", s.name)
		s.source.Vanish(s.name)
	}
}

// deleteCalmly deletes a name while all is well, and leaves the nodes time to learn of it.
func (s *script) deleteCalmly() {
	s.mend()
	s.pass(settling) // so that each list has the name
	s.evictSome()
	deliberate := s.chance(60)
	announced := s.ownerWatches()
	s.delete(deliberate)
	s.pass(pick(s.rng, []time.Duration{time.Second, 15 * time.Second}))
	if deliberate && announced {
		for _, n := range s.net.members {
			s.judge.mustKnow(n, s.name)
		}
	}
	s.evictSome()
	s.pass(settling)
	if s.source.spares {
		for _, n := range s.nodes() {
			s.judge.mustKnow(n, s.name)
		}
	}
}

// vanishBehindSlowDisk lets one node deny a name just before an outage, while its own disk and its
// peers still have the record. When the absence has expired, it must take the record from neither.
// The leaf hears of the absence from such a parent, and then moves to a member that has the record.
func (s *script) vanishBehindSlowDisk() {
	s.mend()
	slow := s.node
	if slow.isLeaf() {
		slow = s.net.parent.node
	}
	s.evict(slow)
	s.delete(false)
	s.slowDown(slow)
	s.ask(s.node, s.name, 0)
	s.pass(2 * slowRead)
	s.failSource()
	s.changeParent()
	for range 3 {
		s.pass(10 * time.Second)
		s.ask(s.node, s.name, -1)
	}
	s.pass(time.Second)
}

// changeDuringFetch lets the new version of a name overtake a fetch of the old one. The source fails
// before all nodes have the new one, and the leaf moves to a parent that may lack it.
func (s *script) changeDuringFetch() {
	s.mend()
	s.source.SetDelay(300 * time.Millisecond)
	s.ask(s.someNode(), s.name, 0)
	s.pass(10 * latency)
	s.put(s.name)
	s.source.SetDelay(0)
	s.pass(10 * latency)
	for _, n := range s.nodes() {
		if n.isLeaf() || s.chance(30) {
			s.ask(n, s.name, 0)
		} else {
			s.ask(n, s.name, -1)
		}
	}
	s.pass(20 * latency)
	s.failSource()
	s.pass(time.Second)
	s.askAll(false)
	s.changeParent()
	s.pass(10 * time.Second)
	s.askAll(false)
}

// purgeOnDisk purges a changed name in an outage, while a node has it only on disk.
func (s *script) purgeOnDisk() {
	s.mend()
	s.evict(s.node)
	s.failSource()
	s.put(s.name)
	s.invalidateWith(s.someNode(), registry.ModeHard, s.chance(70))
	s.pass(time.Second)
}

// ownerWatches reports whether the member that watches all names holds that of the round.
func (s *script) ownerWatches() bool {
	key := registry.Key{Registry: sourceName, Name: s.name}
	return s.source.can.WatchAll && slices.ContainsFunc(s.net.members, func(n *node) bool {
		return member{n.running}.Owns(key) && n.running.InMemory(key) != nil
	})
}

func (s *script) invalidate(n *node) {
	s.invalidateWith(n, pick(s.rng, []registry.Mode{registry.ModeSoft, registry.ModeVerify, registry.ModeVerify, registry.ModeHard}), false)
}

func (s *script) invalidateWith(n *node, mode registry.Mode, byPrefix bool) {
	if p := n.running; p != nil {
		s.judge.note(s.name, "%s invalidates %s with %s", n.name, s.name, mode)
		inv := s.judge.order(s.name, mode, byPrefix)
		s.judge.arrives(n, inv)
		s.must(p.Invalidate(p.ctx, inv))
	}
}

// ask begins a lookup.
func (s *script) ask(n *node, name string, maxAge time.Duration) { s.lookup(n, name, maxAge, false) }

func (s *script) lookup(n *node, name string, maxAge time.Duration, settled bool) {
	p := n.running
	if p == nil {
		return
	}
	answered := s.judge.asks(n, name, maxAge, settled)
	p.spawn(func() {
		a, err := p.Lookup(p.ctx, s.source.query(name, maxAge))
		if p.ctx.Err() == nil {
			answered(a, err)
		}
	})
	synctest.Wait()
}

// askAll looks up each name on each node, and waits for the answers.
func (s *script) askAll(settled bool) {
	for _, n := range s.nodes() {
		for _, name := range names {
			s.lookup(n, name, -1, settled)
		}
		s.pass(500 * time.Millisecond)
	}
	s.pass(5 * time.Second)
}
