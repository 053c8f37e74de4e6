package simulator

import (
	"math"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/registry"
)

// A cache is the model of one: entries, and where invalidations last covered them.
type cache struct {
	position registry.Position
	covered  covered
	entries  [names]entry
	// mayLose says that a parent which is a leaf could not tell what it has folded. It folds epochs
	// that still run, after as many others as its marks list.
	mayLose bool
}

type covered [names]registry.Generation

type entry struct {
	held      bool
	version   int
	confirmed time.Duration // by the registry, in true time; only the checks read it

	born    time.Duration // the same on the node's clock
	carried time.Duration // the part of the age that other clocks have measured
	stale   bool          // on the parent
	asOf    registry.Position
	mode    registry.Mode // of what covered it when it was stored
}

func (c *cache) apply(inv *registry.Invalidation) registry.Position {
	c.position++
	if len(inv.Selectors) > 0 {
		c.covered[nameOf(inv)].Raise(inv.Mode, c.position)
	}
	return c.position
}

func (c *cache) modeOf(name int) registry.Mode {
	e := &c.entries[name]
	return max(e.mode, c.covered[name].ModeSince(e.asOf))
}

// look returns what the node would answer.
func (n *node) look(name int) (e entry, served, fresh bool) {
	e, mode := n.entries[name], n.modeOf(name)
	served = e.held && mode != registry.ModeHard
	return e, served, served && mode == registry.ModeNone && !e.stale && n.clock() < e.born+ttl && n.role.synced()
}

// sendCopy sends a leaf the node's entry, with the arithmetic of package copies. As in a real
// node, the copy may wait after it was read, while records overtake it.
func (n *node) sendCopy(c *conn, name int) {
	if _, _, fresh := n.look(name); !fresh {
		n.role.fetch(name)
	}
	stamp := n.parent.Stamp(n.clock(), c.child)
	e, served, fresh := n.look(name)
	if !served || c.hides(name) || c.anchor == (core.Anchor{}) {
		return
	}
	age := n.clock() - e.born
	e.born, e.carried = c.anchor.ToLeaf(e.born, e.carried)
	e.mode, e.stale = n.modeOf(name), !fresh
	n.later(n.upto(300*time.Millisecond), func() {
		c.down.carry(func() {
			if n.Fault == NoTransit {
				e.born = c.leaf.clock() - age
			}
			c.leaf.store(name, e, stamp)
		})
	})
}

func (l *leaf) store(name int, e entry, stamp uint64) {
	if l.Fault == NoStamp {
		stamp = math.MaxUint64 - 1
	}
	var ok bool
	if e.asOf, ok = l.core.Position(stamp); !ok {
		e.mode = max(e.mode, registry.ModeVerify)
	}
	e.mode = max(e.mode, l.covered[name].ModeSince(e.asOf))
	l.entries[name] = e
	l.check()
}

// fetch implements role.
func (l *leaf) fetch(name int) {
	c, sent := l.conn, l.clock()
	if c == nil || l.now < l.asked[name]+time.Second/2 { // or a question would go round the ring for ever
		return
	}
	l.asked[name] = l.now
	c.up.carry(func() {
		c.anchor = core.Anchor{Sent: sent, Came: c.parent.clock()}
		c.parent.sendCopy(c, name)
	})
}
