package simulator_test

import (
	"flag"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/simulator"
)

var stops = flag.Int("stops", 0, "how many runs are to stop members cleanly; 0: a few")

func stopsWith(seed uint64, faults simulator.Faults) simulator.Options {
	return simulator.Options{Seed: seed, Nodes: 3 + int(seed%3), Length: 38 * protocol.Second, Stops: true, Faults: faults}
}

func TestACleanStopDelaysNoWriteAndLosesNoInvalidation(t *testing.T) {
	t.Parallel()
	others := []simulator.Faults{0, simulator.Versions | simulator.Clocks, simulator.Kills | simulator.Pauses | simulator.OneWay | simulator.SlowLinks,
		comingAndGoing | simulator.Partitions, simulator.All}
	checked := 0
	for seed := range uint64(max(*stops, len(others)+1)) {
		o := stopsWith(seed, others[seed%uint64(len(others))])
		r := simulator.Run(o)
		if checked += r.Faults["write in an absence"]; len(r.Violations) > 0 {
			t.Errorf("%+v: %s", o, r.Violations[0])
		}
	}
	if t.Log(checked, "writes"); checked == 0 {
		t.Error("no write came after a stop")
	}
}

func TestBrokenGoodbyesAreCaught(t *testing.T) {
	t.Parallel()
	mustCatch(t, stopsWith, simulator.BreakGoodbyeUntold, "still waits")
	mustCatch(t, stopsWith, simulator.BreakGoodbyeLate, "acknowledged")
}

func mustCatch(t *testing.T, with func(uint64, simulator.Faults) simulator.Options, broken simulator.Break, want string) {
	t.Helper()
	for seed := range uint64(50) {
		o := with(seed, 0)
		o.Break = broken
		if found := simulator.Run(o).Violations; len(found) > 0 {
			if t.Logf("seed %d: %s", seed, found[0]); !strings.Contains(found[0], want) {
				t.Errorf("want a violation with %q", want)
			}
			return
		}
	}
	t.Errorf("break %d is not caught by 50 seeds", broken)
}
