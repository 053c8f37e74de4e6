package gossip_test

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestMembersOnTheLoopbackAreNeighbors(t *testing.T) {
	t.Parallel()
	for _, m := range cluster(t, "edge-1", "edge-2", "edge-3") {
		testkit.Eventually(t, m.name+" knows its neighbors", func() error {
			if n := m.node.Neighbors(); n != 2 {
				return fmt.Errorf("it has %d", n)
			}
			return nil
		})
	}
}
