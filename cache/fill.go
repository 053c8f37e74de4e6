package cache

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/workers"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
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
