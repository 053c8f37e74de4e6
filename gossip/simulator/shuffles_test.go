package simulator_test

import (
	"flag"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/simulator"
	"github.com/edgecache/edgecache/internal/testkit"
)

var shuffles = flag.Int("shuffles", 0, "how many runs are to shuffle addresses, or to have two clusters; 0: a few")

// shufflesWith returns a run without new nodes, so that none may be replaced.
func shufflesWith(seed uint64) simulator.Options {
	faults := []simulator.Faults{0, simulator.Partitions | simulator.OneWay | simulator.SlowLinks,
		simulator.Kills | simulator.Pauses | simulator.SlowDisks | simulator.Clocks}
	return simulator.Options{Seed: seed, Nodes: 3 + int(seed/3%3), Length: 50 * protocol.Second, Shuffles: true, Faults: faults[seed%3]}
}

func TestMembersThatSwapAddressesReplaceNobody(t *testing.T) {
	t.Parallel()
	for seed := range uint64(max(*shuffles, testkit.Rounds(6))) {
		o := shufflesWith(seed)
		if r := simulator.Run(o); len(r.Violations) > 0 || r.Faults["shuffle"] == 0 {
			t.Errorf("%+v: %q, faults %v", o, r.Violations, r.Faults)
		}
	}
}
