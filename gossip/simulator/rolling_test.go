package simulator_test

import (
	"flag"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/simulator"
)

var rolling = flag.Int("rolling", 0, "how many runs are to replace members in turn; 0: a few")

func rollingWith(seed uint64, faults simulator.Faults) simulator.Options {
	return simulator.Options{Seed: seed, Nodes: 3 + 2*int(seed%2), Length: 55 * protocol.Second, Rolling: true, Faults: faults}
}

func TestReplacingMembersWhenTheProbesAllowItKeepsTheMajorityAndAllInvalidations(t *testing.T) {
	t.Parallel()
	others := []simulator.Faults{0, simulator.Clocks | simulator.SlowLinks | simulator.SlowDisks, simulator.Kills | simulator.Clocks | simulator.Loss | simulator.Partitions}
	steps := 0
	for seed := range uint64(max(*rolling, len(others)+1)) {
		o := rollingWith(seed, others[seed%uint64(len(others))])
		r := simulator.Run(o)
		made := r.Faults["rolling replacement"]
		if steps += made; len(r.Violations) > 0 || o.Faults == 0 && made < o.Nodes {
			t.Errorf("%+v: after %d replacements: %q", o, made, r.Violations)
		}
	}
	t.Log(steps, "replacements")
}

func TestAProbeThatIgnoresPredecessorsIsCaught(t *testing.T) {
	t.Parallel()
	mustCatch(t, rollingWith, simulator.BreakProbeEarly, "still fails its probe")
}
