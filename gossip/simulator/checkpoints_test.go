package simulator_test

import (
	"math/rand/v2"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/simulator"
)

// Members fold only while all are connected, which is rare among all faults. These runs
// have few kinds, and faults of the registry leave pauses between the others.
func TestSeedsWithManyCheckpoints(t *testing.T) {
	const always = simulator.Kills | simulator.Terminations | simulator.PeerCopies | simulator.OldAnswers | simulator.Clocks
	checkpoints, runs := 0, max(*seeds/4, 4)
	for i := range uint64(runs) {
		o := simulator.Options{Seed: *seed + i, Length: 60 * protocol.Second}
		rng := rand.New(rand.NewPCG(o.Seed, 0))
		o.Nodes, o.Faults = 1+rng.IntN(4), always|simulator.All&simulator.Faults(rng.Uint32()&rng.Uint32())
		if *show {
			o.Trace = t.Logf
		}
		r := simulator.Run(o)
		if checkpoints += r.Faults["folded"]; len(r.Violations) > 0 {
			t.Errorf("-seed=%d, %d nodes, faults %d: %s", o.Seed, o.Nodes, o.Faults, r.Violations[0])
		}
	}
	if t.Logf("%d runs, %d checkpoints", runs, checkpoints); checkpoints == 0 {
		t.Error("nothing was folded")
	}
}
