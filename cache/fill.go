package cache

import (
	"cmp"
	"context"
	"errors"
	"strings"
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
	ctx = w.explain(ctx, held)
	flying, cancel := context.WithCancel(context.WithoutCancel(ctx)) // the flight outlives its first caller, and each of its steps has its own time limit
	unhook := context.AfterFunc(fs.ctx, cancel)
	f.cancel = cancel
	if fs.flights[key] == nil && !w.hidden {
		fs.flights[key] = f
	}
	fs.workers.Go(func() {
		defer func() { unhook(); cancel(); u.calls.Done() }()
		fs.runFlight(flying, f, h)
	})
}

// runFlight fills a key: disk, fetch, store.
func (fs *fills) runFlight(ctx context.Context, f *flight, h holding) {
	ctx, end := fs.opts.Trace.Start(ctx, "fill", registry.Key{Registry: f.key.Registry, Name: f.up.shown(f.key.Name)})

	h, ended := fs.readDisk(ctx, f, h)
	if !ended {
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
	got, disk := fs.disk.lookup(ctx, f.up, f.key.Name, false, fs.now()+diskPatience)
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
	if watchIsNewer && held.watch != nil { // or a flaw that it has seen mended would stay until the next change
		u.flaws.note(f.key.Name, describeFlaws(held.rec.Flaws))
	}
	fs.announce(u, f.key, held, out)
	return out
}
