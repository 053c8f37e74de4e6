package rollout_test

import (
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/plugins/rollout"
	"github.com/edgecache/edgecache/registry"
)

func TestOnlyFailuresOfTheNewVersionUndoARollout(t *testing.T) {
	alone, outage, passed := rollout.Recheck{Alone: true}, rollout.Recheck{Shared: true}, rollout.Recheck{}
	for name, row := range map[string]struct {
		found []rollout.Recheck // after each ten failures
		own   bool
		want  string
	}{
		"an outage":                       {[]rollout.Recheck{outage, outage, passed, passed}, false, "done"},
		"answers that no version reads":   {[]rollout.Recheck{outage, outage}, true, "done"},
		"a short outage":                  {[]rollout.Recheck{passed}, false, "done"},
		"some calls keep failing":         {[]rollout.Recheck{passed, passed}, false, "undone: a: failures rose"},
		"some calls trap":                 {[]rollout.Recheck{passed}, true, "undone: a: failures rose"},
		"only the new one is cut off":     {[]rollout.Recheck{alone}, false, "undone: a: failures rose"},
		"it stays down after the outage ": {[]rollout.Recheck{outage, alone}, false, "undone: a: failures rose"},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster, a, _, _ *node) {
				c.set(func() { a.recheckTakes = 12 * time.Second }) // longer than a hold lasts
				a.mustBegin("v1", ask{Observe: 2 * time.Minute})
				for i, found := range row.found {
					now := registry.PluginCounts{Calls: uint64(20 * (i + 1)), Failed: uint64(10 * (i + 1))}
					if row.own {
						now.Own = now.Failed
					}
					c.set(func() { a.found, a.counts = found, now })
					c.pass(15 * time.Second)
				}
				c.pass(3 * time.Minute)
				a.reports(row.want)
			})
		})
	}
}

func TestOnlyFailuresThatAFormerFilterWouldNotHaveHadCount(t *testing.T) {
	for fresh, want := range map[uint64]string{0: "done", 10: "undone: a: failures rose"} {
		inCluster(t, func(c *cluster, a, _, _ *node) {
			c.set(func() { a.counts = registry.PluginCounts{Calls: 800, Failed: 400, Own: 400} })
			a.mustBegin("v1", ask{Observe: time.Minute})
			c.pass(5 * time.Second)
			c.set(func() {
				a.found, a.counts = rollout.Recheck{Counted: true, New: fresh}, registry.PluginCounts{Calls: 40, Failed: 20, Own: 20}
			})
			c.pass(3 * time.Minute)
			a.reports(want)
		})
	}
}

func TestARolloutWaitsForPendingCalls(t *testing.T) {
	for failed, want := range map[uint64]string{0: "done", 5: "undone: a: failures rose"} {
		inCluster(t, func(c *cluster, a, _, _ *node) {
			a.mustBegin("v1", ask{Observe: 5 * time.Second})
			c.pass(2 * time.Second)
			c.set(func() { a.counts = registry.PluginCounts{Calls: 40, Pending: 5} })
			c.pass(15 * time.Second)
			c.set(func() { a.counts.Failed = failed })
			c.pass(3 * time.Minute)
			a.reports(want)
		})
	}
}

func TestTheReportTellsAnOutageAndHasNoMoreFailuresThanCalls(t *testing.T) {
	for _, outage := range []bool{true, false} {
		inCluster(t, func(c *cluster, a, _, _ *node) {
			a.mustBegin("v1", ask{Observe: time.Minute})
			c.set(func() {
				a.found, a.counts = rollout.Recheck{Shared: outage}, registry.PluginCounts{Calls: 41, Failed: 50}
			})
			c.pass(3 * time.Minute)
			if n := a.reports("done").Nodes[0]; n.Outage != outage || n.Calls != 50 || !strings.HasPrefix(n.Warning, "50 of 50 calls") {
				t.Errorf("outage=%t: %+v", outage, n)
			}
		})
	}
}
