package gossip

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

func TestTheQueueIsBounded(t *testing.T) {
	m := &memberlistNode{node: &Node{}, alive: map[string]protocol.Hello{}}
	m.queue.RetransmitMult, m.queue.NumNodes = retransmits, func() int { return 2 }
	spread := func(seq uint64) {
		m.broadcast(invalidationOf(t, protocol.RecordID{EpochID: protocol.EpochID{Origin: 7, Epoch: 9}, Seq: seq}, registry.Selector{Tag: "edge"}))
	}
	spread(1)
	if n := m.queue.NumQueued(); n != 0 {
		t.Errorf("%d messages are queued for nobody", n)
	}
	m.alive["edge-2"] = protocol.Hello{Node: 2}
	for seq := uint64(1); seq <= mostQueued+10; seq++ {
		spread(seq)
	}
	if n, dropped := m.queue.NumQueued(), m.dropped.Load(); n != mostQueued || dropped != 10 {
		t.Errorf("%d are queued, %d dropped", n, dropped)
	}
}
