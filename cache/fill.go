package cache

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/workers"
	"github.com/edgecache/edgecache/registry"
)

// fills run the flights and make the calls to registries, within the bounds of
// each registry's breaker.
type fills struct {
	*core
	disk      *disk // nil: no store
	peers     *peers
	entries   *entries
	refresher *refresher
	workers   *workers.Pool
	batch     workers.Batch
	// These end with the cache, see [fills.baseFor].
	forClient, rechecking context.Context
	// announce tells subscribers that a flight ended, and begins a watch if
	// needed.
	announce func(u *upstream, key registry.Key, held *entry, out outcome)
}

var errClosed = errors.New("the cache or this registry is closed")

// fetchNow joins a flight that did not begin before w.notBefore, or starts one,
// and waits for it until the given cache time. If the flight takes longer,
// ended is false. Then out.err is set if the call still waits for its turn at
// the registry's rate.
func (fs *fills) fetchNow(ctx context.Context, u *upstream, name string, w wanted, until time.Duration) (out outcome, collapsed, ended bool) {
	if w.until == 0 {
		w.until = until
	}
	if end, ok := ctx.Deadline(); ok {
		w.until = min(w.until, fs.now()+time.Until(end))
	}
	fs.batch.Yield()
	defer fs.batch.Yield()
	for again := false; ; again = true {
		f, collapsed, ok := fs.join(ctx, u, name, w)
		if collapsed && f.hangs(fs.now()) {
			fs.leave(f)
			return outcome{err: u.unanswered()}, true, true
		}
		ended := fs.await(ctx, f, until)
		fs.leave(f)
		switch {
		case !ended:
			if in := f.up.limiter.Delay(&f.ticket); in > 0 {
				out.err = f.up.calledLate(in)
			}
			return out, collapsed, false
		case f.spare && !w.spare && !fs.lasts(u, f.out.entry, fs.now()):
		case ok && (f.out.entry != nil || f.out.err != nil):
			return f.out, collapsed, true
		case ok && again && f.out.overtaken != nil:
			return outcome{entry: f.out.overtaken, result: "changed", current: true, timely: true}, collapsed, true
		}
		// The flight began too early, brought only a spare copy, or a hard
		// invalidation voided it. Start another one.
		w.seen = mustFetch
	}
}

// fetchSoon starts a flight and does not wait for it. It starts none if one is
// under way, or if memory holds a fresh entry that is not the one that the
// caller has seen.
func (fs *fills) fetchSoon(u *upstream, name string, seen *entry) {
	fs.startFetch(u, name, wanted{seen: seen})
}

// startFetch is fetchSoon for a caller that wants more.
func (fs *fills) startFetch(u *upstream, name string, w wanted) {
	f, _, _ := fs.join(fs.ctx, u, name, w)
	fs.leave(f)
}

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
	if f := fs.flightLocked(key); f != nil && !w.own {
		f.addWaiterLocked(w)
		f.noteCallerLocked(ctx)
		if w.try { // another name can make better use of it
			u.health.Observe(fs.now(), health.TryUnused{})
		}
		return f, true, f.fits(ctx, w)
	}
	held := fs.mem.peek(key)
	renewed := held != nil && held != w.seen && fs.freshLocked(u, held)
	if renewed && w.seen != mustFetch && w.notBefore == 0 {
		f = &flight{up: u, key: held.key, done: make(chan struct{}), waiters: 1, direct: true, cancel: func() {}, out: outcome{entry: held}}
		close(f.done) // another flight ended after the caller had looked, so the registry is not asked twice
		return f, true, true
	}
	key.Name = strings.Clone(name)
	f = &flight{up: u, key: key, asOf: fs.gens.Position(), started: fs.now(), done: make(chan struct{}), waiters: 1, disk: w.disk, offer: w.offer,
		spare: w.spare, used: w.used, before: cmp.Or(held, w.seen)}
	err := fs.admitLocked(ctx, f, w, held)
	if err != nil {
		f.out.err = &registry.UpstreamError{Registry: u.Name, Err: err, Harmless: true}
		close(f.done)
		f.cancel = func() {}
		return f, false, true
	}
	fs.startLocked(ctx, f, w, held)
	return f, false, true
}

// freshLocked reports whether an entry is fresh, and no further fetch is planned for it.
func (fs *fills) freshLocked(u *upstream, e *entry) bool {
	return e.staleReasons == &noReasons && fs.evaluateLocked(u, e, fs.now()).State == freshness.Fresh
}

// admitLocked returns why a flight must not begin, or nil.
func (fs *fills) admitLocked(ctx context.Context, f *flight, w wanted, held *entry) error {
	u := fs.ups.Load().byName[f.key.Registry] // the caller may have found its own before a reload
	switch {
	case fs.closed || u == nil || u.merges():
		return errClosed
	case w.offer != nil && !u.sameAs(w.offer.up):
		return errOverrun
	}
	f.up = u
	return u.mode.admitLocked(ctx, f, w, held)
}

// startLocked puts a flight on the table, and has it run.
func (fs *fills) startLocked(ctx context.Context, f *flight, w wanted, held *entry) {
	u, key, name := f.up, f.key, f.key.Name
	f.insists = w.insists || u.pauses(held) && fs.purgedSinceFailureLocked(u, name, held)
	f.latest, f.forPeer = registry.IsReadThrough(ctx), w.direct
	ownerHelps := !f.alone && (fs.peers.asksOwner(u, name) || fs.peers.isJoining(u))
	wantsNewest := f.latest || w.notBefore > 0 && u.reaches()
	triesItself := w.try && !fs.peers.pollsAtOwner(u) && (u.reaches() || !fs.peers.ownerReaches(u, name)) // or a try would cost the owner a call too
	f.direct = w.direct || wantsNewest || triesItself || !ownerHelps
	f.anyFresh = w.takesAnyFresh() && !f.latest
	u.calls.Add(1)
	h := fs.holdingLocked(f)
	f.ticket = ratelimit.TicketFor(w.client)
	f.needed.Store(w.needed)
	f.hasTry.Store(w.try)
	f.until.Store(int64(w.until))
	f.since.Store(int64(w.notBefore))
	if _, ok := batchOf(ctx); ok {
		f.singled = make(chan struct{})
	}
	f.detached = detached{fs.baseFor(w, held), ctx}
	flying, cancel := context.WithCancel(&f.detached) // each step of the flight has its own time limit
	f.cancel = cancel
	if fs.flights[key] == nil && !w.hidden {
		fs.flights[key] = f
	}
	fs.workers.Go(func() {
		defer func() { cancel(); u.calls.Done() }()
		fs.runFlight(flying, f, h)
	})
}

// baseFor returns a context that ends with the cache, and tells the source whether a recent download of all
// names will do. It does for a spare copy, or a client that reads all of them would cost a download for each.
func (fs *fills) baseFor(w wanted, held *entry) context.Context {
	switch {
	case held != nil && held.flags.Load()&woken != 0:
	case w.client.IsValid() && w.client != anyPeer:
		return fs.forClient
	case held != nil && held.empties > 0:
		return fs.rechecking
	}
	return fs.ctx
}

// A detached context lets a flight outlive its first caller, and still has the values of that caller.
type detached struct {
	context.Context
	caller context.Context
}

// Value asks the caller last, because package context finds by a value what ends a context.
func (d *detached) Value(key any) any {
	if v := d.Context.Value(key); v != nil {
		return v
	}
	return d.caller.Value(key)
}

// runFlight fills a key: disk, fetch, store.
func (fs *fills) runFlight(ctx context.Context, f *flight, h holding) {
	ctx, end := fs.opts.Trace.Start(ctx, "fill", registry.Key{Registry: f.key.Registry, Name: f.up.shown(f.key.Name)})

	h, ended := fs.readDisk(ctx, f, h)
	if !ended {
		h.unsearched = !h.known && f.disk == diskLate
		r, asOf := fs.fetchMetered(ctx, f, h)
		r.searched = f.disk == diskNothing
		f.out = f.up.mode.store(ctx, f, h, r, asOf)
	}

	if err := f.out.err; err != nil {
		end(err)
	} else {
		end(nil)
	}
	close(f.done)
}

// readDisk looks for a key of which memory knows nothing, and returns what is held then. The
// registry may only have to confirm the record from there. If the record is fresh and all callers
// take it, readDisk ends the flight with it.
func (fs *fills) readDisk(ctx context.Context, f *flight, h holding) (_ holding, ended bool) {
	if h.known || f.disk != diskUnasked {
		return h, false
	}
	got, disk := fs.disk.lookup(ctx, f.up, f.key.Name, false, fs.now()+diskTimeout)
	fs.order.Lock()
	defer fs.order.Unlock()
	if got == nil {
		f.disk = disk
	}
	f.before = cmp.Or(got, f.before)
	held := fs.mem.peek(f.key)
	mayEnd := f.anyFresh && fs.flights[f.key] == f // a voided flight has left the table
	if mayEnd && held.known() && fs.freshLocked(f.up, held) {
		delete(fs.flights, f.key)
		f.out = outcome{entry: held}
		return h, true
	}
	return fs.holdingLocked(f), false
}

// A storeFunc decides under the order lock what the reply of a flight means for held, the entry in
// memory. have is the record that the registry was asked to confirm.
type storeFunc func(u *upstream, f *flight, held *entry, r reply, have *registry.Record, asOf registry.Position) outcome

// storeReply stores the result of a flight and takes the flight off the table,
// both under one hold of the order lock. So the next caller either joins this
// flight or finds its result.
func (fs *fills) storeReply(f *flight, r reply, have *registry.Record, asOf registry.Position, storeLocked storeFunc) outcome {
	u := f.up
	r.seal(u, f.key)
	fs.order.Lock()
	if next := fs.ups.Load().byName[u.Name]; f.receiving != nil && next != nil && next.sameAs(u) {
		u = next // a download may outlast reloads
	}
	if fs.flights[f.key] == f {
		delete(fs.flights, f.key)
	}
	r.awaited = r.awaited && !f.voided // the next flight must not have to back off
	r.used, r.before = f.used, f.before
	held := fs.mem.peek(f.key)
	out := storeLocked(u, f, held, r, have, asOf)
	if fs.disk != nil && held.record() == nil && f.disk != diskNothing {
		fs.disk.outdateUnheldLocked(u, held, &r, have, out)
	}
	out.retries, out.copied, out.firsthand, out.noNewer = r.retries, r.copied, r.firsthand, r.noNewer
	out.spared = r.spared
	fs.refresher.scheduleLocked(u, out)
	if !f.forPeer { // which reads it from memory
		fs.entries.makeRoomLocked(u, held, out)
	}
	fs.order.Unlock()
	watchIsNewer := held.record() != nil && held.by == &byWatch && held.confirmed > r.asked
	if watchIsNewer && held.watch != nil { // or a data error that it has seen mended would stay until the next change
		u.dataErrors.note(f.key.Name, describeDataErrors(held.rec.DataErrors))
	}
	fs.announce(u, f.key, held, out)
	return out
}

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
	detached  detached   // the parent of its context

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

	// These are not set for a mirror, see recordMode.purgedInFlightLocked.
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

// mustFetch, as wanted.seen, demands a fetch whatever entry memory holds.
var mustFetch = new(entry)

// A holding is what memory held of a key before it was fetched.
type holding struct {
	known       bool             // memory held an answer, and not only a failure
	have        *registry.Record // the record that the registry may confirm; nil: none
	unsearched  bool             // the disk may have one, and has not said so in time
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
	judgesItself := f.up.Origin != nil            // which validators still count after a change of its shape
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
	timer := fs.timers.start(left)
	defer fs.timers.stop(timer)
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

func (fs *fills) isVoided(f *flight) bool {
	fs.order.Lock()
	defer fs.order.Unlock()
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

// An overdueCall goes on although it has been counted as failed.
type overdueCall struct {
	asked time.Duration
	done  chan struct{} // closed after reply is set
	reply reply
}

// leaveOverdue counts a call as failed, and leaves it in f.overdue. From then on it outlives the
// flight, because its answer shows that the registry is only slow.
func (fs *fills) leaveOverdue(f *flight, c *overdueCall, cancel context.CancelFunc) reply {
	u := f.up
	r := reply{asked: c.asked, received: fs.now(), err: u.unanswered(), try: f.tries.Load()}
	f.overdue.Store(c)
	fs.noteReply(f, &r)
	u.calls.Go(func() { // the caller is one of u.calls, so nobody has finished waiting for them
		defer cancel()
		defer context.AfterFunc(u.ctx, cancel)()
		<-c.done
		u.observe(fs.now(), health.Late(f.callOf(&c.reply)))
		if c.reply.err == nil && f.answered != nil {
			f.answered()
		}
	})
	return r
}

// awaitOverdue returns the answer of the overdue call of a flight that has failed with r, unless
// askAgain brings one first.
func (fs *fills) awaitOverdue(ctx context.Context, f *flight, h holding, r reply, asOf registry.Position, askAgain func() (reply, registry.Position)) (reply, registry.Position) {
	u, c := f.up, f.overdue.Load()
	since, next, mayRepeat := fs.now(), fs.now()+settleEvery, u.Retries > 0
	if f.tries.Load() { // it has begun in an outage, so any answer since then is news
		since, next, mayRepeat = c.asked, fs.now(), true
	}
	for !fs.awaitDone(ctx, c.done, next) {
		if ctx.Err() != nil || fs.ctx.Err() != nil {
			return r, asOf
		}
		now := fs.now()
		next = now + settleEvery
		// If others get answers again, this call may have been lost with its connection.
		onlyOwnerDoes := !f.direct && !u.reaches() && fs.peers.ownerReaches(u, f.key.Name)
		othersDo := onlyOwnerDoes || u.health.Status(now).AnsweredAt > since
		switch {
		case mayRepeat && othersDo && now-c.asked >= u.health.OverdueAfter():
			mayRepeat = false
		case fs.getsTry(f, now):
			f.hasTry.Store(true)
		default:
			continue
		}
		r, asOf = askAgain()
		if r.err == nil {
			return r, asOf
		}
	}
	c.reply.firsthand = u.mode.noteResult(f, c.reply)
	return fs.renewIfOld(ctx, f, h.have, c.reply)
}

// getsTry reports whether a flight gets a try with which to repeat its overdue call, on behalf of
// the clients that have joined it. A registry that may only be slow gets none.
func (fs *fills) getsTry(f *flight, now time.Duration) bool {
	u := f.up
	failedBefore := fs.mem.peek(f.key).backoff().Failures > 0 || u.health.Status(now).State == health.Down
	hangs := failedBefore || now-f.overdue.Load().asked > health.ClientTimeout
	if !hangs || !f.rejoined.Load() || !u.health.TakeTry(now, health.Backoff{}).Tries() {
		return false
	}
	f.rejoined.Store(false)
	return true
}

// retryAddsLoad reports whether other calls have failed too, and the flight has an overdue call or
// a copy to fall back on. Only a single failure may be that of one connection.
func (f *flight) retryAddsLoad(have *registry.Record, now time.Duration) bool {
	failures := f.up.health.Status(now).Failures
	if f.overdue.Load() != nil {
		return failures > 1
	}
	hasFallback := have != nil && !f.needed.Load()
	return hasFallback && !f.persists && failures > f.up.Retries+1
}

// hangs reports whether the flight has waited so long that further callers are not kept waiting.
func (f *flight) hangs(now time.Duration) bool {
	c := f.overdue.Load()
	return c != nil && !f.ended() && now-c.asked > max(f.up.fillBudget(), health.ClientTimeout)
}

// callOf returns the event of a call that the flight has made.
func (f *flight) callOf(r *reply) health.Call {
	c := callOf(f.key.Name, r)
	c.Timed, c.Needed = !r.spared && !c.FromCopy, f.needed.Load()
	if r.err != nil {
		c.Overdue, c.OnlyClient = r.err.Err == errOverdue, f.up.needsClient(c.Name)
	}
	return c
}

// batch is batchOf for a flight. One that needs the registry's latest state is in no batch.
func (f *flight) batch(ctx context.Context) (began time.Duration, ok bool) {
	began, ok = batchOf(ctx)
	return began, ok && !registry.IsReadThrough(ctx) && f.since.Load() == 0
}

// noteCallerLocked ends the wait for a download if a caller joins who wants only this name.
func (f *flight) noteCallerLocked(ctx context.Context) {
	if _, ok := batchOf(ctx); !ok && f.singled != nil && !f.isSingled {
		f.isSingled = true
		close(f.singled)
	}
}
