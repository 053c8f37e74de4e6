package simulator_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/simulator"
)

// TestDeliberateBreaksAreCaught breaks the protocol on purpose, and expects the
// simulator to notice.
func TestDeliberateBreaksAreCaught(t *testing.T) {
	for _, row := range []struct {
		name   string
		broken simulator.Break
		faults simulator.Faults
	}{
		// Among all faults it would take many seeds, since only a kill shows
		// this.
		{"the fsync is skipped", simulator.BreakSkipFsync, simulator.Kills},
		{"a hole is dropped", simulator.BreakDropHole, simulator.All},
		{"an invalidation is applied after the insert", simulator.BreakApplyAfterInsert, simulator.All},
		{"an epoch is used again", simulator.BreakReuseEpoch, simulator.All},
		{"a generation is ignored", simulator.BreakIgnoreGeneration, simulator.All},
		{"a peer's record is not checked", simulator.BreakCopyUnchecked, simulator.All},
		{"a key that an expelled node knows is good", simulator.BreakKeysUnseen, simulator.Expels | simulator.Joins},
		{"a hint makes a node unsynced", simulator.BreakHintUnsyncs, simulator.SickMembers},
		{"a hint ends in invalidating everything", simulator.BreakHintRaises, simulator.SickMembers},
		{"a node that lost the registry keeps its names", simulator.BreakReachUntold, simulator.RegistryCuts},
		{"a node with another fingerprint owns names", simulator.BreakOneFingerprint, simulator.RegistryCuts},
		{"an unsynced node keeps its names", simulator.BreakUnsyncedUntold, simulator.SickMembers | simulator.RegistryCuts},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			nodes := 3
			if row.broken == simulator.BreakUnsyncedUntold {
				nodes = 4 // of three, whoever reaches one other has a majority
			}
			for seed := uint64(1); seed <= 200; seed++ {
				r := simulator.Run(simulator.Options{Seed: seed, Nodes: nodes, Length: 60 * protocol.Second, Faults: row.faults, Break: row.broken})
				if len(r.Violations) > 0 {
					t.Logf("seed %d: %s", seed, r.Violations[0])
					return
				}
			}
			t.Error("not caught by 200 seeds")
		})
	}
}
