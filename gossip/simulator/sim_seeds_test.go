package simulator_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/simulator"
)

// Each of these seeds once broke a promise, and its row says how. New kinds of
// faults change what a seed does. So a passing seed does not prove that its bug
// is gone, but it is a run that was hard before.
func TestSeedsThatFoundBugs(t *testing.T) {
	for _, row := range []struct {
		bug   string
		seed  uint64
		nodes int // 0: as many as the seed says
	}{
		{"a node that was still entering admitted others, which were synced without what the members had", 560, 1},
		{"the only member that had entered left, and nobody could enter any more", 1988, 1},
		{"a node on an empty disk began a cluster of its own when the only node that knew the old one died", 30227, 2},
		{"a node counted as entered before what it had caught up with was on its disk", 31339, 1},
		{"a node whose journal began anew in the running process called answers fresh that the lost journal had covered", 1226, 0},
		{"a record issued between the change of the directory and the new epoch left a hole that nobody could fill", 11361, 1},
		{"a node that replaced a silent namesake took it out of the members at once, though others still heard it", 4186554415621068977, 4},
		{"a node issued an invalidation that all gave up, and then took older records of its peers as fresh", 8500360, 2},
		{"a full journal let go of a sequence that had never come, as if it had not been hard", 1373, 2},
		{"an older node was shown marks just before their checkpoint, and asked for the dropped records for ever", 5101327470189994926, 2},
	} {
		t.Run(row.bug, func(t *testing.T) {
			t.Parallel()
			if r := simulator.Run(optionsOf(row.seed, row.nodes)); len(r.Violations) > 0 {
				t.Errorf("seed %d, %d nodes: %s", row.seed, row.nodes, r.Violations[0])
			}
		})
	}
}
