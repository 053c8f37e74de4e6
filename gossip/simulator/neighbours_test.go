package simulator_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/simulator"
	"github.com/edgecache/edgecache/internal/testkit"
)

func neighboursWith(seed uint64) simulator.Options {
	o := shufflesWith(seed)
	o.Nodes, o.Neighbours = 3, 2+int(seed%2)
	return o
}

func TestTwoClustersThatSwapAddressesUniteOnlyByAnOrder(t *testing.T) {
	t.Parallel()
	for seed := range uint64(max(*shuffles, testkit.Rounds(6))) {
		o := neighboursWith(seed)
		if r := simulator.Run(o); len(r.Violations) > 0 || r.Faults["shuffle"] == 0 {
			t.Errorf("%+v: %q, faults %v", o, r.Violations, r.Faults)
		}
	}
}

func TestAUnionWithoutAnOrderIsCaught(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		o := neighboursWith(seed)
		o.Break = simulator.BreakUniteAlways
		if found := simulator.Run(o).Violations; len(found) > 0 {
			if !strings.Contains(found[0], "another cluster") {
				t.Errorf("seed %d: %s", seed, found[0])
			}
			return
		}
	}
	t.Error("not caught by 20 seeds")
}

func TestNodesThatBeginTwoClustersInAPartitionEndInOne(t *testing.T) {
	t.Parallel()
	for seed := range uint64(max(*shuffles, testkit.Rounds(6))) {
		o := simulator.Options{Seed: seed, Nodes: 1 + int(seed%3), Rivals: 1 + int(seed/3%3), Length: 20 * protocol.Second,
			Faults: simulator.Kills | simulator.Pauses | simulator.SlowDisks}
		if r := simulator.Run(o); len(r.Violations) > 0 {
			t.Errorf("%+v: %s", o, r.Violations[0])
		}
	}
}
