package simulation_test

import (
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/simulation"
)

func TestAnOutageNeverChangesWhoGetsAnAnswer(t *testing.T) {
	eachSeed(t, max(*seeds/2, len(simulation.Deployments)), simulation.RunAudiences)
}
