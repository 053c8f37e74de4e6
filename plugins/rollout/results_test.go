package rollout_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestEachMemberCountsRolloutsFromZero(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		d.counted("p", 0, 0, 0)
		a.roll("v1", ask{DryRun: true}, "tried")
		a.roll("wrong", ask{DryRun: true}, "refused")
		a.roll("wrong", ask{}, "refused")
		a.roll("v1", ask{}, "done")
		b.mustBegin("v2", observed)
		c.set(func() { a.counts = registry.PluginCounts{Calls: 3, Failed: 3, Own: 3} })
		c.pass(2 * time.Second)
		for _, n := range c.nodes {
			n.counted("p", 1, 1, 1)
		}
	})
}
