package core_test

import (
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

var limits = core.Limits{Bytes: 1 << 20, Keep: time.Hour, Epochs: 4}

func record(epoch, seq uint64, mode registry.Mode) protocol.Record {
	r, _ := protocol.ParseRecord(registry.AppendInvalidation(nil, &registry.Invalidation{Origin: 1, Epoch: epoch, Seq: seq, Mode: mode}))
	return r
}

// A wire keeps frames until a test delivers them.
type wire struct{ frames []core.Frame }

func (w *wire) Send(f core.Frame) { w.frames = append(w.frames, f) }
func (w *wire) HasRoom() bool     { return true }
func (w *wire) Close(error)       {}

type host struct {
	position  registry.Position
	raised    registry.Mode
	causes    []core.Cause
	withdrawn []registry.Selector
}

func (h *host) Raise(m registry.Mode, why core.Cause) {
	h.position, h.raised, h.causes = h.position+1, max(h.raised, m), append(h.causes, why)
}

func (h *host) Withdraw(list []registry.Selector) {
	h.position, h.withdrawn = h.position+1, append(h.withdrawn, list...)
}

func (h *host) Position() registry.Position        { return h.position }
func (*host) Ended(protocol.RecordID, core.Result) {}

func (h *host) Apply(records []protocol.Record) registry.Position {
	first := h.position + 1
	h.position += registry.Position(len(records))
	return first
}

// A pair is a leaf that is connected to a parent.
type pair struct {
	parent   *core.Parent
	child    *core.Child
	leaf     *core.Leaf
	up, down wire
}

func connect(now time.Duration, p *core.Parent, l *core.Leaf) *pair {
	c := &pair{parent: p, leaf: l}
	l.Disconnected()
	c.child = p.Connect(&c.down, "")
	l.Connected(now, &c.up)
	c.talk(now)
	return c
}

func (c *pair) talk(now time.Duration) {
	for c.leaf.Tick(now); len(c.up.frames) > 0; {
		for _, f := range c.up.frames {
			c.parent.Receive(now, c.child, f)
		}
		c.up.frames = nil
		for _, f := range c.down.frames {
			c.leaf.Received(now, f)
		}
		c.down.frames = nil
	}
}
