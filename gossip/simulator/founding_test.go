package simulator_test

import (
	"flag"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/simulator"
	"github.com/edgecache/edgecache/internal/testkit"
)

var foundings = flag.Int("foundings", 0, "how many clusters are to begin; 0: a few")

func TestNodesThatKnowOneAddressBeginOneCluster(t *testing.T) {
	const slow = simulator.SlowLinks | simulator.SlowDisks
	for seed := range uint64(max(*foundings, testkit.Rounds(12))) {
		o := simulator.Options{Seed: seed, Nodes: 3 + int(seed%3), Length: 9 * protocol.Second, Faults: slow}
		if o.Expect = o.Nodes/2 + 1; seed%2 == 0 { // then no fault may lead to a second cluster
			o.Expect, o.Faults = o.Nodes, slow|simulator.Kills|simulator.Pauses|simulator.Partitions|simulator.OneWay
		}
		if r := simulator.Run(o); len(r.Violations) > 0 {
			t.Errorf("%+v: %s", o, r.Violations[0])
		}
	}
}

func TestANewNodeThatIsCutOffBeginsNoClusterOfItsOwn(t *testing.T) {
	for seed := range uint64(max(*foundings, testkit.Rounds(4))) {
		o := simulator.Options{Seed: seed, Nodes: 3 + int(seed%3), Length: 12 * protocol.Second, CutOff: true}
		if r := simulator.Run(o); len(r.Violations) > 0 || r.Acked["quorum"] == 0 {
			t.Errorf("%+v: %q, acknowledged %v", o, r.Violations, r.Acked)
		}
	}
}

func TestANodeThatIsLeftFromAnotherClusterTakesNoMajority(t *testing.T) {
	for seed := range uint64(max(*foundings, testkit.Rounds(4))) {
		o := simulator.Options{Seed: seed, Nodes: 2 + int(seed%2), Length: 20 * protocol.Second, Stranded: 4 - int(seed/2%4)}
		if r := simulator.Run(o); len(r.Violations) > 0 {
			t.Errorf("%+v: %s", o, r.Violations[0])
		}
	}
}
