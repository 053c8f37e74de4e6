package simulation_test

import (
	"testing"

	"github.com/edgecache/edgecache/e2e/simulation"
)

func TestASiteIsMirroredAsItsModelSays(t *testing.T) { eachSeed(t, *seeds, simulation.RunSite) }
