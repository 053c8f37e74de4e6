package rollout_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/plugins/rollout"
	"github.com/edgecache/edgecache/registry"
)

// A leaf hears from its parent only when the test says so.
type leaf struct {
	*node
	parent *node // nil: none; the cluster's mu protects it
}

// withLeaf makes the last node of a cluster a leaf.
func withLeaf(t *testing.T, test func(c *cluster, a, b *node, l *leaf)) {
	inCluster(t, func(c *cluster, a, b, d *node) {
		c.pass(time.Second) // until the members have heard each other
		d.kill()
		l := c.newLeaf("leaf", t.TempDir())
		defer func() { l.member.Close() }()
		test(c, a, b, l)
	})
}

func (c *cluster) newLeaf(name, dir string) *leaf {
	l := &leaf{node: &node{cluster: c, name: name, dir: dir}}
	l.start()
	return l
}

func (l *leaf) start() {
	m, err := rollout.Load(rollout.Options{Node: l.name, Dir: l.dir, Logger: slog.New(slog.DiscardHandler), Ended: func(registry.Rollout) {}, Parent: l})
	if err != nil {
		l.t.Fatal(err)
	}
	l.set(func() { l.member, l.module, l.parent, l.unmanaged = m, m.Modules()["p"], nil, l.dir == "" })
	m.Open(l.node, nil)
	m.Follow()
}

func (l *leaf) Open(ctx context.Context, file string) (io.ReadCloser, error) {
	l.mu.Lock()
	parent := l.parent
	l.mu.Unlock()
	if parent == nil {
		return nil, errors.New("no parent")
	}
	return parent.member.OpenForLeaf(ctx, file)
}

func (*leaf) Member() string { return "a" }

// hear gives the leaf the versions of a node. They count as pushed if that was its parent before.
func (l *leaf) hear(from *node) {
	l.t.Helper()
	pushed := false
	l.set(func() { pushed, l.parent = l.parent == from, from })
	synctest.Wait()
	if err := l.member.Inherit(from.member.ForLeaves(), pushed); err != nil {
		l.t.Fatal(err)
	}
	synctest.Wait()
}

func (l *leaf) says(want string) {
	l.t.Helper()
	p := l.member.LeafPlugins()[0]
	if got := strings.TrimSpace(fmt.Sprintln(p.State, p.Runs, p.Sequence, p.Error)); got != want {
		l.t.Errorf("%s says %q, want %q", l.name, got, want)
	}
}

func TestALeafFollowsDeploysAndRollbacksAndKeepsThem(t *testing.T) {
	withLeaf(t, func(_ *cluster, a, _ *node, l *leaf) {
		for i, step := range []struct {
			word, runs string
			ask        ask
		}{{"v1", "v1", ask{}}, {"long", "long", ask{}}, {"", "v1", ask{}}, {"", "file", ask{ToFile: true}}, {"v2", "v2", ask{}}} {
			a.roll(step.word, step.ask, "done")
			l.hear(a)
			l.says(fmt.Sprint("follows ", step.runs, " ", i+1))
			l.lags("")
		}
		l.kill()
		l.start()
		l.lags("which version is deployed")
		l.member.CutOff()
		l.lags("")
		l.says("follows v2 5")
		if _, err := l.begin("v3", ask{}); err == nil || !strings.HasSuffix(err.Error(), "admin port of a member, such as a") {
			t.Errorf("a deploy to the leaf: %v", err)
		}
	})
}

func TestALeafFollowsOtherMembersWhateverTheirSequence(t *testing.T) {
	withLeaf(t, func(_ *cluster, a, _ *node, l *leaf) {
		a.roll("v1", ask{}, "done")
		backup := a.member.ForLeaves()
		a.roll("v2", ask{}, "done")
		inherit := func(text []byte, sequence uint64) {
			t.Helper()
			if err := l.member.Inherit(text, false); err != nil {
				t.Fatal(err)
			}
			if synctest.Wait(); l.member.LeafPlugins()[0].Sequence != sequence {
				t.Errorf("%+v, want the sequence %d", l.member.LeafPlugins()[0], sequence)
			}
		}
		l.hear(a)
		inherit(backup, 2)
		l.member.Disown()
		inherit(backup, 1)
		l.hear(a)
		l.member.Disown()
		inherit(backup, 1)
		l.hear(a)
		inherit([]byte(strings.Replace(string(backup), `"rollout":"2`, `"rollout":"3`, 1)), 1)
	})
}

func TestALeafHasATurnOnlyIfItWasConnected(t *testing.T) {
	withLeaf(t, func(c *cluster, a, b *node, l *leaf) {
		l.hear(a)
		c.set(func() { l.compiles = rollout.LeafTurn + time.Second })
		a.roll("v1", ask{}, "done")
		l.hear(a)
		c.pass(rollout.LeafTurn - time.Second)
		l.says("lags file 1")
		l.lags("")
		c.pass(time.Second)
		l.lags("the deployed version yet")
		c.pass(time.Second)
		l.lags("")

		a.roll("v2", ask{}, "done")
		l.hear(b)
		l.lags("the deployed version yet")
		c.pass(2 * rollout.LeafTurn)
		l.says("follows v2 2")
	})
}

func TestALeafThatRefusesAVersionSaysWhyAndLagsAtOnce(t *testing.T) {
	withLeaf(t, func(c *cluster, a, _ *node, l *leaf) {
		l.hear(a)
		c.set(func() { l.refuses = "v1" })
		a.roll("v1", ask{}, "done")
		l.hear(a)
		l.says("refuses file 1 not granted")
		l.lags("and has failed")
		a.roll("", ask{}, "done")
		l.hear(a)
		l.says("follows file 2")
		l.lags("")
	})
}

func TestAParentThatIsBehindDoesNotTakeALeafBack(t *testing.T) {
	withLeaf(t, func(_ *cluster, a, _ *node, l *leaf) {
		a.roll("v1", ask{}, "done")
		earlier := a.member.ForLeaves()
		a.roll("v2", ask{}, "done")
		l.hear(a)
		if err := l.member.Inherit(earlier, false); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		l.says("follows v2 2")
	})
}

func TestALeafKeepsItsOwnVersionUntilTheMembersDeployOne(t *testing.T) {
	withLeaf(t, func(_ *cluster, a, _ *node, l *leaf) {
		if err := l.member.Inherit(nil, false); err != nil { // a parent of an older release
			t.Fatal(err)
		}
		l.roll("own1", ask{}, "done")
		l.roll("own2", ask{}, "done")
		l.says("own own2 2")
		l.hear(a)
		l.says("follows own2 0")
		a.roll("v1", ask{}, "done")
		l.hear(a)
		l.says("follows v1 1")
	})
}

func TestVersionsPassThroughALeafWithoutADisk(t *testing.T) {
	withLeaf(t, func(c *cluster, a, _ *node, l *leaf) {
		site := c.newLeaf("site", "")
		defer site.member.Close()
		a.roll("v1", ask{}, "done")
		site.hear(a)
		l.hear(site.node)
		l.says("follows v1 1")
	})
}

func TestALeafTakesNoPathForAVersion(t *testing.T) {
	withLeaf(t, func(_ *cluster, _, _ *node, l *leaf) {
		if l.member.Inherit([]byte(`{"filters":{"p":{"sequence":1,"version":"../x"}}}`), false) == nil {
			t.Error("it was taken")
		}
	})
}
