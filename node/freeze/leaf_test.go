package freeze_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/registry"
)

// A lease is renewed each second while the leaf's parent is synced.
type lease struct{ isRenewed atomic.Bool }

func (l *lease) Lag() (time.Duration, bool) {
	if l.isRenewed.Load() {
		return time.Second, true
	}
	return time.Hour, true
}

// A leaf moves between parents.
type leaf struct {
	*node
	reads *registry.Reads
	line  *link.Line
}

func startLeaf(t *testing.T, reads *registry.Reads) *leaf {
	l := &leaf{node: start(t, vfs.NewCrashableMem(), true), reads: reads}
	t.Cleanup(l.leave)
	return l
}

// withAndWithoutRules runs a test with each kind of leaf, beside a node as in collapsed.
func withAndWithoutRules(t *testing.T, test func(t *testing.T, n *node, l *leaf, before time.Time)) {
	reads, err := registry.ParseReads([]string{"r/web", "r/payroll"})
	must(t, err)
	for name, reads := range map[string]*registry.Reads{"without rules": nil, "with rules": reads} {
		t.Run(name, func(t *testing.T) {
			collapsed(t, func(t *testing.T, n *node, before time.Time) { test(t, n, startLeaf(t, reads), before) })
		})
	}
}

func (l *leaf) leave() {
	if l.line != nil {
		l.line.Close()
	}
	l.line = nil
}

func (l *leaf) moveTo(parent *node) {
	l.leave()
	peer := link.Peer{Minor: link.Minor}
	l.line = link.Pipe(link.PipeOptions{Parent: parent.ForLeaves(), Leaf: l.ForParent(), ParentPeer: peer, LeafPeer: peer, Rights: link.Rights{Reads: l.reads}})
	time.Sleep(5 * time.Second)
}

func (l *leaf) restart() *leaf {
	time.Sleep(time.Second)
	l.leave()
	next := &leaf{node: start(l.t, l.disk.CrashClone(vfs.CrashCloneCfg{}), true), reads: l.reads}
	l.t.Cleanup(next.leave)
	return next
}

func (l *leaf) wantBehind(want bool) {
	l.t.Helper()
	if got := l.IsBehind(); got != want {
		l.t.Errorf("the leaf is behind: %v, want %v", got, want)
	}
}

func TestAParentThatIsCutOffTakesNoLeafBack(t *testing.T) {
	for name, c := range map[string]struct {
		miss func(n *node)
		web  string
	}{
		"the end of a freeze": {func(n *node) { n.unfreeze(registry.FreezeRequest{}) }, "0"},
		"the end of a name":   {func(n *node) { n.unfreeze(registry.FreezeRequest{FreezeScope: only("web")}) }, "0"},
		"a purge":             {func(n *node) { n.purge(registry.Selector{Prefix: "w"}) }, "0"},
		"a later freeze":      {func(n *node) { n.freeze(registry.FreezeRequest{At: time.Now()}) }, "1 frozen"},
	} {
		t.Run(name, func(t *testing.T) {
			withAndWithoutRules(t, func(_ *testing.T, n *node, l *leaf, before time.Time) {
				n.freeze(registry.FreezeRequest{At: before})
				time.Sleep(time.Minute)
				cutOff := n.crashed()
				l.moveTo(n)
				c.miss(n)
				time.Sleep(2 * time.Second)
				l = l.restart()
				l.moveTo(cutOff)
				l.want("web", -1, c.web)

				// A later command of its own does not make up for what the parent has missed.
				cutOff.unfreeze(registry.FreezeRequest{FreezeScope: only("other")})
				l.moveTo(cutOff)
				l.want("web", -1, c.web)
			})
		})
	}
}

func TestALeafKeepsAFreezeUntilItsParentProvesToBeOfOtherMembers(t *testing.T) {
	withAndWithoutRules(t, func(t *testing.T, n *node, l *leaf, before time.Time) {
		below, other := startLeaf(t, nil), start(t, vfs.NewMem(), false)
		other.put("payroll", 3)
		other.freeze(registry.FreezeRequest{})
		time.Sleep(time.Second)
		n.freeze(registry.FreezeRequest{At: before})
		l.moveTo(n)
		below.moveTo(l.node)
		l.moveTo(other)
		for _, l := range []*leaf{l, below} {
			l.want("web", -1, "10 frozen")
			l.wantBehind(true)
			l.lease.isRenewed.Store(true)
		}
		time.Sleep(5 * time.Second)
		for _, l := range []*leaf{below, l, l.restart()} {
			l.want("web", -1, "0")
			l.want("payroll", -1, "3 frozen")
			l.wantBehind(false)
		}
	})
}

func TestALeafFollowsTheCommandsOfTheLastMemberLeft(t *testing.T) {
	withAndWithoutRules(t, func(_ *testing.T, n *node, l *leaf, before time.Time) {
		n.freeze(registry.FreezeRequest{At: before})
		last := n.crashed()
		l.moveTo(n)
		l.moveTo(last)
		l.wantBehind(false)
		last.unfreeze(registry.FreezeRequest{})
		time.Sleep(time.Second)
		l.want("web", -1, "0")
	})
}

func TestALeafThatWasAwayLearnsOfTheEndOfAFreeze(t *testing.T) {
	withAndWithoutRules(t, func(_ *testing.T, n *node, l *leaf, before time.Time) {
		l.lease.isRenewed.Store(true)
		n.freeze(registry.FreezeRequest{At: before})
		l.moveTo(n)
		l.leave()
		n.unfreeze(registry.FreezeRequest{})
		l.moveTo(n)
		l.want("web", -1, "0")
		l.wantBehind(false)
	})
}
