package cache

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/breaker"
	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/workers"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	shared "github.com/edgecache/edgecache/internal/model/watch"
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
	asking    map[registry.Key]*flight // see awaitTurn; the order lock protects it
	// announce tells subscribers that a flight ended, and begins a watch if
	// needed.
	announce func(u *upstream, key registry.Key, held *entry, out outcome)
	// invalidate is Cache.invalidate.
	invalidate func(ctx context.Context, inv *registry.Invalidation) (registry.Position, error)
}

var errClosed = errors.New("the cache or this registry is closed")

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

	latest    bool           // its first caller wants the registry's latest state, see [registry.ReadThrough]
	alone     bool           // no other node can fetch the key for this one, see upstream.shareable
	spare     bool           // the spare copy of the parent will do
	insists   bool           // the open breaker does not hold up its call
	forPeer   bool           // the flight must not ask another node
	delegated atomic.Bool    // it asks another node after all, see askFailoverOwner
	client    *mirror.Ticket // of the request that has begun it; nil: none has
	offer     *offer         // it takes this copy, and asks nobody; nil: it asks
	offered   atomic.Bool    // a peer has seen a response to the key that all may have

	needed   atomic.Bool                 // a client without a copy waits for it, see [breaker.Breaker.Admits]
	overdue  atomic.Pointer[overdueCall] // nil: none of its calls has gone on after the timeout
	answered func()                      // called when that call has its answer; may be nil

	// The order lock protects the fields below until done is closed.
	disk    diskAnswer
	direct  bool // the flight asks the registry itself, and not the node that owns the key
	waiters int
	used    bool // a client has joined
	voided  bool // an invalidation came, and nobody may join any more
	out     outcome

	receiving *receiving // the order lock protects it; nil: no body is arriving, see fill_bodies.go
}

func (f *flight) ended() bool {
	select {
	case <-f.done:
		return true
	default:
		return false
	}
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

	// These are not set for a mirror, see fill_overtaken.go.
	overtaken *entry // the answer, if a hard invalidation came during the flight
	timely    bool   // no hard invalidation from before the flight covers entry
}

// wanted tells join which flight a caller needs.
type wanted struct {
	disk      diskAnswer    // what the caller knows of the disk
	notBefore time.Duration // the flight must not have started before this cache time
	direct    bool          // the flight must ask the registry itself
	private   bool          // the context has the credential of a personal name
	insists   bool          // see flight
	needed    bool          // see flight
	offer     *offer        // see flight
	spare     bool          // see flight
	used      bool          // the name is in use from now on
	own       bool          // no flight that is under way will do, so another one runs beside it
	seen      *entry        // the entry that the caller saw in memory: a fresh one that replaced it is enough; mustFetch: none is
	client    netip.Addr    // who asks; the zero Addr: the node itself
	until     time.Duration // the cache time until which the caller wants the result; 0: as long as calls may take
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
	f, _, _ := fs.join(fs.ctx, u, name, wanted{seen: seen})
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
		f.waiters++
		f.used = f.used || w.used
		f.needed.CompareAndSwap(false, w.needed)
		f.until.Store(max(f.until.Load(), int64(w.until)))
		if since := f.since.Load(); w.notBefore != 0 && (since == 0 || int64(w.notBefore) > since) {
			f.since.Store(int64(w.notBefore))
		}
		f.up.limiter.Join(&f.ticket, w.client)
		newEnough := f.started >= w.notBefore && (f.latest || !registry.IsReadThrough(ctx))
		return f, true, newEnough && (f.direct || w.notBefore == 0)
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
		spare: w.spare, used: w.used}
	current := fs.ups.Load().byName[u.Name]
	if err := fs.refusesLocked(ctx, current, name, w); err != nil {
		f.out.err = &registry.UpstreamError{Registry: u.Name, Err: err, Harmless: true}
		close(f.done)
		f.cancel = func() {}
		return f, false, true
	}
	u, f.up = current, current // the caller may have found u before a reload
	f.forPeer, f.alone = w.direct, !u.shareable(name, held)
	f.insists = w.insists || u.pauses(held) && fs.purgedSinceFailureLocked(u, name, held)
	f.latest, f.client = registry.IsReadThrough(ctx), mirror.TicketIn(ctx, name)
	ownerHelps := !f.alone && fs.peers.asksOwner(u, name)
	wantsNewest := f.latest || w.notBefore > 0 && u.reaches()
	f.direct = w.direct || wantsNewest || !ownerHelps
	u.calls.Add(1)
	h := fs.holdingLocked(f)
	f.ticket = ratelimit.TicketFor(w.client)
	f.needed.Store(w.needed)
	f.until.Store(int64(w.until))
	f.since.Store(int64(w.notBefore))
	ctx = w.explain(ctx, held)
	flying, cancel := context.WithCancel(context.WithoutCancel(ctx)) // the flight outlives its first caller, and each of its steps has its own time limit
	unhook := context.AfterFunc(fs.ctx, cancel)
	f.cancel = cancel
	if fs.flights[key] == nil {
		fs.flights[key] = f
	}
	fs.workers.Go(func() {
		defer func() { unhook(); cancel(); u.calls.Done() }()
		fs.runFlight(flying, f, h)
	})
	return f, false, true
}

var errPersonal = errors.New("only a client with the credential can fetch this, and only from the origin")

var errNoHeaders = errors.New("only a client with the same headers can fetch this")

// refusesLocked returns why no flight may begin, or nil. u is nil if the registry is gone.
func (fs *fills) refusesLocked(ctx context.Context, u *upstream, name string, w wanted) error {
	switch {
	case fs.closed || u == nil || u.merges():
		return errClosed
	case u.personal(name) && (!w.private || u.heir != nil):
		return errPersonal
	case w.offer != nil && !u.sameAs(w.offer.up):
		return errOverrun
	case w.offer != nil:
		return nil
	case u.needsClient(name) && !w.private && !mirror.HasTicket(ctx, name):
		return errNoHeaders
	}
	return nil
}

// freshLocked reports whether an entry is fresh, and no further fetch is planned for it.
func (fs *fills) freshLocked(u *upstream, e *entry) bool {
	return e.staleReasons == &noReasons && fs.evaluateLocked(u, e, fs.now()).State == freshness.Fresh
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

// runFlight fetches a key, stores the result and ends the flight. If memory
// knows nothing of the key, it asks the disk first, since the registry may only
// have to confirm the record from there.
func (fs *fills) runFlight(ctx context.Context, f *flight, h holding) {
	ctx, end := fs.opts.Trace.Start(ctx, "fill", registry.Key{Registry: f.key.Registry, Name: f.up.shown(f.key.Name)})
	if !h.known && f.disk == diskUnasked {
		got, disk := fs.disk.lookup(ctx, f.up, f.key.Name, false, fs.now()+diskPatience)
		fs.order.Lock()
		if h = fs.holdingLocked(f); got == nil {
			f.disk = disk
		}
		fs.order.Unlock()
	}
	ask := fs.askPatiently
	switch {
	case f.offer != nil:
		ask = f.offer.answer
	case fs.parent != nil && f.up.heir != nil:
		ask = fs.askParent
	}
	r, asOf := ask(ctx, f, h)
	var download *bodies.Download
	if f.up.can.Exact {
		r, asOf, download = fs.withBody(ctx, f, h, r, asOf)
	}
	r.searched = f.disk == diskNothing
	if asOf = fs.heedWithdrawal(ctx, f, h, &r, asOf); download != nil {
		f.out = fs.followBody(ctx, f, h, r, asOf, download)
	} else {
		f.out = fs.storeReply(f, r, h.have, asOf)
		fs.peers.giveOwner(f, h, f.out)
	}
	if err := f.out.err; err != nil {
		end(err)
	} else {
		end(nil)
	}
	close(f.done)
}

// A holding is what memory held of a key before it was fetched.
type holding struct {
	known       bool             // memory held an answer, and not only a failure
	have        *registry.Record // the record that the registry may confirm; nil: none
	invalidated registry.Mode
	age         time.Duration
	servable    bool // lookups get it meanwhile, if they wait no longer
	fresh       bool
	left        time.Duration // of its TTL
}

// holdingLocked returns what is held of the flight's key.
func (fs *fills) holdingLocked(f *flight) (h holding) {
	if e := fs.arrivingLocked(f.key); e != nil { // if the origin confirms it, this flight shares its download
		h.have = e.rec
	}
	held := fs.mem.peek(f.key)
	if held == nil {
		return h
	}
	v := fs.evaluateLocked(f.up, held, fs.now())
	h.known, h.invalidated, h.age, h.left = held.known(), fs.modeOfLocked(held), v.Age, v.TTL
	h.servable = held.rec != nil && v.Servable()
	h.fresh = h.servable && v.State == freshness.Fresh
	h.known = h.known && !held.leftOver(fs.now()) // a peer may have a younger copy
	if h.have == nil && h.invalidated < registry.ModeHard && !f.up.reshaped(held) {
		h.have = held.confirmable()
	}
	return h
}

// askRegistry returns the reply of the registry or of a peer, and its position.
func (fs *fills) askRegistry(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	if h.invalidated > registry.ModeNone {
		ctx = fs.readThrough(ctx, f.up, max(time.Duration(f.since.Load()), fs.changedBy(f)))
	}
	r, asOf, copied := fs.askOwnerOrSource(ctx, f, h)
	if r.err != nil {
		if other, known, ok := fs.askFailoverOwner(ctx, f, h, r.err); ok {
			r, asOf, copied = other, known, true
		}
	}
	if copied {
		f.up.flaws.forget(f.key.Name) // the owner reports the flaws of this name
	}
	askedPeers := !f.direct
	borrows := !h.known && !f.up.can.Exact // the lookup of a response does that, see lookup_fallback.go
	if r.err != nil && borrows && !isLate(r.err) {
		askedPeers = fs.opts.Cluster != nil
		if copy, known, ok := fs.peers.askAny(ctx, f); ok && !fs.mem.peek(f.key).goneSince(&copy) {
			r, asOf = copy, known
		}
	}
	notCalled := r.err != nil && r.err.Harmless && !isLate(r.err)
	if askedPeers && notCalled && ctx.Err() == nil {
		inVain := *r.err // so that the back-off applies, and not each lookup asks the peers again
		inVain.Harmless = false
		r.err, r.received = &inVain, fs.now()
	}
	return r, asOf
}

// askOwnerOrSource asks the owner of the flight's key, and the registry if the
// owner gives no copy. copied says that the reply is the owner's.
//
// An owner may hang, so the registry is also asked when half of the callers'
// time is over. The owner's answer still counts if it comes first, because it
// may be the registry that is slow.
func (fs *fills) askOwnerOrSource(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position, copied bool) {
	if f.direct {
		r, asOf = fs.askSource(ctx, f, h.have)
		return r, asOf, false
	}
	purged := h.invalidated == registry.ModeHard // a write may show that the registry is back
	if why := f.up.lost.Load(); why != nil && !purged && fs.peers.ownerReaches(f.up, f.key.Name) {
		return fs.askOwnerOnly(ctx, f, h, *why)
	}
	ofOwner, leaveOwner := context.WithCancel(ctx)
	defer leaveOwner()
	ofSource, leaveSource := context.WithCancel(ctx)
	defer leaveSource()
	var own reply
	var ownAsOf registry.Position
	done := make(chan struct{})
	hedge := time.AfterFunc((time.Duration(f.until.Load())-fs.now())/2, func() {
		defer close(done)
		if own, ownAsOf = fs.askSource(ofSource, f, h.have); own.err == nil {
			leaveOwner()
		}
	})
	r, asOf, copied = fs.peers.askOwner(ofOwner, f, h)
	switch hedged := !hedge.Stop(); {
	case hedged:
		if copied {
			leaveSource()
		}
		<-done
	case !copied:
		own, ownAsOf = fs.askSource(ctx, f, h.have) // if ctx has just ended ofOwner, it may not have ended ofSource yet
	}
	if copied {
		return r, asOf, true
	}
	return own, ownAsOf, false
}

// askOwnerOnly fetches from a registry that this node has lost. A call of its own
// would hang, and hold up the lookups that share the flight.
func (fs *fills) askOwnerOnly(ctx context.Context, f *flight, h holding, why string) (r reply, asOf registry.Position, copied bool) {
	if r, asOf, copied = fs.peers.askOwner(ctx, f, h); copied {
		return r, asOf, true
	}
	err := fmt.Errorf("not asked, and the node that owns the name has no answer: %s", why)
	return reply{asked: fs.now(), err: &registry.UpstreamError{Registry: f.up.Name, Err: err, Harmless: true}}, f.asOf, false
}

// askFailoverOwner asks another node after this one could not reach the registry. It
// takes some seconds until the registry counts as lost and that node owns the
// name, and clients are not to notice these. If another node owns the name already,
// it may only have been slow, and is asked again. Where each name has its own server,
// the other node may reach the one that this node does not.
func (fs *fills) askFailoverOwner(ctx context.Context, f *flight, h holding, failed *registry.UpstreamError) (r reply, asOf registry.Position, ok bool) {
	u := f.up
	onlyHere := f.alone || u.can.Local || u.Private
	refused := breaker.IsNameError(failed) && !noAnswer(failed)
	reached := refused || u.can.Exact && failed.NameOnly
	if f.forPeer || onlyHere || reached {
		return r, 0, false
	}
	if isLate(failed) || ctx.Err() != nil {
		return r, 0, false
	}
	if _, ok := fs.peers.table().Registry(u.Name).Deputy(fs.peers.ownedKey(u, f.key.Name).Name); !ok || !fs.opts.Cluster.Synced() {
		return r, 0, false
	}
	f.delegated.Store(true)
	ofOwner, cancel := context.WithTimeout(ctx, u.Timeout)
	defer cancel()
	if r, asOf, ok = fs.peers.askOwner(ofOwner, f, h); ok || h.invalidated < registry.ModeHard || u.can.Exact {
		return r, asOf, ok
	}
	// What is held must not be served, so a stale copy is better than an error.
	r, asOf, ok = fs.peers.askAny(ctx, f)
	return r, asOf, ok && !fs.peers.purged(f.key, &r, asOf)
}

// askSource asks the registry, and returns the position of its answer. If the
// answer is from a copy that is older than an invalidation, than a caller
// accepts, or than its TTL, the source is asked once more, for a newer one.
func (fs *fills) askSource(ctx context.Context, f *flight, have *registry.Record) (reply, registry.Position) {
	return fs.renewIfOld(ctx, f, have, fs.askWithRetries(ctx, f, have))
}

// renewIfOld is the part of askSource that follows the first reply.
func (fs *fills) renewIfOld(ctx context.Context, f *flight, have *registry.Record, r reply) (reply, registry.Position) {
	if r.err != nil {
		return r, f.asOf
	}
	if !r.aged() {
		return r, fs.place(f.up, &r, f.asOf)
	}
	v := fs.assess(f, &r, have)
	relayHasTried := r.evidence.Relayed && (r.evidence.Stale || registry.IsReadThrough(ctx))
	if v.again && !relayHasTried {
		latest := fs.askWithRetries(fs.readThrough(ctx, f.up, v.since), f, have)
		switch {
		case latest.err == nil && !latest.aged():
			return latest, fs.place(f.up, &latest, f.asOf)
		case latest.err == nil:
			r, v = latest, fs.assess(f, &latest, have)
		case v.useless != nil:
			return latest, f.asOf
		default:
			r.noNewer = latest.err
		}
	}
	if v.useless != nil {
		return reply{asked: r.asked, received: r.received, retries: r.retries,
			err: &registry.UpstreamError{Registry: f.up.Name, Err: v.useless}}, f.asOf
	}
	return r, v.asOf
}

// An assessment says what an answer is good for that was old when it came.
type assessment struct {
	asOf    registry.Position
	again   bool          // a newer answer is wanted
	since   time.Duration // that is one from after this cache time, and after the newest invalidation
	useless error         // why the answer may not be served at all
}

func (fs *fills) assess(f *flight, r *reply, have *registry.Record) (v assessment) {
	u, rec := f.up, r.record(have)
	var mode registry.Mode
	fs.order.Lock()
	v.asOf, mode = fs.asOfLocked(u, f.key, tagsOf(rec), r, f.asOf)
	held := fs.mem.peek(f.key)
	confirmedSince := repeats(rec, held) && fs.modeOfLocked(held) == registry.ModeNone
	if mode > registry.ModeNone && r.evidence.Relayed && confirmedSince {
		v.asOf, mode = f.asOf, registry.ModeNone // the registry has said the same since the invalidation
	}
	fs.order.Unlock()
	age := r.received - r.confirmedAt()
	v.since = time.Duration(f.since.Load())
	v.again = v.since != 0 && v.since > r.confirmedAt()
	if mode > registry.ModeNone {
		v.again, v.since = true, max(v.since, fs.changedBy(f))
	}
	w := u.watchOf(f.key.Name)
	live := w != nil && w.confirmsReply(r) && w.live(r.received)
	windows := u.freshness.Windows(u.basisOfReply(f.key.Name, r, rec))
	facts := freshness.Facts{Windows: windows, Age: age, Watched: live, Failing: true}
	if live {
		facts.Age = min(age, r.received-w.lastHeard())
	}
	tooOld := !u.freshness.AllowsRelayed(facts.Age)
	if rec != nil {
		tooOld = !u.freshness.Evaluate(&facts).Servable()
	}
	unproven := rec == nil && !u.proves(r, age, windows.Fresh)
	outlived := !live && age > windows.Fresh && !u.can.Replica // a replica keeps itself as young as it can
	if outlived || tooOld || unproven {
		v.again, v.since = true, max(v.since, r.received-windows.Fresh/2)
	}
	switch {
	case mode == registry.ModeHard:
		v.useless = errors.New("its answer is from before a hard invalidation")
	case unproven:
		v.useless = errUnproven
	case tooOld:
		v.useless = fmt.Errorf("its answer is %s old, which is more than stale_if_error allows", age.Round(time.Second))
	case r.undoes(held, rec):
		v.again, v.useless = true, errors.New("a cache in between answers with an older state than the one that is held")
	}
	return v
}

// errUnproven takes the place of an absence that rests on something stale. A
// parent node leaves out of its lists what it cannot get, and a copy lacks what
// was added during an outage.
var errUnproven = errors.New("the name is missing from an old copy, or from a stale or partial answer of a cache in between, so it may exist")

// proves reports whether an absence of this age and TTL counts. The copy of a
// replica proves one for as long as a list of names would, also after a restart.
func (u *upstream) proves(r *reply, age, ttl time.Duration) bool {
	if !u.can.Replica || r.evidence.Stale && r.evidence.Relayed {
		return !r.evidence.Stale
	}
	return age <= max(2*u.can.Interval, listInterval, ttl)
}

// readThrough returns a context for a call that needs what the registry has
// since its newest invalidation, and since the given cache time.
func (c *core) readThrough(ctx context.Context, u *upstream, since time.Duration) context.Context {
	c.order.Lock()
	since = max(since, u.invalidations.newest())
	c.order.Unlock()
	return registry.ReadThroughSince(ctx, time.Now().Add(since-c.now()))
}

// askWithRetries asks the registry, and repeats the call after a transient
// failure.
func (fs *fills) askWithRetries(ctx context.Context, f *flight, have *registry.Record) reply {
	u := f.up
	for try := 0; ; try++ {
		r := fs.askOnce(ctx, f, have)
		r.retries = try
		final := r.err == nil || !transient(r.err) || f.retryAddsLoad(have)
		if final || try == u.Retries || ctx.Err() != nil {
			return r
		}
		if retry.Sleep(ctx, jittered(retryPause<<try)) != nil {
			return r
		}
	}
}

const retryPause = 50 * time.Millisecond

// transient reports whether a call that failed may succeed when it is repeated
// at once.
func transient(err *registry.UpstreamError) bool {
	if err.Harmless || err.RetryAfter > 0 {
		return false
	}
	return err.Status < 400 || err.Status == 408 || err.Status >= 500
}

// askOnce makes one call to the registry, if the breaker allows it.
func (fs *fills) askOnce(ctx context.Context, f *flight, have *registry.Record) reply {
	u, name := f.up, f.key.Name
	r := reply{asked: fs.now(), latest: registry.IsReadThrough(ctx)}
	if u.excludes(name) {
		r.absent, r.excluded, r.received = true, true, r.asked
		fs.stats.countFill(&r)
		return r
	}
	if r.err = fs.awaitCallOf(ctx, f); r.err != nil {
		return r
	}
	if f.overdue.Load() == nil && u.overdueAfter() < u.Patience {
		return fs.callPatiently(ctx, f, have)
	}
	r = fs.call(ctx, f, have, u.overdueAfter())
	fs.noteReply(f, &r)
	return r
}

// awaitCallOf is awaitCall for a flight, which may pass the open breaker.
func (fs *fills) awaitCallOf(ctx context.Context, f *flight) *registry.UpstreamError {
	u, passes := f.up, f.insists
	if !passes && f.needed.Load() && f.overdue.Load() == nil {
		fs.awaitVerdict(ctx, f)
		passes = u.breaker.RetryIn(fs.now()) > time.Millisecond && u.breaker.Admit(fs.now(), f.key.Name)
	}
	return fs.awaitCall(ctx, u, &f.ticket, passes, func() time.Duration { return time.Duration(f.until.Load()) - fs.now() })
}

// call looks the flight's name up in the source.
func (fs *fills) call(ctx context.Context, f *flight, have *registry.Record, limit time.Duration) reply {
	u, name := f.up, f.key.Name
	r := reply{latest: registry.IsReadThrough(ctx)}
	call, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	call, spared := registry.Sparing(u.pacing(call, &f.ticket))
	call, meter := registry.MeterAge(call)
	if r.asked = fs.now(); u.can.Exact {
		call = bodies.With(call, fs.bodies)
		u.silence.triedAt.Store(int64(r.asked))
	}
	rec, err := callSource(fs.core, u, func() (*registry.Record, error) {
		return u.Source.Lookup(call, u.upstreamName(name), have)
	})
	if err == nil && rec != nil {
		err = u.check(rec)
	}
	switch {
	case err == nil && rec != nil:
		r.rec = rec
	case errors.Is(err, registry.ErrNotModified) && have != nil:
		r.unchanged = true
		if said, ok := errors.AsType[*registry.NotModified](err); ok {
			r.wishes = &said.Wishes
		}
	case errors.Is(err, registry.ErrNotFound):
		r.absent, r.deliberate = true, errors.Is(err, registry.ErrDeleted)
	default:
		r.err = u.failure(call, err)
	}
	r.received = fs.now()
	r.setAge(meter.Read(), r.received)
	r.spared = spared()
	if r.spared {
		u.limiter.Refund()
	}
	if r.err == nil && !r.spared && !r.fromOwnCopy() {
		u.latency.note(r.asked, r.received)
	}
	return r
}

// noteReply tells the breaker and operators how a call has ended.
func (fs *fills) noteReply(f *flight, r *reply) {
	u, name := f.up, f.key.Name
	if f.needed.Load() && r.err != nil && !r.err.Harmless {
		u.breaker.NeededFailed(name)
	}
	if r.spared && r.absent && r.evidence.Asked.IsZero() {
		u.breaker.DoneUnasked()
	} else {
		u.noteCall(name, r)
	}
	if u.can.Exact { // a URL may hold a secret, and one that fails is no flaw of the origin's data
		u.noteRequest(r)
		u.noteSilence(name, r.err, r.received)
		r.firsthand = r.err == nil
	} else {
		u.flaws.noteReply(name, r, r.err != nil && !fs.peers.owns(u, name))
	}
	fs.stats.countFill(r)
}

// awaitCall waits for the next turn at the registry's rate, and then asks the
// breaker. If the breaker is open, it does not wait at all, unless the caller
// insists. It returns nil if the call may be made, and then the caller must report
// the result to breaker.Done. An error that it returns is no failure of the registry.
func (fs *fills) awaitCall(ctx context.Context, u *upstream, t *ratelimit.Ticket, insists bool, timeout func() time.Duration) *registry.UpstreamError {
	if in := u.breaker.RetryIn(fs.now()); in > time.Millisecond && !insists {
		return u.notAsked(in)
	}
	in, ok := u.limiter.Wait(ctx, t, timeout)
	if err := ctx.Err(); err != nil { // nobody waits any more
		return &registry.UpstreamError{Registry: u.Name, Err: err, Harmless: true}
	}
	if !ok {
		fs.stats.late.Add(1)
		return u.calledLate(in)
	}
	if ok, in := u.breaker.Allow(fs.now()); !ok && !insists {
		return u.notAsked(in)
	}
	return nil
}

// callSource calls an adapter. If the adapter panics, only this call fails.
func callSource[T any](c *core, u *upstream, call func() (T, error)) (out T, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the adapter panicked: %v", p)
			c.opts.Logger.Error("adapter panicked", "registry", u.Name, "panic", p, "stack", string(debug.Stack()))
		}
	}()
	return call()
}

// storeReply stores the result of a flight and takes the flight off the table,
// both under one hold of the order lock. So the next caller either joins this
// flight or finds its result.
func (fs *fills) storeReply(f *flight, r reply, have *registry.Record, asOf registry.Position) outcome {
	u := f.up
	r.seal(u, f.key)
	fs.order.Lock()
	if next := fs.ups.Load().byName[u.Name]; f.receiving != nil && next != nil && next.sameAs(u) {
		u = next // a download may outlast reloads
	}
	if r.copied && fs.formerShapeLocked(u) {
		asOf = min(asOf, f.asOf) // the copy is of the former shape, however late it has come
	}
	if fs.flights[f.key] == f {
		delete(fs.flights, f.key)
	}
	r.awaited = r.awaited && !f.voided // the next flight must not have to back off
	if u.can.Exact && r.err != nil && fs.gens.ModeSince(f.key, nil, f.asOf) > registry.ModeNone {
		before := *r.err
		before.Harmless, r.err = true, &before // a write since then may show that the origin is back
	}
	r.used = f.used
	held := fs.mem.peek(f.key)
	out := fs.storeFlightLocked(u, f, held, r, have, asOf)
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
	if watchIsNewer && held.watch != nil { // or a flaw that it has seen mended would stay until the next change
		u.flaws.note(f.key.Name, describeFlaws(held.rec.Flaws))
	}
	fs.announce(u, f.key, held, out)
	return out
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
