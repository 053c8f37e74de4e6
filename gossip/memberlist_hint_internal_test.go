package gossip

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func TestRecentForgetsTheOldest(t *testing.T) {
	var s recentRecords
	id := func(seq uint64) protocol.RecordID { return protocol.RecordID{Seq: seq} }
	for seq := uint64(1); seq <= 3*mostRecent; seq++ {
		s.add(id(seq))
	}
	if !s.has(id(3*mostRecent)) || !s.has(id(2*mostRecent)) || s.has(id(1)) || len(s.now)+len(s.old) > 2*mostRecent {
		t.Errorf("%d and %d are remembered", len(s.now), len(s.old))
	}
}
