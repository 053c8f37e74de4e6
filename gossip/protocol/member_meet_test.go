package protocol_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// The nodes 1 and 2 have each met as many as they expect, and none with a lower id.
func TestNoNodeBeginsAClusterBeforeItHasMetThoseItHasHeardOf(t *testing.T) {
	c := newCluster(t)
	config := protocol.Config{Join: true, Alone: second, Expect: 2}
	a, b, first := c.start(1, config), c.start(2, config), c.start(3, config)
	c.connect(a, first)
	c.connect(b, first)
	c.run(3 * second)
	if e, _ := last[protocol.Issue](b); e.Change.In {
		t.Fatal("the node that came later has begun a cluster too")
	}
	c.connect(b, a)
	c.run(3 * second)
	mustBeSynced(t, a, b, first)
}

func TestANodeWhoseClusterIsOnItsWayToTheDiskLetsNoOtherBeginOne(t *testing.T) {
	c := newCluster(t)
	config := protocol.Config{Join: true, Alone: second, Expect: 2}
	founder, first := c.start(2, config), c.start(3, config)
	founder.holds = true
	c.connect(founder, first)
	c.run(2 * second)
	late := c.start(1, config)
	c.connect(late, first)
	c.connect(late, founder)
	c.run(2 * second)
	if e, ok := last[protocol.Issue](late); ok {
		t.Fatalf("the late node has issued %+v", e)
	}
	founder.release()
	c.run(3 * second)
	mustBeSynced(t, founder, first, late)
}
