package protocol_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// folding returns members that fold each epoch at once.
func folding(t *testing.T, count int) (*cluster, []*node) {
	c, nodes := several(t, count)
	for i, n := range nodes {
		nodes[i] = c.restart(n, 1)
	}
	return c, nodes
}

// cutOff ends a node's streams, and stops its ticks.
func (c *cluster) cutOff(n *node) {
	for _, conn := range slices.Sorted(maps.Keys(n.streams)) {
		n.step(protocol.Disconnected{Conn: conn})
		for _, other := range c.nodes {
			other.step(protocol.Disconnected{Conn: conn ^ 1})
		}
	}
	c.stop(n)
}

func (c *cluster) restart(old *node, checkpointAt int) *node {
	c.cutOff(old)
	config := protocol.Config{Self: protocol.Hello{Epoch: old.self.Epoch + 1}, Members: old.core.Members(),
		Marks: old.core.Past().Marks, CheckpointAt: checkpointAt, KeepCheckpoints: 3}
	for _, m := range config.Marks {
		config.Checkpoints = append(config.Checkpoints, old.journal[protocol.RecordID{EpochID: m.EpochID, Seq: 1}])
	}
	n := c.start(old.self.Node, config)
	n.journal, n.effects = old.journal, old.effects
	c.connectAll(n)
	c.run(3 * second)
	return n
}

// live has a node issue an invalidation and restart.
func (c *cluster) live(n *node, times int) *node {
	for range times {
		n.issue()
		c.run(0)
		n = c.restart(n, 1)
	}
	return n
}

func mustNot[E protocol.Effect](t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		if e, ok := last[E](n); ok {
			t.Errorf("node %s: %T%+v", n.self.Node, e, e)
		}
	}
}

func sumOf(p protocol.Past) uint64 {
	for _, a := range p.Folded {
		p.Sum += protocol.Sum(a.EpochID, protocol.Ranges{{From: 1, To: a.Upto}})
	}
	for _, m := range p.Marks {
		p.Sum += protocol.Sum(m.EpochID, m.Logged)
	}
	return p.Sum
}

func TestMarksDoNotGrowWithRestarts(t *testing.T) {
	c, nodes := folding(t, 3)
	for i := range 40 {
		nodes[i%2] = c.live(nodes[i%2], 1)
	}
	mustNot[protocol.Raise](t, nodes...)
	c.connectAll(c.start(4, protocol.Config{Join: true, Alone: protocol.Forever, CheckpointAt: 1}))
	c.run(3 * second)
	mustBeSynced(t, c.nodes...)
	mustNot[protocol.Renew](t, c.nodes...)
	mustNot[protocol.Raise](t, nodes...)
	var all uint64
	for id := range nodes[2].journal {
		all += protocol.Sum(id.EpochID, protocol.Ranges{{From: id.Seq, To: id.Seq}})
	}
	for _, n := range c.nodes {
		if p := n.core.Past(); len(p.Marks) != 4 || len(p.Folded) != 6 || sumOf(p) != all {
			t.Errorf("node %s has %+v with the sum %d; want three checkpoints, one entry and %d", n.self.Node, p, sumOf(p), all)
		}
	}
}

func TestNothingIsFoldedWhileAMemberIsDeadOrOlder(t *testing.T) {
	c, nodes := folding(t, 3)
	nodes[1].issue()
	c.run(2 * second)
	c.cutOff(nodes[2])
	c.restart(nodes[1], 1)
	older := c.restart(nodes[2], 0)
	mustNot[protocol.Drop](t, c.nodes...)
	if _, ok := last[protocol.Drop](c.restart(older, 1)); !ok {
		t.Error("nothing is folded after the upgrade")
	}
}

func TestAForgottenMemberComesBackAfterCheckpoints(t *testing.T) {
	for _, starts := range []int{0, 1, 10} {
		c, nodes := folding(t, 3)
		a, b, away := nodes[0], nodes[1], nodes[2]
		away.issue()
		b.issue()
		c.run(2 * second)
		c.cutOff(away)
		late := away.issue()
		a.step(protocol.Forget{Node: 3})
		c.run(6 * second)
		b = c.live(c.restart(b, 1), starts)
		if starts == 1 { // only its mark tells of the later record then
			away = c.restart(away, 1)
		} else {
			c.nodes = append(c.nodes, away)
			c.connectAll(away)
		}
		c.run(5 * second)

		mustBeSynced(t, a, b, away)
		mustNot[protocol.Renew](t, a, b, away)
		if _, raised := last[protocol.Raise](away); raised != (starts > 0) {
			t.Errorf("it missed %d records, and has raised: %t", starts, raised)
		}
		if starts < 3 {
			mustNot[protocol.Raise](t, a, b)
		}
		if _, ok := b.journal[late]; !ok {
			t.Errorf("after %d starts, the later record of a folded epoch is lost", starts)
		}
	}
}

func TestACheckpointIsLoggedAfterTheRaiseInItsPlace(t *testing.T) {
	c, nodes := folding(t, 1)
	id := nodes[0].next()
	inv := registry.Invalidation{Origin: 1, Epoch: id.Epoch, Seq: id.Seq, Mode: registry.ModeHard}
	nodes[0].write(protocol.Record{ID: id, Raw: registry.AppendInvalidation(nil, &inv)})
	c.live(nodes[0], 1)
	n := c.start(2, protocol.Config{Join: true, Alone: protocol.Forever, CheckpointAt: 1})
	n.holds = true
	c.connectAll(n)
	c.run(second)
	if raise, _ := last[protocol.Raise](n); raise.Mode != protocol.ModeHard {
		t.Errorf("the new node raises %+v, want hard", raise)
	}
	mustNot[protocol.Log](t, n)
	n.release()
	c.run(2 * second)
	mustBeSynced(t, n)
	checkpoint, _ := last[protocol.Log](n)
	if read, err := registry.ParseInvalidation(checkpoint.Records[0].Raw); err != nil || read.Mode != registry.ModeHard || !read.Selectors[0].All {
		t.Errorf("an older node reads the checkpoint as %+v, %v", read, err)
	}
}

func TestAnOlderNodeThatWasForgottenMakesNoMemberBeginAnew(t *testing.T) {
	c, nodes := folding(t, 3)
	older := c.restart(nodes[2], 0)
	b := c.live(nodes[1], 1)
	c.cutOff(older)
	nodes[0].step(protocol.Forget{Node: 3})
	c.run(7 * second)
	b = c.restart(b, 1)
	c.connect(older, b)
	c.run(second)
	if refused, _ := sent[protocol.Refused](older); refused.Reason != protocol.ReasonRestored {
		t.Errorf("the older node says %s", refused.Reason)
	}
	mustNot[protocol.Renew](t, b)
}

func TestAnOlderNodeEntersThatWasShownMarksJustBeforeTheirCheckpoint(t *testing.T) {
	c, nodes := folding(t, 2)
	a, b := nodes[0], nodes[1]
	id := a.next()
	inv := registry.Invalidation{Origin: 1, Epoch: id.Epoch, Seq: id.Seq, Mode: registry.ModeHard}
	a.write(protocol.Record{ID: id, Raw: registry.AppendInvalidation(nil, &inv)})
	c.run(2 * second)
	b.holds = true // so it still shows the mark that a folds
	a = c.restart(a, 1)
	older := c.start(3, protocol.Config{Join: true, Alone: protocol.Forever})
	c.connectAll(older)
	c.run(0)
	b.release()
	delete(a.journal, id)
	delete(b.journal, id)
	c.run(3 * second)

	mustBeSynced(t, a, b, older)
	raise, _ := last[protocol.Raise](older)
	if raise.Mode != protocol.ModeHard || !older.core.Has(id) {
		t.Errorf("the older node raises %+v, want hard in place of %s", raise, id)
	}
}
