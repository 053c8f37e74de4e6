package core_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

func TestARecordThatNoMajorityHasHoldsCopiesBackOnlyUntilTheParentProvesThat(t *testing.T) {
	dead, alive, h := core.NewParent(limits), core.NewParent(limits), &host{}
	dead.Begin(1, nil, nil)
	alive.Begin(1, nil, nil)
	l := core.NewLeaf(h, limits, core.Marks{})
	connect(time.Second, dead, l)
	dead.Add(time.Second, []protocol.Record{record(1, 1, registry.ModeSoft)})
	connect(time.Second, dead, l)

	alive.Stand(core.Granted(time.Second, core.DefaultLease))
	c := connect(2*time.Second, alive, l)
	expect := func(when string, want registry.Position) {
		t.Helper()
		if at, ok := l.Position(alive.Stamp(time.Second, c.child)); at != want || !ok {
			t.Errorf("%s: position %d, %v; want %d", when, at, ok, want)
		}
	}
	expect("while the parent may be behind", 1)
	alive.Stand(core.Granted(3*time.Second, core.DefaultLease))
	c.talk(3 * time.Second)
	expect("while the marks on disk have the record", 1)
	l.Saved(l.Log().Changes())
	expect("at last, after all was raised", 3)
	if connect(4*time.Second, dead, l); h.position != 4 {
		t.Error("the record was not applied again when it came back")
	}
}

func TestALeafLeavesAParentThatRenewsNothingBeforeItsLeaseEnds(t *testing.T) {
	p, l := core.NewParent(limits), core.NewLeaf(&host{}, limits, core.Marks{})
	p.Begin(1, nil, nil)
	c, now, heartbeats := connect(time.Second, p, l), time.Second, 0
	for ; now < time.Minute; now, heartbeats = l.Due(now), heartbeats+1 {
		p.Stand(core.Granted(now-time.Second, core.DefaultLease))
		if c.talk(now); l.Starves(now) {
			t.Fatalf("it starves at %s", now)
		}
	}
	if heartbeats > 20 {
		t.Errorf("%d heartbeats in a minute", heartbeats)
	}
	for c.talk(now); !l.Starves(now) && now < time.Hour; c.talk(now) {
		now = l.Due(now)
	}
	if left := l.Standing().Until - now; left < 2*time.Second {
		t.Errorf("it starves with %s left", left)
	}
}

func TestAFarLeafHasTimeLeftForAPacketThatIsLost(t *testing.T) {
	const trip = 3 * time.Second
	p, l := core.NewParent(limits), core.NewLeaf(&host{}, limits, core.Marks{})
	p.Begin(1, nil, nil)
	c := connect(time.Second, p, l)
	underWay := map[time.Duration][]core.Frame{}
	for now := time.Second; now < time.Minute; now += 100 * time.Millisecond {
		for _, f := range underWay[now] {
			l.Received(now, f)
		}
		l.Tick(now)
		p.Stand(core.Granted(now-time.Second, core.DefaultLease))
		for _, f := range c.up.frames {
			p.Receive(now, c.child, f)
		}
		underWay[now+trip], c.up.frames, c.down.frames = c.down.frames, nil, nil
		if left := l.Standing().Until - now; now > 20*time.Second && left < 3*trip {
			t.Fatalf("at %s, %s of the lease are left", now, left)
		}
	}
}
