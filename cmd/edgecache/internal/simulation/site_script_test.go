package simulation_test

import (
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/simulation"
)

func TestASiteIsMirroredAsItsModelSays(t *testing.T) { eachSeed(t, *seeds, simulation.RunSite) }
