package simulation_test

import (
	"flag"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/edgecache/edgecache/e2e/simulation"
	"github.com/edgecache/edgecache/internal/testkit"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed; 0: a new one")
	seeds     = flag.Int("seeds", testkit.Rounds(2*len(simulation.Kinds)), "how many seeds to run")
)

func TestNoNodeGivesAWrongAnswer(t *testing.T) { eachSeed(t, *seeds, simulation.Run) }

func eachSeed(t *testing.T, count int, run func(*testing.T, uint64)) {
	first := *firstSeed
	if first == 0 {
		first = uint64(rand.Uint32())
	}
	for seed := first; seed < first+uint64(count); seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) { run(t, seed) })
	}
}

// With this seed, a member restarts before it has stored any entry, and then sees a name vanish.
func TestAMemberThatHasRestartedEmptyTrustsItsAnswers(t *testing.T) { simulation.Run(t, 3538635850) }
