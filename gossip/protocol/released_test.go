package protocol_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func TestAliveReturnsTheSyncedMembers(t *testing.T) {
	_, a, b := pair(t)
	want := []protocol.NodeID{a.self.Node, b.self.Node}
	if got := a.core.Alive(); !slices.Equal(got, want) {
		t.Errorf("Alive() = %v, want %v", got, want)
	}
}

func TestInsteadRaisesWhatTheJournalLost(t *testing.T) {
	a := newCluster(t).start(1, protocol.Config{})
	lost := protocol.Mark{EpochID: protocol.EpochID{Origin: 9, Epoch: 9}, Start: 8, Hard: 5}
	if r, ok := a.core.Instead([]protocol.Mark{lost}); !ok || r.Mode != protocol.ModeHard || r.Adopt[0].Upto != 7 {
		t.Errorf("Instead() = %+v, %t; want a hard raise up to 7", r, ok)
	}
	if r, ok := a.core.Instead(nil); ok {
		t.Errorf("Instead() = %+v for a journal that lost nothing", r)
	}
}
