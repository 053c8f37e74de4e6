package store

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/registry"
)

func logFrom(t *testing.T, s *Store, origin registry.NodeID, seq uint64) {
	t.Helper()
	inv, _ := byName(registry.ModeSoft, "web")
	inv.Origin, inv.Epoch, inv.Seq = uint64(origin), 5, seq
	if err := s.Record(t.Context(), inv, registry.AppendInvalidation(nil, inv), registry.Applied{Position: seq}); err != nil {
		t.Fatal(err)
	}
}

func TestAnEpochIsDroppedUnlessItGoesOn(t *testing.T) {
	t.Parallel()
	s := mustOpen(t, memOptions(vfs.NewMem()))
	logFrom(t, s, 1, 1)
	logFrom(t, s, 2, 1)
	logFrom(t, s, 2, 2)
	appendName(t, s, registry.ModeSoft, 3, "web")
	err := s.DropEpochs([]EpochState{{Origin: 1, Epoch: 5, Start: 2}, {Origin: 2, Epoch: 5, Start: 2},
		{Origin: 3, Epoch: 5, Start: 2}, {Origin: s.Node(), Epoch: s.Epoch(), Start: 2}})
	if _, there := s.StateOf(epochID(1, 5)); err != nil || there {
		t.Errorf("%v, %v", epochsOf(t, s), err)
	}
	if epochs, records := countKeys(t, s, familyEpoch), countKeys(t, s, familyJournal); epochs != 2 || records != 3 || s.Status().Journal != 3 {
		t.Errorf("%d epochs and %d records, counted as %d; want 2 and 3", epochs, records, s.Status().Journal)
	}
}

func TestAFullJournalKeepsItsCheckpoints(t *testing.T) {
	t.Parallel()
	o := memOptions(vfs.NewMem())
	o.Records = 4
	s := mustOpen(t, o)
	logFrom(t, s, registry.CheckpointOrigin, 1)
	for seq := range uint64(20) {
		logFrom(t, s, 1, seq+1)
	}
	if checkpoint, _ := s.StateOf(epochID(uint64(registry.CheckpointOrigin), 5)); checkpoint.Count != 1 || s.Status().Journal > 4 {
		t.Errorf("the journal has %v", epochsOf(t, s))
	}
}
