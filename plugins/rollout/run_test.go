package rollout_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

type ask = registry.RolloutRequest

var observed = ask{Observe: time.Minute}

func TestTheBusiestNodeGoesFirstAndTheOthersFollowOneByOne(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, _ *node) {
		c.set(func() { b.counts.Calls = 10 })
		a.mustBegin("long", observed)
		c.pass(59 * time.Second)
		c.run("file long file")
		c.pass(2 * time.Second)
		c.run("long long file")
		c.pass(6 * time.Second)
		c.run("long long long")
		a.reports("switching")
		c.pass(6 * time.Second)
		if r := a.reports("done"); r.Sequence != 1 {
			t.Errorf("%+v", r)
		}
	})
}

func TestNothingChangesBeforeAllNodesAgree(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		c.set(func() { d.refuses = "greedy" })
		a.roll("greedy", ask{Force: true}, "refused: d: not granted")
		a.roll("wrong", ask{}, "refused: a: it loses all names; if that is meant, use --force")
		a.roll("", ask{}, "refused: there is no earlier version")
		tried := a.roll("wrong", ask{DryRun: true, Force: true}, "tried")
		if _, err := a.begin("other", ask{After: tried.ID}); err == nil {
			t.Error("the trial of another version counts")
		}
		a.roll("wrong", ask{After: tried.ID}, "refused: a: it loses all names")
		c.set(func() { d.down, b.down = true, true })
		a.roll("v1", ask{}, "refused: 1 of 3 members answer")
		c.set(func() { a.alone = true })
		if _, err := a.begin("v1", ask{}); err == nil || !strings.Contains(err.Error(), "has not joined") {
			t.Errorf("before the node has joined: %v", err)
		}
		if left, _ := os.ReadDir(a.dir); len(c.ran) > 0 || len(left) > 0 {
			t.Errorf("ran: %v, on the disk: %v", c.ran, left)
		}
	})
}

func TestTheCoordinatorAppliesTheLimitOfLosses(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		c.set(func() {
			a.losses, b.losses = []registry.PluginLoss{}, []registry.PluginLoss{{What: "instances", Lost: 8, Of: 10, Examples: "web"}}
		})
		a.roll("v1", ask{}, "refused: b: in its trial, the new version (v1) loses 8 of 10 instances that the running one answers: web; "+
			"that is 80%, and the limit is 25%; if that is meant, use a higher --max-loss, or --force")
		a.roll("v1", ask{MaxLoss: "80%"}, "refused: d: its release does not measure losses")
		c.set(func() { d.losses = a.losses })
		tried := a.roll("v1", ask{MaxLoss: "80%", DryRun: true}, "tried")
		a.roll("v1", ask{MaxLoss: "79%", After: tried.ID}, "refused: b: in its trial")
		a.roll("v1", ask{MaxLoss: "80%"}, "done")
	})
}

func TestAPresumedLossCountsOnlyIfNoMemberHasSeenRequests(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, _ *node) {
		c.set(func() { a.losses = []registry.PluginLoss{{What: "names", Lost: 1, Of: 1, Presumed: true}} })
		a.roll("v1", ask{}, "refused: a: in its trial")
		c.set(func() { b.losses = []registry.PluginLoss{{What: "requests", Of: 1}} })
		a.roll("v1", ask{}, "done")
	})
}

func TestATrialDoesNotCountAfterAnotherRollout(t *testing.T) {
	inCluster(t, func(_ *cluster, a, b, _ *node) {
		tried := a.roll("v1", ask{DryRun: true}, "tried")
		b.roll("v2", ask{}, "done")
		a.roll("v1", ask{After: tried.ID}, "refused: another rollout has changed the plugin")
	})
}

func TestAllNodesGoBackIfFailuresRiseOnOne(t *testing.T) {
	type counts = registry.PluginCounts
	for _, row := range []struct {
		before, now counts
		undone      bool
	}{
		{counts{Calls: 1000}, counts{Calls: 1000, Failed: 2}, false},
		{counts{Calls: 1000}, counts{Calls: 1000, Failed: 3}, true},
		{counts{}, counts{Calls: 2, Failed: 1}, true},
		{counts{Calls: 1000, Failed: 100}, counts{Calls: 100, Failed: 20}, false},
		{counts{Calls: 1000, Failed: 100}, counts{Calls: 100, Failed: 20, Own: 3}, true},
	} {
		inCluster(t, func(c *cluster, a, b, _ *node) {
			c.set(func() { a.counts.Calls, b.counts, b.adapter = 2000, row.before, true })
			a.mustBegin("v1", observed)
			c.pass(62 * time.Second)
			c.set(func() { b.counts = row.now })
			if c.pass(time.Second); row.undone {
				if r := a.reports("undone: b: failures rose"); !strings.Contains(r.Error, "the last: trap") {
					t.Errorf("no cause: %s", r.Error)
				}
				c.run("file file file")
			} else {
				a.reports("switching")
			}
		})
	}
}

func TestAPluginHasOneRolloutAndAnyNodeUndoesIt(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		a.mustBegin("v1", observed)
		if _, err := a.begin("v2", ask{}); err == nil {
			t.Error("a second rollout on the coordinator")
		}
		if r := b.roll("v2", ask{}, "refused"); !strings.Contains(r.Error, "a already runs a rollout") {
			t.Error(r.Error)
		}
		c.pass(30 * time.Second)
		c.run("v1 file file")
		if r, err := d.begin("", ask{}); err != nil || r.State != registry.RolloutUndone {
			t.Errorf("%+v, %v", r, err)
		}
		c.run("file file file")
	})
}

func TestRollbacksWalkBackThroughThreeVersions(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		c.set(func() { d.unmanaged = true })
		for _, v := range []string{"v1", "v2", "v3", "v3", "v4"} {
			d.roll(v, ask{}, "done")
		}
		for _, v := range []string{"v3", "v2", "v1"} {
			b.roll("", ask{}, "done")
			c.run(v + " " + v + " file")
		}
		b.roll("", ask{}, "refused: there is no earlier version; --to-file")
		b.roll("", ask{ToFile: true}, "done")
		c.run("file file file")
		if left, _ := os.ReadDir(a.dir); len(left) != 2 {
			t.Errorf("on the disk: %v, want the state and v1", left)
		}
	})
}

func TestANodeWhoseTrialHasRefusedGoesFirst(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		c.set(func() { b.counts.Calls, d.doubts = 10, "v1" })
		a.mustBegin("v1", ask{Observe: time.Minute, Force: true})
		c.run("file file v1")
	})
}

func TestANodeWithAFewFailuresIsObservedAsLongAsTheFirst(t *testing.T) {
	for failed, want := range map[uint64]string{2: "done", 3: "undone: d: failures rose"} {
		inCluster(t, func(c *cluster, a, _, d *node) {
			a.mustBegin("v1", observed)
			c.pass(67 * time.Second) // d was switched a second ago
			c.set(func() { d.counts = registry.PluginCounts{Calls: 12, Failed: 2} })
			c.pass(58 * time.Second)
			a.reports("switching")
			c.set(func() { d.counts.Failed = failed })
			c.pass(time.Second)
			if r := a.reports(want); r.Nodes[1].Warning != "" || !strings.Contains(r.Nodes[2].Warning, "of 12 calls") {
				t.Errorf("%+v", r.Nodes)
			}
		})
	}
}

func TestARefusalMakesNoOtherNodeSeemAway(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		a.mustBegin("v1", observed)
		c.set(func() { d.slow = true })
		b.mustBegin("v2", ask{})
		c.pass(time.Second / 2)
		if n := b.reports("refused").Nodes[2]; n.State != registry.NodeRefused || !strings.Contains(n.Error, "a already runs") {
			t.Errorf("%+v", n)
		}
	})
}

func TestANodeThatCatchesUpSaysSo(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, d *node) {
		d.kill()
		a.roll("v1", ask{}, "done")
		c.set(func() { a.slow, c.nodes[1].slow = true, true })
		d.start()
		c.pass(time.Millisecond) // it has heard of the version, and fetches it
		if v := a.member.Versions(c.t.Context())[2]; v.Runs != "file" || v.Sequence != 1 || !strings.Contains(v.Error, "yet") {
			t.Errorf("%+v", v)
		}
	})
}

func TestARolloutWaitsForAMemberThatCompiles(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, _ *node) {
		const takes = 7 * time.Minute // a reload's module, and then that of the rollout
		c.set(func() { b.stages, b.compiling = takes, &registry.Compilation{Plugin: "other"} })
		a.mustBegin("v2", registry.RolloutRequest{})
		c.pass(time.Minute)
		if r := a.reports("staging"); r.Nodes[0].Compiling != "" || r.Nodes[1].Compiling != "other" {
			t.Errorf("the report has %+v, want that only b compiles", r.Nodes)
		}
		c.pass(2 * takes)
		if r := a.reports("done"); r.Nodes[1].Compiling != "" {
			t.Errorf("the last report has %+v", r.Nodes[1])
		}
		c.run("v2 v2 v2")
	})
}

func TestARolloutGivesUpAMemberThatHangs(t *testing.T) {
	for _, says := range []*registry.Compilation{nil, {Plugin: "p", ForMS: registry.CompileTime.Milliseconds() + 1}} {
		inCluster(t, func(c *cluster, a, b, _ *node) {
			c.set(func() { b.stages, b.compiling = 6*time.Minute, says })
			a.mustBegin("v2", registry.RolloutRequest{})
			c.pass(7 * time.Minute)
			a.reports("refused: b: no answer within 5m0s")
			c.run("file file file")
		})
	}
}
