package simulation_test

import (
	"testing"

	"github.com/edgecache/edgecache/e2e/simulation"
)

func TestAnOutageNeverChangesWhoGetsAnAnswer(t *testing.T) {
	eachSeed(t, max(*seeds/2, len(simulation.Deployments)), simulation.RunAudiences)
}

func TestRareHistoriesCostNoAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		deployment int
		seed       uint64
	}{
		"a client comes right after another's refusal": {0, 56},
		"two addresses meet at a leaf's fetch":         {0, 64},
		"a 304 displaces another address's copy":       {1, 113},
		"the owner gets a response for one client":     {1, 137},
		"a member has only seen a banned client":       {7, 191},
	} {
		t.Run(name, func(t *testing.T) { simulation.Deployments[c.deployment].Run(t, c.seed) })
	}
}
