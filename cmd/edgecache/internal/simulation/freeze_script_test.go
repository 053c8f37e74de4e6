package simulation_test

import (
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/simulation"
)

func TestAllSyncedNodesFollowEachFreeze(t *testing.T) { eachSeed(t, *seeds, simulation.RunFreezes) }
