package simulator

import (
	"errors"
	"slices"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

const (
	timeout = 3 * time.Second // then an end notices that the other is gone
	room    = 4               // frames on their way
)

// A conn is the connection between a leaf and its parent. Its ends may end at different times.
type conn struct {
	*sim
	parent           *node
	child            *core.Child
	leaf             *leaf
	up, down         direction
	anchor           core.Anchor // of the newest question
	delay            time.Duration
	limited          bool // the token, or one above, may not read the odd names
	atParent, atLeaf bool // these ends are open
	dead             bool // nothing arrives any more
}

// A direction implements core.Wire.
type direction struct {
	*conn
	flying int
	last   time.Duration // when the newest frame arrives
}

func (c *conn) hides(name int) bool { return c.limited && name%2 == 1 }

func (d *direction) carry(arrive func()) {
	d.flying++
	d.last = max(d.last, d.now+d.delay+d.upto(d.delay))
	d.after(d.last-d.now, func() {
		d.flying--
		if d.dead {
			return
		}
		if arrive(); d == &d.down && d.atParent && d.parent.parent.Behind(d.child) {
			d.parent.parent.Flush(d.parent.clock(), d.child)
		}
	})
}

func (d *direction) HasRoom() bool { return d.flying < room }

func (d *direction) Close(reason error) {
	if errors.Is(reason, core.ErrSlow) {
		d.Dropped++
	} else {
		d.violated(CheckRecovery, "%s: %v", d.leaf.name, reason)
	}
	d.cut()
}

func (d *direction) Send(f core.Frame) {
	data := core.AppendFrame(nil, d.alter(f))
	d.carry(func() {
		f, err := core.ParseFrame(data)
		switch {
		case err != nil:
			d.Close(err)
		case d == &d.up:
			d.parent.fromLeaf(d.conn, f)
		default:
			d.leaf.fromParent(f)
		}
	})
}

// alter hides what the leaf may not read, and breaks rules.
func (c *conn) alter(f core.Frame) core.Frame {
	switch f := f.(type) {
	case core.Records:
		list := make([]protocol.Record, len(f.List))
		for i, r := range f.List {
			if list[i] = r; c.limited {
				if inv, _ := registry.ParseInvalidation(r.Raw); len(inv.Selectors) > 0 && c.hides(nameOf(inv)) {
					inv.Selectors = nil
					list[i] = recordOf(inv)
				}
			}
		}
		return core.Records{List: list}
	case core.Welcome:
		switch c.Fault {
		case NoAhead:
			f.Ahead = nil
		case NoRaise:
			f.Raise, f.Ledger = registry.ModeNone, nil
		case MildRaise:
			f.Raise, f.Ledger = min(f.Raise, registry.ModeVerify), nil
		case NoLedger:
			if len(f.Ledger.Missed()) > 0 {
				f.Raise = registry.ModeHard
			}
		}
		f.Ledger = f.Ledger.Mapped(func(s registry.Selector) (registry.Selector, bool) { return s, !c.hides(nameIn(s)) })
		return f
	case core.Present:
		if c.Fault == NoTally {
			f.Tally.Open = nil
		}
		return f
	case core.Grant:
		if c.Fault == NewLease && f.Left > 0 || c.Fault == RingMakesLease {
			f.Left = max(f.Lease, core.LeastLease)
		}
		return f
	}
	return f
}

// cut loses all that is on its way. The ends notice it later.
func (c *conn) cut() {
	if !c.dead {
		c.dead = true
		c.after(c.upto(timeout), c.endAtParent)
		c.after(c.upto(timeout), c.endAtLeaf)
	}
}

func (c *conn) endAtParent() {
	if !c.atParent {
		return
	}
	c.atParent = false
	c.cut()
	c.parent.conns = slices.DeleteFunc(c.parent.conns, func(o *conn) bool { return o == c })
	if c.Fault != KeepLeaves {
		c.parent.parent.Disconnect(c.child)
	}
}

func (c *conn) endAtLeaf() {
	if !c.atLeaf {
		return
	}
	c.atLeaf = false
	c.cut()
	c.leaf.conn = nil
	c.leaf.core.Disconnected()
	c.leaf.later(c.upto(time.Second/2), c.leaf.dial)
}
