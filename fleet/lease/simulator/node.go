package simulator

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// A node is what members and leaves have in common: a clock, a cache, and leaves.
type node struct {
	*sim
	name     string
	rate     float64
	offset   time.Duration
	up       bool
	life     int // rises when the process ends, which cancels what it had planned
	haltedAt time.Duration
	cache
	parent *core.Parent
	conns  []*conn // to its leaves
	role   role
}

type role interface {
	synced() bool
	// fetch begins to get a fresh entry.
	fetch(name int)
	// issue applies an invalidation, and calls done once a majority has it.
	issue(inv *registry.Invalidation, done func())
}

func (s *sim) newNode(name string, r role) node {
	return node{sim: s, name: name, role: r, rate: 1 + drift*float64(s.rand.IntN(3)-1), offset: s.upto(time.Hour)}
}

func (n *node) clock() time.Duration { return n.offset + time.Duration(float64(n.now)*n.rate) }

// later runs something after a time on the node's own clock, unless the process has ended.
func (n *node) later(d time.Duration, run func()) {
	life := n.life
	n.after(time.Duration(float64(d)/n.rate)+1, func() {
		if n.life == life {
			run()
		}
	})
}

func (n *node) halt() {
	n.up, n.haltedAt = false, n.now
	n.life++
	for _, c := range slices.Clone(n.conns) {
		c.endAtParent()
	}
}

func (n *node) flush() {
	for _, c := range n.conns {
		n.parent.Flush(n.clock(), c.child)
	}
}

// fromLeaf handles a frame of one of the node's leaves.
func (n *node) fromLeaf(c *conn, f core.Frame) {
	r, ok := f.(core.Request)
	if !ok {
		n.parent.Receive(n.clock(), c.child, f)
		if l, ok := n.role.(*leaf); ok {
			l.core.Confirm(l.clock())
		}
		return
	}
	inv, _ := registry.ParseInvalidation(r.Raw)
	reply := func(f core.Frame) {
		if c.atParent {
			n.parent.Reply(n.clock(), c.child, f)
		}
	}
	n.role.issue(inv, func() { reply(core.Answer{Number: r.Number}) })
	reply(core.Taken{Number: r.Number, ID: "taken"})
}

// An invalidation of the simulator names one service, and has in At the version of that
// service which the registry had when the invalidation was made.
func invalidation(name, version int, mode registry.Mode) *registry.Invalidation {
	return &registry.Invalidation{Mode: mode, At: int64(version), Selectors: []registry.Selector{{Key: registry.Key{Name: string(rune('a' + name))}}}}
}

func nameOf(inv *registry.Invalidation) int { return nameIn(inv.Selectors[0]) }

func nameIn(s registry.Selector) int { return int(s.Key.Name[0] - 'a') }

// neverHard reports whether a name gets only milder invalidations.
func neverHard(name int) bool { return name%4 >= 2 }

func recordOf(inv *registry.Invalidation) protocol.Record {
	return protocol.Record{ID: protocol.RecordID{EpochID: inv.EpochID(), Seq: inv.Seq}, Raw: registry.AppendInvalidation(nil, inv)}
}
