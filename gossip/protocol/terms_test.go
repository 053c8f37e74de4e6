package protocol_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func TestAMemberGrantsTheShortestOfferAndWaitsForTheLongestHold(t *testing.T) {
	c, nodes := several(t, 3)
	a, b, old := nodes[0], nodes[1], nodes[2]
	a.core.SetTerms(protocol.Terms{Offer: 30 * second, Hold: 30 * second})
	b.core.SetTerms(protocol.Terms{Offer: 20 * second, Hold: 60 * second})
	expect := func(lease protocol.Time) {
		t.Helper()
		if s := a.core.Standing(c.now); !s.Synced || s.Alone || s.Age <= 0 || s.Age > 2*second || s.Lease != lease || s.Hold != 60*second {
			t.Errorf("%+v, want a lease of %d", s, lease)
		}
	}
	c.run(2 * second)
	expect(protocol.DefaultLease)
	c.stop(old)
	c.run(5 * second)
	expect(20 * second)
	c.stop(b)
	if c.run(5 * second); a.core.Standing(c.now).Synced {
		t.Error("a member without a majority may grant leases")
	}
}

func TestTheHoldOfAStoppedMemberStillCounts(t *testing.T) {
	c, nodes := several(t, 3)
	for i, lease := range []protocol.Time{6 * second, 8 * second, 10 * second} {
		nodes[i].core.SetTerms(protocol.Terms{Offer: lease, Hold: lease})
	}
	c.run(2 * second)
	c.stop(nodes[2])
	c.run(10 * second)
	if s := nodes[0].core.Standing(c.now); s.Lease != 6*second || s.Hold != 10*second {
		t.Errorf("%+v", s)
	}
}

func TestAHoldOutlastsAllMembersThatKnewItsLease(t *testing.T) {
	short := protocol.Terms{Offer: 8 * second, Hold: 8 * second}
	for _, how := range []string{"leaves", "is forgotten"} {
		c, nodes := several(t, 1)
		old := nodes[0]
		old.core.SetTerms(protocol.Terms{Offer: 60 * second, Hold: 60 * second})
		for id := protocol.NodeID(2); id < 5; id++ {
			next := c.start(id, protocol.Config{Join: true, Alone: 60 * second})
			next.core.SetTerms(short)
			c.connectAll(next)
			c.run(2 * second)
			if how == "leaves" {
				old.step(protocol.Leave{})
				c.run(2 * second)
			}
			c.stop(old)
			next.step(protocol.Forget{Node: old.self.Node})
			c.run(6 * second)
			if s := next.core.Standing(c.now); !s.Alone || s.Lease != 8*second || s.Hold != 60*second || next.core.Inherited() != 60*second {
				t.Fatalf("after member %d %s: %+v", id-1, how, s)
			}
			old = next
		}
		old.core.SetTerms(short)
		if c.run(2 * second); old.core.Standing(c.now).Hold != 8*second {
			t.Errorf("the hold does not end: %+v", old.core.Standing(c.now))
		}
	}
}
