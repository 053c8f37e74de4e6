package rollout_test

import (
	"strings"
	"testing"
	"time"
)

func TestANodeThatDiesEndsARolloutWithAllOnTheConfirmedVersion(t *testing.T) {
	for victim := range 3 { // the coordinator, a node that has switched, and one that has not
		for _, away := range []time.Duration{0, 11 * time.Second} {
			inCluster(t, func(c *cluster, a, _, _ *node) {
				a.roll("v1", ask{}, "done")
				a.mustBegin("v2", observed)
				c.pass(61 * time.Second)
				c.run("v2 v2 v1")
				c.nodes[victim].kill()
				if c.pass(away); away > 0 {
					c.run("v1 v1")
				}
				c.nodes[victim].start()
				if got := wordOf(c.nodes[victim].Plugins()[0].Module); got != "v1" {
					t.Errorf("node %d starts with %s", victim, got)
				}
				c.pass(11 * time.Second)
				c.run("v1 v1 v1")
				a.roll("v3", ask{}, "done")
			})
		}
	}
}

func TestAConfirmationThatReachedOneMemberReachesAll(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, d *node) {
		c.set(func() {
			c.loses = func(to *node, request string) bool { return to == d && strings.Contains(request, `"end"`) }
		})
		a.roll("v1", ask{}, "done")
		a.kill()
		c.pass(20 * time.Second)
		c.run("v1 v1")
		if got := strings.Join(c.ran, " "); got != "a:v1 b:v1 d:v1" {
			t.Errorf("changes: %s", got)
		}
	})
}

func TestACoordinatorThatStopsUndoesItsRolloutAtOnce(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, _ *node) {
		a.mustBegin("v1", observed)
		c.pass(61 * time.Second)
		a.member.Close()
		a.reports("undone: a: the node stops")
		a.start()
		c.run("file file file")
	})
}
