package simulation_test

import (
	"testing"

	"github.com/edgecache/edgecache/e2e/simulation"
)

func TestAnOutageNeverChangesWhoGetsAnAnswer(t *testing.T) {
	eachSeed(t, max(*seeds/2, len(simulation.Deployments)), simulation.RunAudiences)
}

func TestRareHistoriesCostNoAnswer(t *testing.T) {
	for name, seed := range map[string]uint64{
		"a client comes right after another's refusal": 56,
		"two addresses meet at a leaf's fetch":         64,
		"a 304 displaces another address's copy":       113,
		"the owner gets a response for one client":     137,
		"a member has only seen a banned client":       191,
	} {
		t.Run(name, func(t *testing.T) { simulation.RunAudiences(t, seed) })
	}
}
