package simulator_test

import (
	"flag"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/simulator"
)

var replacements = flag.Int("replacements", 0, "how many runs are to replace members; 0: a few")

func replacementsWith(seed uint64, nodes int, faults simulator.Faults) simulator.Options {
	return simulator.Options{Seed: seed, Nodes: nodes, Length: 82 * protocol.Second, Replacements: true, Faults: faults}
}

func TestForgettingAReplacedMemberLosesNoInvalidation(t *testing.T) {
	t.Parallel()
	const network = simulator.Partitions | simulator.OneWay | simulator.SlowLinks | simulator.SickMembers
	others := []simulator.Faults{0, simulator.Versions | simulator.Clocks, simulator.Versions | simulator.Caps | network,
		simulator.Kills | simulator.Pauses | simulator.SlowDisks | simulator.StalledLogs, simulator.All}
	hit := map[string]int{}
	for seed := range uint64(max(*replacements, len(others))) {
		o := replacementsWith(seed, 3+int(seed%3), others[seed%uint64(len(others))])
		r := simulator.Run(o)
		if len(r.Violations) > 0 {
			t.Errorf("%+v: %s", o, r.Violations[0])
		}
		hit["replaced"] += r.Faults["replaced"]
		hit["split"] += r.Faults["split after a replacement"]
	}
	if t.Log(hit); hit["replaced"] == 0 || hit["split"] == 0 {
		t.Error("no member was forgotten, or none came back beyond a partition")
	}
}

func TestForgettingTwoReplacedMembersAtOnceIsCaught(t *testing.T) {
	t.Parallel()
	for seed := range uint64(50) {
		o := replacementsWith(seed, 5, 0)
		o.Break = simulator.BreakReplaceAll
		if found := simulator.Run(o).Violations; len(found) > 0 {
			if t.Logf("seed %d: %s", seed, found[0]); !strings.Contains(found[0], "synced") {
				t.Error("want a node that is synced without an invalidation")
			}
			return
		}
	}
	t.Error("not caught by 50 seeds")
}
