package lease

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// LeafOptions configure a [Leaf].
type LeafOptions struct {
	Name     string
	Journal  Journal // nil: the leaf has no disk
	IsParent bool    // it keeps records for leaves of its own
	// UnknownHistory is called when the members may be others than before; nil: nobody is told.
	UnknownHistory func()
	Logger         *slog.Logger         // nil: discard
	Now            func() time.Duration // nil: the time since the machine booted
}

// A Leaf follows its parent. It implements [link.Handler], and the part of cache.Parent that
// is about invalidations.
type Leaf struct {
	opts  LeafOptions
	log   *slog.Logger
	p     *Parent
	until atomic.Int64 // of the standing
	moved signal       // the next tick may be due earlier

	// Parent.mu protects the fields below.
	core     *core.Leaf
	conn     *link.Conn
	disk     disk
	waiters  map[protocol.RecordID]chan struct{} // closed when the result changes
	delay    time.Duration
	raises   uint64
	move     move
	refusals refusals
}

// NewLeaf returns a leaf with the marks from its disk. It is not synced.
func NewLeaf(o LeafOptions) *Leaf {
	l := &Leaf{opts: o, log: loggerOr(o.Logger), p: newParent(o.Now), moved: newSignal(), disk: newDisk(),
		waiters: map[protocol.RecordID]chan struct{}{}}
	limits := leafLimits
	if o.IsParent {
		limits = parentLimits
	}
	l.core = core.NewLeaf((*host)(l), limits, l.readMarks())
	l.p.core, l.p.stirred = l.core.Parent, l.core.Confirm
	return l
}

// Open must be called after the cache is open, and before the leaf connects or answers.
func (l *Leaf) Open(c Cache) {
	l.p.cache = c
	if l.opts.Journal != nil {
		l.readLedger()
		l.readOutbox()
		l.p.wg.Go(l.write)
	}
	if l.opts.IsParent {
		l.p.wg.Go(func() { l.p.spread(func() {}) })
	}
	l.p.wg.Go(l.tick)
}

// Close waits for all goroutines, and saves the marks. All connections must have ended.
func (l *Leaf) Close() { l.p.close() }

// Parent returns what serves the leaf's own leaves.
func (l *Leaf) Parent() *Parent { return l.p }

// Synced reports whether the leaf has every invalidation that a majority of the members had
// a lease ago.
func (l *Leaf) Synced() bool { return int64(l.p.now()) < l.until.Load() }

// Lag returns how long ago the leaf last had every invalidation that a majority of the members had. ok is false
// if no grant has said so since the leaf has started, or has met other members.
func (l *Leaf) Lag() (lag time.Duration, ok bool) {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	standing := l.core.Standing()
	return l.p.now() - standing.Moment, standing.Until != 0
}

// Starves reports whether the leaf should try another parent, because this one renews no lease.
func (l *Leaf) Starves() bool {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	return l.core.Starves(l.p.now())
}

// Position returns the position up to which a copy with a stamp of [Parent.Stamp] considers
// this leaf's invalidations. The copy must have just arrived. If ok is false, it is not fresh.
func (l *Leaf) Position(stamp uint64) (asOf registry.Position, ok bool) {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	return l.core.Position(stamp)
}

type wire struct{ *link.Conn }

// Send lets heartbeats and questions overtake a backlog of requests.
func (w wire) Send(f core.Frame) {
	lane := link.Urgent
	if r, ok := f.(core.Request); ok && len(r.Raw) > core.MostSmall {
		lane = link.Large
	} else if ok {
		lane = link.Medium
	}
	w.SendIn(lane, w.Pack(core.AppendFrame(nil, f)))
}

// Connected implements [link.Handler].
func (l *Leaf) Connected(c *link.Conn) {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	l.conn = c
	l.core.Connected(l.p.now(), wire{c})
	l.core.Introduce(newTicket())
	l.moved.raise()
}

func newTicket() core.Ticket {
	var b [8]byte
	rand.Read(b[:])
	return core.Ticket(binary.BigEndian.Uint64(b[:]))
}

// Resign gives the lease back, before the connection of a leaf that stops is closed.
func (l *Leaf) Resign() {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	l.until.Store(0)
	l.core.Resign(l.p.now())
}

// Ended implements [link.Handler].
func (l *Leaf) Ended(*link.Conn, error) {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	l.conn = nil
	l.core.Disconnected()
}

// Received implements [link.Handler].
func (l *Leaf) Received(c *link.Conn, frame []byte) {
	f, err := core.ParseFrame(frame)
	if err != nil {
		c.Close(err)
	}
	if c.Context().Err() != nil {
		return // a grant must not follow records that were not applied
	}
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	l.core.Received(l.p.now(), f)
	l.until.Store(int64(l.core.Standing().Until))
	switch f.(type) {
	case core.Records:
		l.p.news.raise()
		return
	case core.RollCall:
		l.p.news.raise()
	}
	if w, ok := f.(core.Welcome); ok && w.Adopt != nil && l.opts.IsParent {
		l.disk.adopted = true
		l.disk.urgent.raise()
	}
	l.moved.raise()
	switch {
	case !l.core.MustSave() && l.core.Called() == 0:
	case l.opts.Journal == nil:
		l.core.Saved(l.core.Log().Changes())
		l.core.Logged(l.p.now(), l.core.Called())
	default:
		l.disk.urgent.raise()
	}
}

// tick sends heartbeats, and logs when the leaf becomes synced or unsynced.
func (l *Leaf) tick() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for synced := false; ; {
		select {
		case <-l.p.ctx.Done():
			return
		case <-l.moved:
		case <-timer.C:
		}
		l.p.mu.Lock()
		if l.core.Resigned() {
			l.p.mu.Unlock()
			return
		}
		now := l.p.now()
		l.core.Tick(now)
		due := l.core.Due(now)
		if until := l.core.Standing().Until; until > now {
			due = min(due, until)
		}
		timer.Reset(due - now)
		l.p.mu.Unlock()
		if is := l.Synced(); is && !synced {
			l.log.Info("leaf: synced", "synced", true)
		} else if !is && synced {
			l.log.Warn("leaf: this node is unsynced", "synced", false, "because", l.Status().Unsynced)
		}
		synced = l.Synced()
	}
}

// A Status says how a leaf is doing.
type Status struct {
	Synced   bool
	Unsynced string        // why not
	Lease    time.Duration // the members' setting; 0: not known
	Left     time.Duration // of the lease
	Delay    time.Duration // of the last record, by the wall clocks of its origin and of this node
	Outbox   int           // its own invalidations that no majority has yet
	Refused  uint64        // its own invalidations that will never reach the members
	Raises   uint64        // how often it has invalidated everything, in place of records
	Problem  string        // the last refusal, if it is recent and nothing has got through since
}

// Status returns how the leaf is doing.
func (l *Leaf) Status() Status {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	now, standing := l.p.now(), l.core.Standing()
	s := Status{Synced: now < standing.Until, Lease: standing.Lease, Left: max(standing.Until-now, 0), Delay: l.delay,
		Outbox: l.core.Outbox(), Refused: l.refusals.count, Raises: l.raises, Problem: l.refusals.problem(now)}
	switch {
	case s.Synced:
	case l.conn == nil:
		s.Unsynced = "it has no connection to a parent"
	default:
		s.Unsynced = fmt.Sprintf("its parent %s has granted no lease: the parent is not synced itself, or its answers are late", l.conn.Peer().Name)
	}
	return s
}

// host implements [core.Host]. Its methods are called with the lock held.
type host Leaf

func (h *host) Apply(records []protocol.Record) registry.Position {
	list, mode := make([]registry.Received, len(records)), registry.ModeNone
	for i, r := range records {
		list[i] = registry.Received{Inv: invalidationOf(r), Raw: r.Raw}
		mode = max(mode, list[i].Inv.Mode)
	}
	(*Leaf)(h).writeLocked(mode, h.p.cache.Receive(list))
	// Records from before the connection have waited for the leaf, not for the network.
	if at := list[len(list)-1].Inv.At; at != 0 && h.core.CaughtUp() {
		h.delay = max(time.Since(time.UnixMilli(at)), 0)
	}
	return list[0].PositionTaken()
}

func (h *host) Position() registry.Position {
	position, _ := h.p.cache.Began(func(_, _ uint64) uint64 { return math.MaxUint64 })
	return position
}
