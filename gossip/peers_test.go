package gossip

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
)

// Two nodes that dial each other close one of their streams, perhaps before they are members.
func TestTheVersionOfAPeerOutlastsOneOfItsTwoStreams(t *testing.T) {
	p, hello := newPeers(), protocol.Hello{Node: 7, Version: "0.8"}
	first, second := new(transport.Stream), new(transport.Stream)
	p.add(first, hello, nil)
	p.add(second, hello, nil)
	nobody := func(protocol.NodeID) bool { return false }
	if p.remove(first, nobody); p.allHellos()[7] != hello {
		t.Error("the version of a connected peer is forgotten")
	}
	if p.remove(second, nobody); len(p.allHellos()) != 0 {
		t.Error("the version of a non-member that has left is kept")
	}
}
