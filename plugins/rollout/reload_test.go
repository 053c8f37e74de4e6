package rollout_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/plugins/rollout"
	"github.com/edgecache/edgecache/registry"
)

// A stagedFile is a node's part in a reload.
type stagedFile struct {
	n            *node
	former, next string
}

func (n *node) StageReload(_ context.Context, r rollout.ReloadRequest) (rollout.Reload, rollout.Staged, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.file == "broken" {
		return nil, rollout.Staged{}, errors.New("its file has a mistake")
	}
	f := stagedFile{n, n.config, n.file}
	if r.Undo != "" {
		f.next = ""
	}
	return f, rollout.Staged{Version: f.next, Observed: slices.Clone(n.observed)}, nil
}

func (f stagedFile) Switch() error {
	if f.next == "taken" {
		return errors.New("a port is taken")
	}
	f.n.set(func() { f.n.config = f.next })
	return nil
}

func (f stagedFile) Observe() (list []rollout.Observed, _ error) {
	f.n.set(func() { list = slices.Clone(f.n.observed) })
	return list, nil
}

func (f stagedFile) Recheck(_ context.Context, observed int) (rollout.Recheck, error) {
	list, _ := f.Observe()
	return rollout.Recheck{Alone: list[observed].Plugin != "down", Shared: list[observed].Plugin == "down"}, nil
}

func (f stagedFile) End(result string) ([]string, error) {
	if result != registry.RolloutDone {
		f.n.set(func() { f.n.config = f.former })
	}
	return nil, nil
}

// edit gives all nodes a file that changes some plugins.
func (c *cluster) edit(file string, plugins ...string) {
	c.set(func() {
		for _, n := range c.nodes {
			n.file, n.observed = file, nil
			for _, p := range plugins {
				n.observed = append(n.observed, rollout.Observed{Plugin: p})
			}
		}
	})
}

// reload begins a reload, and checks how far it comes at once.
func (n *node) reload(r ask, want string) registry.Rollout {
	n.t.Helper()
	r.Plugin = registry.ConfigRollout
	if _, err := n.member.Start(n.t.Context(), r); err != nil {
		n.t.Fatal(err)
	}
	synctest.Wait()
	return n.reportsOf(r.Plugin, want)
}

// configured checks the configurations of the nodes that are up.
func (c *cluster) configured(want string) {
	c.t.Helper()
	var got []string
	c.set(func() {
		for _, n := range c.nodes {
			if !n.down {
				got = append(got, cmp.Or(n.config, "first"))
			}
		}
	})
	if strings.Join(got, " ") != want {
		c.t.Fatalf("the nodes run %v, want %s", got, want)
	}
}

func (n *node) counted(plugin string, done, refused, undone uint64) {
	n.t.Helper()
	all := n.member.Results()
	for state, want := range map[string]uint64{"done": done, "refused": refused, "undone": undone} {
		if got, ok := all[rollout.Result{Plugin: plugin, State: state}]; got != want || !ok {
			n.t.Errorf("%s counts %v, want %d that are %s", n.name, all, want, state)
		}
	}
}

func TestAReloadChangesAllMembersOrNone(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		c.edit("new")
		a.reload(ask{DryRun: true}, "tried")
		c.set(func() { d.file = "broken" })
		a.reload(ask{Force: true}, "refused: d: its file has a mistake")
		c.set(func() { d.file = "taken" })
		a.reload(observed, "undone: d: a port is taken")
		c.configured("first first first")
		c.edit("new")
		a.reload(observed, "done") // No plugin changes, so nobody waits.
		c.configured("new new new")
		b.counted(registry.ConfigRollout, 1, 1, 1)
		b.reload(ask{Undo: true}, "done")
		c.configured("first first first")
	})
}

func TestAReloadJudgesEachPluginOnItsOwn(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, _ *node) {
		c.edit("new", "busy", "down", "faulty")
		c.set(func() { a.observed = nil }) // Its file has not arrived, so it is no canary.
		a.reload(observed, "switching")
		c.configured("first new first")
		c.set(func() {
			b.observed[0].Counts = registry.PluginCounts{Calls: 1e6}
			b.observed[1].Counts = registry.PluginCounts{Calls: 9, Failed: 9}
		})
		c.pass(30 * time.Second)
		c.configured("first new first")
		c.set(func() { b.observed[2].Counts = registry.PluginCounts{Calls: 3, Failed: 3, Own: 3} })
		c.pass(2 * time.Second)
		a.reportsOf(registry.ConfigRollout, "undone: b: failures rose: 3 of 3 calls of the new version have failed, and 0 of 0 before; see edgecache plugin failures faulty")
		c.configured("first first first")
	})
}

func TestAReloadExcludesOtherRolloutsUntilItIsUndone(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		c.edit("new", "p")
		a.mustBegin("v1", observed)
		b.reload(ask{}, "refused")
		c.pass(2 * time.Minute)
		a.reports("done")
		a.reload(observed, "switching")
		b.reload(ask{}, "refused")
		b.roll("v2", ask{}, "refused")
		c.configured("new first first")
		if v := a.member.OwnVersions()[0]; v.From != "rollout" {
			t.Errorf("the canary says %+v", v)
		}
		if r, err := d.member.Start(c.t.Context(), ask{Plugin: registry.ConfigRollout, Undo: true}); err != nil || r.State != registry.RolloutUndone {
			t.Errorf("%+v, %v", r, err)
		}
		c.configured("first first first")
	})
}

func TestAReloadNamesTheMembersThatItLeavesOut(t *testing.T) {
	inCluster(t, func(c *cluster, a, _, d *node) {
		c.edit("new")
		c.set(func() { d.down = true })
		r := a.reload(ask{}, "done")
		if r.Nodes[1].State != registry.NodeConfirmed || r.Nodes[2].State != registry.NodeAway {
			t.Errorf("%+v", r)
		}
		c.configured("new new")
	})
}

func TestMembersEndAReloadAlikeWithoutItsCoordinator(t *testing.T) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		c.edit("new")
		c.set(func() {
			c.loses = func(to *node, request string) bool { return to == d && strings.Contains(request, `"end"`) }
		})
		a.reload(ask{}, "done")
		c.pass(time.Minute)
		c.configured("new new new")

		c.edit("newer", "p")
		d.reload(observed, "switching")
		c.configured("newer new new")
		d.kill()
		c.pass(11 * time.Second)
		c.configured("new new")
		b.counted(registry.ConfigRollout, 1, 0, 1)
	})
}
