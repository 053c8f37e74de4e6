package lease

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// A Parent serves leaves. It implements [link.Handler].
type Parent struct {
	now   func() time.Duration
	cache Cache
	news  signal // the log has grown
	pace  pace
	ctx   context.Context
	stop  context.CancelFunc
	wg    sync.WaitGroup

	ledgerSaved uint64 // see [core.Log.LedgerChanges]

	mu         sync.Mutex // protects the fields below, and those of the Member or Leaf that has this Parent
	core       *core.Parent
	children   map[*link.Conn]*child
	load       load
	lastPacked struct{ plain, packed []byte }
	// alone is the lease of a member without others, which is complete at every moment.
	alone time.Duration
	// stirred is called when a leaf has sent a frame or has gone, and each second.
	stirred func(now time.Duration)
}

// A child implements [core.Wire].
type child struct {
	*link.Conn
	parent  *Parent
	state   *core.Child // nil: the connection has ended
	waiting bool        // a goroutine waits for room
	load    load
}

func newParent(now func() time.Duration) *Parent {
	p := &Parent{now: clockOr(now), news: newSignal(), pace: newPace(), children: map[*link.Conn]*child{}, stirred: func(time.Duration) {}}
	p.ctx, p.stop = context.WithCancel(context.Background())
	return p
}

// close waits for all goroutines. Whoever starts one holds the lock and has checked ctx.
func (p *Parent) close() {
	p.mu.Lock()
	p.stop()
	p.mu.Unlock()
	p.wg.Wait()
}

// spread sends new records to all leaves, so that whoever adds records need not. It calls
// each once a second.
func (p *Parent) spread(each func()) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-p.ctx.Done():
			return
		case <-p.news:
		case <-tick.C:
			each()
		}
		p.mu.Lock()
		now := p.now()
		for _, c := range p.children {
			p.flushLocked(now, c)
		}
		p.stirred(now)
		p.mu.Unlock()
	}
}

func (p *Parent) flushLocked(now time.Duration, c *child) {
	p.core.Flush(now, c.state)
	if c.waiting || !p.core.Behind(c.state) || p.ctx.Err() != nil {
		return
	}
	c.waiting = true
	p.wg.Go(func() {
		if !c.AwaitRoom(p.ctx) {
			return
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if c.waiting = false; c.state != nil {
			p.flushLocked(p.now(), c)
		}
	})
}

// Connected implements [link.Handler].
func (p *Parent) Connected(conn *link.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := &child{Conn: conn, parent: p}
	c.state, p.children[conn] = p.core.Connect(c, conn.Rights().Reads.String()), c
}

// Ended implements [link.Handler].
func (p *Parent) Ended(conn *link.Conn, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.children[conn]
	p.core.Disconnect(c.state)
	c.state = nil
	delete(p.children, conn)
	p.stirred(p.now())
}

// Received implements [link.Handler].
func (p *Parent) Received(conn *link.Conn, frame []byte) {
	f, err := core.ParseFrame(frame)
	if err != nil {
		conn.Close(err)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	c, now := p.children[conn], p.now()
	switch f := f.(type) {
	case core.Request:
		p.serveLocked(c, f.Number, len(f.Raw), func(ctx context.Context) core.Answer { return p.issue(ctx, c, f) })
	case core.Wait:
		p.serveLocked(c, f.Number, 0, func(ctx context.Context) core.Answer { return p.await(ctx, c, f.ID, f.Level) })
	default:
		if p.alone > 0 {
			p.core.Stand(core.Granted(now, p.alone))
		}
		p.core.Receive(now, c.state, f)
		p.flushLocked(now, c)
		p.stirred(now)
	}
}

// Stamp returns what a leaf needs to place the copies that are read from now on, see
// [Leaf.Position].
func (p *Parent) Stamp(conn *link.Conn) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.children[conn]
	if c == nil {
		return 0
	}
	return p.core.Stamp(p.now(), c.state)
}

func (c *child) Send(f core.Frame) {
	if c.Rights().Reads != nil {
		f = c.visible(f)
	}
	c.Conn.Send(c.packed(core.AppendFrame(nil, f)))
}

// packed compresses a frame once for all leaves that get it in a row.
func (c *child) packed(frame []byte) []byte {
	last := &c.parent.lastPacked
	if bytes.Equal(frame, last.plain) {
		return last.packed
	}
	packed := c.Pack(frame)
	if len(packed) < len(frame) {
		last.plain, last.packed = frame, packed
	}
	return packed
}

// visible returns a frame without the names, tags and prefixes that the leaf may not see.
func (c *child) visible(f core.Frame) core.Frame {
	show := func(s registry.Selector) (registry.Selector, bool) {
		return c.parent.cache.Visible(s, c.Rights().Reads)
	}
	switch f := f.(type) {
	case core.Records:
		list := make([]protocol.Record, len(f.List))
		for i, r := range f.List {
			list[i] = mapped(r, invalidationOf(r), show)
		}
		f.List = list
		return f
	case core.Welcome:
		f.Ledger = f.Ledger.Mapped(show)
		return f
	}
	return f
}

// mapped returns a record with other selectors in place of those of its invalidation.
func mapped(r protocol.Record, inv *registry.Invalidation, show func(registry.Selector) (registry.Selector, bool)) protocol.Record {
	shown := bare(r, inv.Mode)
	for i, s := range inv.Selectors {
		s, ok := show(s)
		if n := len(shown.Selectors); !ok || !s.ByKey() && n > 0 && shown.Selectors[n-1] == s {
			continue
		}
		shown.Selectors, shown.At, shown.Automatic = append(shown.Selectors, s), inv.At, inv.Automatic
		if inv.Versions == nil {
			continue
		}
		var seen registry.Revision
		if s.ByKey() {
			seen = inv.Versions[i]
		}
		shown.Versions = append(shown.Versions, seen)
	}
	return protocol.Record{ID: r.ID, Raw: registry.AppendInvalidation(nil, shown)}
}

// bare returns an invalidation with a record's id, and no selectors.
func bare(r protocol.Record, mode registry.Mode) *registry.Invalidation {
	return &registry.Invalidation{Origin: uint64(r.ID.Origin), Epoch: r.ID.Epoch, Seq: r.ID.Seq, Mode: mode}
}

// invalidationOf reads a record. One that cannot be read covers everything.
func invalidationOf(r protocol.Record) *registry.Invalidation {
	inv, err := registry.ParseInvalidation(r.Raw)
	if err != nil {
		inv = bare(r, registry.ModeHard)
		inv.Selectors = []registry.Selector{{All: true}}
	}
	return inv
}
