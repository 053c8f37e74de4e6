package simulation_test

import (
	"testing"

	"github.com/edgecache/edgecache/e2e/simulation"
)

func TestAClusterLosesNothingWithOneMember(t *testing.T) {
	eachSeed(t, max(*seeds/len(simulation.Kinds), 1), simulation.RunReplication)
}
