package rollout_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/plugins/rollout"
)

func TestALossAfterASwitchUndoesARolloutUnlessItIsForced(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, _ *node) {
		a.mustBegin("v1", ask{Observe: time.Minute})
		c.pass(10 * time.Second)
		c.set(func() { a.finding = rollout.Finding{Loses: "it has lost all names"} })
		c.pass(3 * time.Second)
		a.reports("undone: a: it has lost all names")
		c.run("file file file")

		a.mustBegin("v1", ask{Observe: time.Minute, Force: true})
		c.pass(2 * time.Minute)
		a.reports("done")
	})
}

func TestNoFurtherMemberSwitchesWhileALossIsInDoubt(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, _ *node) {
		c.set(func() { a.finding = rollout.Finding{Doubted: 1} })
		a.mustBegin("v1", ask{Observe: time.Second})
		c.pass(time.Minute)
		c.run("v1 file file")
		c.set(func() { a.finding = rollout.Finding{} })
		c.pass(5 * time.Second)
		a.reports("done")
	})
}
