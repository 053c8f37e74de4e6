package core_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// forgetful keeps no record, but a ledger.
var forgetful = core.Limits{Epochs: 4, Ledger: 4 << 10}

func key(reg, name string) registry.Selector {
	return registry.Selector{Key: registry.Key{Registry: reg, Name: name}}
}

func hard(epoch, seq uint64, s registry.Selector) []protocol.Record {
	r, _ := protocol.ParseRecord(registry.AppendInvalidation(nil,
		&registry.Invalidation{Origin: 1, Epoch: epoch, Seq: seq, Mode: registry.ModeHard, Selectors: []registry.Selector{s}}))
	return []protocol.Record{r}
}

func (h *host) lost(reg, name string) bool {
	covers := func(s registry.Selector) bool { return s.Covers(registry.Key{Registry: reg, Name: name}, nil) }
	return h.raised == registry.ModeHard || slices.ContainsFunc(h.withdrawn, covers)
}

// away returns a leaf that has caught up, and its host.
func away(p *core.Parent) (*core.Leaf, *host) {
	h := &host{}
	l := core.NewLeaf(h, limits, core.Marks{})
	connect(1, p, l)
	*h = host{}
	return l, h
}

func TestAFullLedgerWidensTheOldNamesOfTheBusiestRegistry(t *testing.T) {
	const writes = 3000
	p := core.NewParent(forgetful)
	p.Begin(1, nil, hard(1, 1, key("apps", "before")))
	long, longHost := away(p)
	p.Add(1, hard(1, 2, key("apps", "web-1")))
	p.Add(1, hard(1, 3, key("apps", "web-2")))
	name := func(i uint64) string { return fmt.Sprint("séance:", i*7919%writes) }
	var short *core.Leaf
	var shortHost *host
	for i := range uint64(writes) {
		if i == writes-20 {
			short, shortHost = away(p)
		}
		p.Add(1, hard(1, 4+i, key("redis", name(i))))
	}
	connect(2, p, long)
	connect(2, p, short)
	for i := range uint64(writes) {
		if !longHost.lost("redis", name(i)) || shortHost.lost("redis", name(i)) != (i >= writes-20) {
			t.Fatalf("write %d: the leaves have lost %v and %v", i, longHost.withdrawn, shortHost.withdrawn)
		}
	}
	for s, want := range map[registry.Selector]bool{key("apps", "web-1"): true, key("apps", "web-3"): false, key("apps", "before"): false, key("redis", "config"): false} {
		if longHost.lost(s.Key.Registry, s.Key.Name) != want {
			t.Errorf("%s: lost: %v", s.Key, !want)
		}
	}
	if size := len(core.AppendLedger(nil, p.Log().Ledger())); size > forgetful.Ledger {
		t.Errorf("the ledger has %d bytes", size)
	}
}

func TestTheLedgerTellsWhichFoldedRecordsALeafHasMissed(t *testing.T) {
	p := core.NewParent(forgetful)
	p.Begin(1, nil, nil)
	restarts := func(from, to uint64) {
		for epoch := from; epoch < to; epoch++ {
			p.Add(1, hard(epoch, 1, key("apps", fmt.Sprint(epoch))))
		}
	}
	restarts(0, 8)
	l, h := away(p)
	restarts(8, 14)
	p.Stand(core.Granted(time.Minute, core.DefaultLease))
	connect(time.Minute, p, l)
	for epoch := range 14 {
		if h.lost("apps", fmt.Sprint(epoch)) != (epoch >= 8) {
			t.Errorf("name %d: the leaf has raised %s, and lost %v", epoch, h.raised, h.withdrawn)
		}
	}
	if !slices.Equal(h.causes, []core.Cause{core.Gap}) {
		t.Errorf("it has raised for the causes %v", h.causes)
	}
}

func TestOtherRulesCostALeafOnlyWhatItHasMissed(t *testing.T) {
	p := core.NewParent(forgetful)
	p.Begin(1, nil, hard(1, 1, key("apps", "before")))
	l, h := away(p)
	p.Add(1, hard(1, 2, key("apps", "missed")))
	c := &pair{parent: p, leaf: l}
	c.child = p.Connect(&c.down, "apps/*")
	l.Connected(2, &c.up)
	if c.talk(2); h.lost("apps", "before") || !h.lost("apps", "missed") {
		t.Errorf("it has raised %s, and lost %v", h.raised, h.withdrawn)
	}
}

func TestOnlyTheModeAtTheEndOfAWelcomeCounts(t *testing.T) {
	w := core.Welcome{Raise: registry.ModeVerify, Ledger: core.Ledger{core.PageOf(hard(1, 5, key("apps", "web"))[0])}}
	w.Ledger[0].Missed = 5
	data := core.AppendFrame(nil, w)
	data[1] = byte(registry.ModeHard) // as a parent of 0.8 sends it
	if got, err := core.ParseFrame(data); err != nil || !reflect.DeepEqual(got, w) {
		t.Errorf("got %+v, %v", got, err)
	}
}

// A parent of release 0.9 sorts its lines, so the mark of a host may follow a URL that was invalidated for all hosts.
func TestNoLineOfALedgerIsNarrowedToAHost(t *testing.T) {
	prefix := func(text string) registry.Selector {
		return registry.Selector{Key: registry.Key{Registry: "site"}, Prefix: text}
	}
	ofOneHost := prefix("news#")
	ofOneHost.Host = "a.example"
	older := core.PageOf(hard(1, 1, prefix("about#"))[0])
	older.Lines = append(older.Lines, core.Line{Selector: prefix(" #host=a.example"), Seq: 1}, core.Line{Selector: prefix(" #host=b.example"), Seq: 1})
	ledger := core.Ledger{older, core.PageOf(hard(2, 1, ofOneHost)[0])}
	ledger[0].Missed, ledger[1].Missed = 1, 1
	got, err := core.ParseLedger(core.AppendLedger(nil, ledger))
	if err != nil || !slices.Equal(got.Missed(), []registry.Selector{prefix("about#"), prefix("news#")}) {
		t.Errorf("%+v, %v", got, err)
	}
}
