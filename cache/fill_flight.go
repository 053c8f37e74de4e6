package cache

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/registry"
)

// A flight is one fetch of one key. All callers that want the key share it
// until it ends. After an invalidation voids the flight, later callers start
// another one.
type flight struct {
	up      *upstream
	key     registry.Key
	asOf    registry.Position // the position when the flight started
	started time.Duration     // cache time when it started
	done    chan struct{}     // closed after the result was stored
	cancel  context.CancelFunc
	ticket  ratelimit.Ticket // its place in the queue for calls
	until   atomic.Int64     // the cache time until which somebody wants the result; written under the order lock
	since   atomic.Int64     // the cache time from which somebody wants the registry's state; 0: any will do; written under the order lock

	alone     bool        // no other node can fetch the key for this one, see upstream.shareable
	insists   bool        // the open breaker does not hold up its call
	forPeer   bool        // the flight must not ask another node
	delegated atomic.Bool // it asks another node after all, see askDeputy

	// The order lock protects the fields below until done is closed.
	disk    diskAnswer
	direct  bool // the flight asks the registry itself, and not the node that owns the key
	waiters int
	voided  bool // an invalidation came, and nobody may join any more
	out     outcome
}

// An outcome is the result of a flight, or of storing a reply.
type outcome struct {
	entry     *entry // what is known now; nil: nothing that may be served
	err       *registry.UpstreamError
	result    string // as in registry.ReportItem
	retries   int
	stored    bool // the fetch changed the entry in memory
	copied    bool // a peer gave the answer
	current   bool // the answer was fresh when it was given, so those who waited get it however short its windows are
	fwdStatus int
}

// wanted tells join which flight a caller needs.
type wanted struct {
	disk      diskAnswer    // what the caller knows of the disk
	notBefore time.Duration // the flight must not have started before this cache time
	direct    bool          // the flight must ask the registry itself
	private   bool          // the context has the credential of a personal name
	insists   bool          // see flight
	seen      *entry        // the entry that the caller saw in memory: a fresh one that replaced it is enough; mustFetch: none is
	client    netip.Addr    // who asks; the zero Addr: the node itself
	until     time.Duration // the cache time until which the caller wants the result; 0: as long as calls may take
}

// mustFetch, as wanted.seen, demands a fetch whatever entry memory holds.
var mustFetch = new(entry)

// join returns the flight that fetches a key, and starts it if there is none.
// If the flight does not fit w, ok is false: the caller waits for its end, and
// joins again. The caller must call leave in each case.
func (fs *fills) join(ctx context.Context, u *upstream, name string, w wanted) (f *flight, collapsed, ok bool) {
	key := registry.Key{Registry: u.Name, Name: name}
	if w.until == 0 {
		w.until = fs.now() + u.fillBudget()
	}
	fs.order.Lock()
	defer fs.order.Unlock()
	if f := fs.flights[key]; f != nil {
		f.waiters++
		f.until.Store(max(f.until.Load(), int64(w.until)))
		if since := f.since.Load(); w.notBefore != 0 && (since == 0 || int64(w.notBefore) > since) {
			f.since.Store(int64(w.notBefore))
		}
		f.up.limiter.Join(&f.ticket, w.client)
		return f, true, f.started >= w.notBefore && (f.direct || w.notBefore == 0)
	}
	if held := fs.mem.peek(key); w.seen != mustFetch && held != nil && held != w.seen && w.notBefore == 0 && fs.freshLocked(u, held) {
		f = &flight{up: u, key: held.key, done: make(chan struct{}), waiters: 1, direct: true, cancel: func() {}, out: outcome{entry: held}}
		close(f.done) // another flight ended after the caller had looked, so the registry is not asked twice
		return f, true, true
	}
	key.Name = strings.Clone(name)
	f = &flight{up: u, key: key, asOf: fs.gens.Position(), started: fs.now(), done: make(chan struct{}), waiters: 1, disk: w.disk}
	current := fs.ups.Load().byName[u.Name]
	if err := fs.refusesLocked(current, name, w); err != nil {
		f.out.err = &registry.UpstreamError{Registry: u.Name, Err: err, Harmless: true}
		close(f.done)
		f.cancel = func() {}
		return f, false, true
	}
	u, f.up = current, current // the caller may have found u before a reload
	f.forPeer, f.insists, f.alone = w.direct, w.insists, !u.shareable(name, fs.mem.peek(key))
	f.direct = w.direct || f.alone || w.notBefore > 0 && u.reaches() || !fs.peers.asksOwner(u, name)
	u.calls.Add(1)
	h := fs.holdingLocked(f)
	f.ticket = ratelimit.TicketFor(w.client)
	f.until.Store(int64(w.until))
	f.since.Store(int64(w.notBefore))
	flying, cancel := context.WithCancel(context.WithoutCancel(ctx)) // the flight outlives its first caller, and each of its steps has its own time limit
	unhook := context.AfterFunc(fs.ctx, cancel)
	f.cancel = cancel
	fs.flights[key] = f
	fs.workers.Go(func() {
		defer func() { unhook(); cancel(); u.calls.Done() }()
		fs.runFlight(flying, f, h)
	})
	return f, false, true
}

var errPersonal = errors.New("only a client with the credential can fetch this, and only from the origin")

// refusesLocked returns why no flight may begin, or nil. u is nil if the registry is gone.
func (fs *fills) refusesLocked(u *upstream, name string, w wanted) error {
	switch {
	case fs.closed || u == nil || u.merges():
		return errClosed
	case u.personal(name) && (!w.private || u.heir != nil):
		return errPersonal
	}
	return nil
}

// freshLocked reports whether an entry is fresh, and no further fetch is planned for it.
func (fs *fills) freshLocked(u *upstream, e *entry) bool {
	return e.doubts == &noDoubts && fs.evaluateLocked(u, e, fs.now()).State == freshness.Fresh
}

// leave must be called once for each call of join. When the last caller leaves
// a voided flight, leave cancels it, because nobody will use its result. Other
// flights go on.
func (fs *fills) leave(f *flight) {
	fs.order.Lock()
	f.waiters--
	abandoned := f.voided && f.waiters == 0
	fs.order.Unlock()
	if abandoned {
		f.cancel()
	}
}

// noteChangeLocked takes a position for a change of a key, and has the other
// nodes told of the change. It also voids the flight of the key, which may have
// read the old content.
func (fs *fills) noteChangeLocked(key registry.Key, seen registry.Revision) registry.Position {
	position := fs.gens.Next()
	fs.gens.RaiseKey(key, registry.ModeSoft, position)
	fs.voidLocked(key)
	fs.peers.queueChangeLocked(key, position, seen)
	return position
}

// voidLocked takes the flight of a key off the table, so that later callers
// start another.
func (fs *fills) voidLocked(key registry.Key) {
	if f := fs.flights[key]; f != nil {
		fs.voidFlightLocked(key, f)
	}
}

// voidWhereLocked does so for all keys for which covered returns true.
func (fs *fills) voidWhereLocked(covered func(key registry.Key) bool) {
	for key, f := range fs.flights {
		if covered(key) {
			fs.voidFlightLocked(key, f)
		}
	}
}

func (fs *fills) voidFlightLocked(key registry.Key, f *flight) {
	f.voided = true
	delete(fs.flights, key)
	fs.stats.voided.Add(1)
	if f.waiters == 0 {
		f.cancel()
	}
}
