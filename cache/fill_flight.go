package cache

import (
	"context"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	shared "github.com/edgecache/edgecache/internal/model/watch"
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
	done    chan struct{}     // closed after the result was stored, or its body has begun to arrive
	cancel  context.CancelFunc
	ticket  ratelimit.Ticket // its place in the queue for calls
	until   atomic.Int64     // the cache time until which somebody wants the result; written under the order lock
	since   atomic.Int64     // the cache time from which somebody wants the registry's state; 0: any will do; written under the order lock

	latest    bool        // its first caller wants the registry's latest state, see [registry.ReadThrough]
	alone     bool        // no other node can fetch the key for this one, see upstream.shareable
	offer     *offer      // it takes this copy, and asks nobody; nil: it asks
	spare     bool        // the spare copy of the parent will do
	insists   bool        // the open breaker does not hold up its call
	persists  bool        // it repeats a failed call even if other calls fail too
	forPeer   bool        // the flight must not ask another node
	delegated atomic.Bool // it asks another node after all, see askFailoverOwner

	hasTry   atomic.Bool // it has a try, which its next call spends; see [health.Try]
	tries    atomic.Bool // its last call was a try
	rejoined atomic.Bool // a client has joined since it last got a try, see fills.getsTry

	needed   atomic.Bool                 // a client without a copy waits for it, see [health.Monitor.Pass]
	overdue  atomic.Pointer[overdueCall] // nil: none of its calls has gone on after the timeout
	answered func()                      // called when that call has its answer; may be nil

	// The order lock protects the fields below until done is closed.
	disk    diskAnswer
	direct  bool // the flight asks the registry itself, and not the node that owns the key
	waiters int
	used    bool // a client has joined
	voided  bool // an invalidation came, and nobody may join any more
	out     outcome
	before  *entry // see reply; memory may evict it meanwhile

	anyFresh bool // each caller takes a fresh entry from disk in place of a fetch; the order lock protects it

	receiving *receiving // the order lock protects it; nil: no body is arriving

	mirrorFlight
	batchFlight
}

func (f *flight) ended() bool {
	select {
	case <-f.done:
		return true
	default:
		return false
	}
}

func (f *flight) addWaiterLocked(w wanted) {
	f.waiters++
	f.used = f.used || w.used
	f.anyFresh = f.anyFresh && w.takesAnyFresh()
	f.needed.CompareAndSwap(false, w.needed)
	f.rejoined.CompareAndSwap(false, w.used || w.try)
	f.until.Store(max(f.until.Load(), int64(w.until)))
	if since := f.since.Load(); w.notBefore != 0 && (since == 0 || int64(w.notBefore) > since) {
		f.since.Store(int64(w.notBefore))
	}
	f.up.limiter.Join(&f.ticket, w.client)
}

// fits reports whether the result of a flight under way will do for a further caller.
func (f *flight) fits(ctx context.Context, w wanted) bool {
	newEnough := f.started >= w.notBefore && (f.latest || !registry.IsReadThrough(ctx))
	return newEnough && (f.direct || w.notBefore == 0)
}

// An outcome is the result of a flight, or of storing a reply.
type outcome struct {
	entry     *entry // what is known now; nil: nothing that may be served
	err       *registry.UpstreamError
	noNewer   *registry.UpstreamError // as in reply
	result    string                  // as in registry.ReportItem
	retries   int
	stored    bool // the fetch changed the entry in memory
	copied    bool // a peer gave the answer
	spared    bool // as in reply
	current   bool // the answer was fresh when it was given, so those who waited get it however short its windows are
	firsthand bool // the lookup that began the flight gets this response, whatever was invalidated meanwhile
	fwdStatus int

	// These are not set for a mirror, see records_overtaken.go.
	overtaken *entry // the answer, if a hard invalidation came during the flight
	timely    bool   // no hard invalidation from before the flight covers entry
	outrun    bool   // no invalidation covers entry: it has a mode only because the held one stays
}

// wanted tells join which flight a caller needs.
type wanted struct {
	disk      diskAnswer    // what the caller knows of the disk
	notBefore time.Duration // the flight must not have started before this cache time
	direct    bool          // the flight must ask the registry itself
	private   bool          // the context has the credential of a personal name
	insists   bool          // see flight
	needed    bool          // see flight
	try       bool          // the caller has got a try, see [health.Try]
	offer     *offer        // see flight
	spare     bool          // see flight
	used      bool          // the name is in use from now on
	own       bool          // no flight that is under way will do, so another one runs beside it
	hidden    bool          // only with own: nobody may join the flight, because it will probably hang or bring them nothing
	seen      *entry        // the entry that the caller saw in memory: a fresh one that replaced it is enough; mustFetch: none is
	client    netip.Addr    // who asks; the zero Addr: the node itself
	until     time.Duration // the cache time until which the caller wants the result; 0: as long as calls may take
}

// takesAnyFresh reports whether a fresh entry from disk will do. It will not for a caller that has
// seen an answer, because the disk may have that very one.
func (w *wanted) takesAnyFresh() bool {
	sawNothing := w.seen != mustFetch && !w.seen.known()
	return sawNothing && w.notBefore == 0 && w.offer == nil
}

// explain returns a context that tells the source whether a recent download of all names will do.
// It does for a spare copy, or a client that reads all of them would cost a download for each.
func (w *wanted) explain(ctx context.Context, held *entry) context.Context {
	switch {
	case held != nil && held.flags.Load()&woken != 0:
	case w.client.IsValid() && w.client != anyPeer:
		return shared.WithUse(ctx, func() bool { return true })
	case held != nil && held.empties > 0:
		return shared.Recheck(ctx)
	}
	return ctx
}

// mustFetch, as wanted.seen, demands a fetch whatever entry memory holds.
var mustFetch = new(entry)

// A holding is what memory held of a key before it was fetched.
type holding struct {
	known       bool             // memory held an answer, and not only a failure
	have        *registry.Record // the record that the registry may confirm; nil: none
	invalidated registry.Mode
	age         time.Duration
	forClient   bool // a client waits for the flight
	servable    bool // lookups get it meanwhile, if they wait no longer
	fresh       bool
	left        time.Duration // of its TTL
	// mayLackChange says that it is invalidated, and that no fetch has failed since the newest
	// invalidation. A peer may have got the change before the registry failed.
	mayLackChange bool
}

// holdingLocked returns what is held of the flight's key.
func (fs *fills) holdingLocked(f *flight) (h holding) {
	h.forClient = f.used
	if e := fs.arrivingLocked(f.key); e != nil { // if the origin confirms it, this flight shares its download
		h.have = e.rec
	}
	held := fs.mem.peek(f.key)
	if held == nil {
		return h
	}
	v := fs.evaluateLocked(f.up, held, fs.now())
	h.known, h.invalidated, h.age, h.left = held.known(), fs.modeOfLocked(held), v.Age, v.TTL
	h.mayLackChange = h.invalidated != registry.ModeNone && f.up.invalidations.newest() >= held.failedAt
	h.servable = held.rec != nil && v.Servable()
	h.fresh = h.servable && v.State == freshness.Fresh
	h.known = h.known && !held.leftOver(fs.now()) // a peer may have a younger copy
	judgesItself := f.up.keeper != nil            // which validators still count after a change of its shape
	if h.have == nil && h.invalidated < registry.ModeHard && (judgesItself || !f.up.reshaped(held)) {
		h.have = held.confirmable()
	}
	return h
}

// await waits for a flight until the given cache time, and reports whether the
// flight ended.
func (fs *fills) await(ctx context.Context, f *flight, until time.Duration) bool {
	if f.ended() {
		return true
	}
	left := until - fs.now()
	if left <= 0 {
		return false
	}
	timer := time.NewTimer(left)
	defer timer.Stop()
	select {
	case <-f.done:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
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

// hide takes a flight off the table, so that later callers start another, and lets it go on. It
// reports whether the flight was there.
func (fs *fills) hide(f *flight) bool {
	fs.order.Lock()
	defer fs.order.Unlock()
	if fs.flights[f.key] != f || f.receiving != nil {
		return false
	}
	delete(fs.flights, f.key)
	return true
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

func (c *core) isVoided(f *flight) bool {
	c.order.Lock()
	defer c.order.Unlock()
	return f.voided
}

// A receiving is what a flight has whose callers were answered while a body still arrives.
type receiving struct {
	entry   *entry
	stalled func() bool
}

// flightLocked returns the flight that callers may join, or nil. It voids one whose body has
// stalled, because a new request may fare better.
func (fs *fills) flightLocked(key registry.Key) *flight {
	f := fs.flights[key]
	if f != nil && f.receiving != nil && f.receiving.stalled() {
		fs.voidFlightLocked(key, f)
		return nil
	}
	return f
}

// arrivingLocked returns the entry of a key whose body is still arriving, or nil. It leaves out a
// body that the flight may yet drop for the owner's, since a reader would keep it going.
func (fs *fills) arrivingLocked(key registry.Key) *entry {
	if f := fs.flightLocked(key); f != nil && f.receiving != nil && f.ended() {
		return f.receiving.entry
	}
	return nil
}
