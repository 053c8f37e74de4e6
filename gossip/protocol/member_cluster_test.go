package protocol_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func (n *node) lists(other *node) bool {
	return slices.ContainsFunc(n.core.Members(), func(m protocol.Member) bool { return m.ID == other.self.Node })
}

func TestWhenAClusterIsEstablished(t *testing.T) {
	for _, c := range []struct {
		what                     string
		second, seeking, restart bool
		age                      protocol.Time
		established              bool
	}{
		{what: "not while its founder is alone"},
		{what: "once its members have found each other", second: true, established: true},
		{what: "not while one of them seeks", second: true, seeking: true},
		{what: "once its only member restarts", restart: true, established: true},
		{what: "after ten minutes in any case", age: 600 * second, established: true},
	} {
		t.Run(c.what, func(t *testing.T) {
			all := newCluster(t)
			founder := all.start(1, protocol.Config{Cluster: 101})
			all.run(second)
			if c.second {
				n := all.start(2, protocol.Config{Join: true, Alone: protocol.Forever, Cluster: 102})
				all.connect(n, founder)
				all.run(second)
				n.step(protocol.Searched{Seeking: c.seeking})
			}
			if c.restart {
				all.stop(founder)
				founder = all.start(1, protocol.Config{Self: protocol.Hello{Epoch: 6}, Cluster: 103, Members: founder.core.Members()})
			}
			all.now += c.age
			all.run(second)
			other := all.start(9, protocol.Config{Members: []protocol.Member{row(9, 1)}})
			all.run(0)
			all.connect(founder, other)
			if all.run(0); founder.lists(other) == c.established {
				t.Errorf("it lists %+v", founder.core.Members())
			}
		})
	}
}

func TestANodeIsKnownByItsClusterWhenAllItsFellowsAreDropped(t *testing.T) {
	c := newCluster(t)
	upgraded := c.start(1, protocol.Config{Cluster: 101, Members: []protocol.Member{row(1, 1)}})
	c.run(second)
	c.stop(upgraded)
	later := slices.DeleteFunc(upgraded.core.Members(), func(m protocol.Member) bool { return m.ID == 1 })
	member := c.start(2, protocol.Config{Cluster: 102, Members: append(later, row(2, 90))})
	returned := c.start(1, protocol.Config{Self: protocol.Hello{Epoch: 6}, Cluster: 103, Members: upgraded.core.Members()})
	c.connect(returned, member)
	if c.run(second); !member.lists(returned) {
		t.Errorf("it lists %+v", member.core.Members())
	}
}

func TestACopyOfASingleNodeIsNotOfItsCluster(t *testing.T) {
	c := newCluster(t)
	n := c.start(1, protocol.Config{Cluster: 101})
	c.run(second)
	if keep, may := protocol.MayBeCopy(1, "another name", n.core.Members()); !may || len(keep) > 0 {
		t.Errorf("may be a copy %t, and keeps %+v", may, keep)
	}
}
