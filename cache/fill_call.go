package cache

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// A member fetches from the owner of a key, or else calls the source, behind the rate limiter and the breaker.

// sinceInvalidation returns the context for a fetch, which must bring a state from after the
// invalidation that covers what is held.
func (fs *fills) sinceInvalidation(ctx context.Context, f *flight, h holding) context.Context {
	if h.invalidated == registry.ModeNone || f.up.polled {
		return ctx
	}
	return fs.readThrough(ctx, f.up, max(time.Duration(f.since.Load()), fs.changedBy(f)))
}

// changedBy returns a cache time by which a flight's key had changed, if that came after the
// newest invalidation, and otherwise 0. The timeline lacks the changes that this node has seen
// itself, but each has voided the flights before it. A polled source has them already.
func (fs *fills) changedBy(f *flight) time.Duration {
	if f.up.polled {
		return 0
	}
	fs.order.Lock()
	defer fs.order.Unlock()
	var newest registry.Position
	if s := f.up.invalidations.stretches; len(s) > 0 {
		newest = s[len(s)-1].first
	}
	if fs.gens.ModeSince(f.key, nil, newest) == registry.ModeNone {
		return 0
	}
	return f.started
}

// askOwnerOrSource asks the owner of the flight's key, and the registry if the
// owner gives no copy. The download of a batch comes before both. copied says
// that the reply is the owner's.
//
// An owner may hang, so the registry is also asked when half of the callers'
// time is over. The owner's answer still counts if it comes first, because it
// may be the registry that is slow.
func (fs *fills) askOwnerOrSource(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position, copied bool) {
	if downloaded, ok := fs.askDownload(ctx, f, h.have); ok {
		r, asOf = fs.renewIfOld(ctx, f, h.have, downloaded)
		return r, asOf, false
	}
	if f.direct {
		r, asOf = f.up.mode.askBeyondOwner(ctx, f, h)
		return r, asOf, false
	}
	purged := h.invalidated == registry.ModeHard // a write may show that the registry is back
	if !purged && !f.mayWorkOnce(h) && f.up.health.Status(fs.now()).Lost && fs.peers.needsOwner(f) {
		return fs.askOwnerOnly(ctx, f, h, f.up.unreached())
	}
	if f.up.polled {
		return fs.askPollingOwner(ctx, f, h)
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
		own, ownAsOf = f.up.mode.askBeyondOwner(ofSource, f, h)
		if own.err == nil {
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
	case !copied && r.err != nil && errors.Is(r.err, errFailsOwner): // a second call would only add to the origin's trouble
		return r, f.asOf, false
	case !copied:
		own, ownAsOf = f.up.mode.askBeyondOwner(ctx, f, h) // if ctx has just ended ofOwner, it may not have ended ofSource yet
	}
	if copied {
		return r, asOf, true
	}
	return own, ownAsOf, false
}

var errOwnerLacks = errors.New("not asked, and the node that owns the name has no answer")

// askOwnerOnly fetches from a registry that this node has lost. A call of its own
// would hang, and hold up the lookups that share the flight.
func (fs *fills) askOwnerOnly(ctx context.Context, f *flight, h holding, why string) (r reply, asOf registry.Position, copied bool) {
	r, asOf, copied = fs.peers.askOwner(ctx, f, h)
	if copied {
		return r, asOf, true
	}
	err := fmt.Errorf("%w: %s", errOwnerLacks, why)
	return reply{asked: fs.now(), err: &registry.UpstreamError{Registry: f.up.Name, Err: err, Harmless: true}}, f.asOf, false
}

// mayFailOver reports whether another node is asked after this one could not reach the registry.
// Where each name has its own server, the other node may reach the one that this node does not.
func (fs *fills) mayFailOver(ctx context.Context, f *flight, failed *registry.UpstreamError) bool {
	u := f.up
	onlyHere := f.alone || u.can.Local || u.Private
	refused := health.IsNameError(failed) && !health.NoAnswer(failed)
	if f.forPeer || f.tries.Load() || onlyHere || refused {
		return false
	}
	if isLate(failed) || ctx.Err() != nil {
		return false
	}
	_, ok := fs.peers.table().Registry(u.Name).Deputy(fs.peers.ownedKey(u, f.key.Name).Name)
	return ok && fs.cluster.Synced()
}

// askFailoverOwner asks that node. It takes some seconds until the registry counts as lost and
// that node owns the name, and clients are not to notice these. If another node owns the name
// already, it may only have been slow, and is asked again.
func (fs *fills) askFailoverOwner(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position, ok bool) {
	f.delegated.Store(true)
	ctx, cancel := context.WithTimeout(ctx, f.up.Timeout)
	defer cancel()
	return fs.peers.askOwner(ctx, f, h)
}

var errLeftToOwner = errors.New("the member that polls the registry has no fresh answer")

// askPollingOwner is fills.askOwnerOrSource for a polled source. The owner may have to wait for
// a poll, but one of this node would end no sooner.
func (fs *fills) askPollingOwner(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position, copied bool) {
	needsAnswer := !h.servable || h.invalidated >= registry.ModeVerify
	for pause := leastPause; fs.peers.awaitOwner(ctx, f.up, f.key.Name); pause *= 2 {
		var polled bool
		if needsAnswer && h.forClient {
			r, asOf, copied, polled = fs.hedgeOwner(ctx, f, h)
		} else {
			r, asOf, copied = fs.peers.askOwner(ownership.Patiently(ctx), f, h)
		}
		if copied || polled {
			return r, asOf, copied
		}
		// A copy has come, so the invalidation that covers it is still on its way to the owner.
		if !r.copied || pause > mostLeisure || retry.Sleep(ctx, pause) != nil {
			break
		}
	}
	fs.order.Lock()
	clientWaits := needsAnswer && f.used
	fs.order.Unlock()
	if fs.peers.pollsAtOwner(f.up) && !clientWaits {
		return reply{asked: fs.now(), err: &registry.UpstreamError{Registry: f.up.Name, Err: errLeftToOwner, Harmless: true}}, f.asOf, false
	}
	r, asOf = fs.askSource(ctx, f, h.have)
	return r, asOf, false
}

// hedgeOwner asks the owner for a client. The owner itself may hang, so this node polls too if the owner falls
// silent. A poll may take longer than the client waits, so the question stays open, and the first answer counts.
func (fs *fills) hedgeOwner(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position, copied, polled bool) {
	ctx, end := context.WithCancel(ctx)
	var hedge sync.WaitGroup
	var own reply
	var ownAsOf registry.Position
	poll := func() {
		if fs.awaitSilence(ctx, f.up, time.Duration(f.until.Load())) {
			own, ownAsOf = fs.askSource(ctx, f, h.have)
			polled = ctx.Err() == nil
			end()
		}
	}
	r, asOf, copied = fs.peers.askOwner(ownership.Hedged(ownership.AtLeisure(ctx, mostLeisure), sync.OnceFunc(func() { hedge.Go(poll) })), f, h)
	end()
	if hedge.Wait(); polled && !copied {
		return own, ownAsOf, false, true
	}
	return r, asOf, copied, false
}

// awaitSilence waits while copies come from the member that polls, which is only busy then, but no longer
// than until a cache time. It returns false if ctx ends first.
func (fs *fills) awaitSilence(ctx context.Context, u *upstream, until time.Duration) bool {
	for {
		left := min(time.Duration(u.ownersWatch.copiedAt.Load())+mostLeisure, until) - fs.now()
		if left <= 0 || retry.Sleep(ctx, left) != nil {
			return ctx.Err() == nil
		}
	}
}

// backOffFromPeers makes a reply count as a failure if the peers had no answer, and the source was
// not called. Otherwise each lookup would ask the peers again.
func (fs *fills) backOffFromPeers(ctx context.Context, r *reply) {
	notCalled := r.err != nil && r.err.Harmless && !isLate(r.err)
	if notCalled && ctx.Err() == nil {
		inVain := *r.err
		inVain.Harmless = false
		r.err, r.received = &inVain, fs.now()
	}
}

// askSource asks the registry, and returns the position of its answer. If the
// answer is from a copy that is older than an invalidation, than a caller
// accepts, or than its TTL, the source is asked once more, for a newer one.
func (fs *fills) askSource(ctx context.Context, f *flight, have *registry.Record) (reply, registry.Position) {
	fs.countBatchCall(ctx, f)
	return fs.renewIfOld(ctx, f, have, fs.askWithRetries(ctx, f, have))
}

// askWithRetries asks the registry, and repeats the call after a transient
// failure.
func (fs *fills) askWithRetries(ctx context.Context, f *flight, have *registry.Record) reply {
	u := f.up
	for try := 0; ; try++ {
		r := fs.askOnce(ctx, f, have)
		r.retries = try
		final := r.err == nil || r.try || !transient(r.err) || f.retryAddsLoad(have, fs.now())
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
	r.err = fs.awaitCallOf(ctx, f)
	if r.err != nil {
		return r
	}
	if f.overdue.Load() == nil && u.health.OverdueAfter() < u.HardTimeout { // the default for records; a mirror has no hard timeout
		return fs.callUntilOverdue(ctx, f, have)
	}
	r = fs.call(ctx, f, have, u.health.OverdueAfter())
	fs.noteReply(f, &r)
	return r
}

// awaitCallOf is awaitCall for a flight, which may pass the open breaker.
func (fs *fills) awaitCallOf(ctx context.Context, f *flight) *registry.UpstreamError {
	f.tries.Store(f.hasTry.Swap(false))
	passes := f.insists || f.tries.Load()
	for undecided := !passes && f.needed.Load() && f.overdue.Load() == nil; undecided; {
		passes, undecided = f.up.health.Pass(fs.now(), f.key.Name)
		if undecided && retry.Sleep(ctx, retryPause) != nil {
			break
		}
	}
	return fs.awaitCall(ctx, f.up, &f.ticket, passes, func() time.Duration { return time.Duration(f.until.Load()) - fs.now() })
}

// callUntilOverdue is call, but returns a timeout when the call is overdue.
func (fs *fills) callUntilOverdue(ctx context.Context, f *flight, have *registry.Record) reply {
	u, c := f.up, &overdueCall{asked: fs.now(), done: make(chan struct{})}
	call, cancel := context.WithCancel(context.WithoutCancel(ctx))
	if u.health.Status(c.asked).Failures == 0 { // otherwise the only server that works may be a slow one
		call = outbound.ExpectWithin(call, u.health.OverdueAfter())
	}
	fs.workers.Go(func() {
		defer close(c.done)
		c.reply = fs.call(call, f, have, u.HardTimeout)
	})
	for due := c.asked + u.health.OverdueAfter(); fs.now() < due; due = c.asked + u.health.OverdueAfter() {
		if fs.awaitDone(ctx, c.done, due) || fs.now() < due { // it has ended, or nobody waits any more
			cancel()
			<-c.done
			fs.noteReply(f, &c.reply)
			return c.reply
		}
	}
	return fs.leaveOverdue(f, c, cancel)
}

// newCall returns the context for one call of the source, in a single allocation.
func (f *flight) newCall(ctx context.Context) *registry.Call {
	c := &struct {
		registry.Call
		prepaid outbound.Prepayment
	}{}
	c.prepaid.Context, c.Context, c.Pacer = ctx, &c.prepaid, f
	return &c.Call
}

// Pace implements [registry.Pacer].
func (f *flight) Pace(ctx context.Context, timeout time.Duration) {
	f.up.paceOne(ctx, &f.ticket, timeout)
}

// call looks the flight's name up in the source.
func (fs *fills) call(ctx context.Context, f *flight, have *registry.Record, limit time.Duration) reply {
	u := f.up
	r := reply{latest: registry.IsReadThrough(ctx), try: f.tries.Load()}
	if r.try {
		ctx = shared.Try(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	call := f.newCall(ctx)
	r.asked = fs.now()
	rec, err := callSource(fs.core, u, func() (*registry.Record, error) {
		return u.mode.callAdapter(call, f, have)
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
			r.directives = &said.Wishes
		}
	case errors.Is(err, registry.ErrNotFound):
		r.absent, r.deliberate = true, errors.Is(err, registry.ErrDeleted)
	default:
		r.err = u.failure(call, err)
	}
	r.received = fs.now()
	r.setAge(call.Age.Read(), r.received)
	r.spared = call.Spared.Load()
	if r.spared {
		u.callLimiter().Refund()
	}
	if r.err == nil && u.pollsHere(r.received) {
		r.proved = u.provedWindows(r.absent, r.received-r.confirmedAt())
	}
	if r.try && r.err != nil && r.err.Timeout && u.health.Status(r.received).WorkedAt > r.asked {
		r.err.Harmless = true // it was lost in an outage that has ended since
	}
	return r
}

// noteReply tells the monitor and operators how a call has ended.
func (fs *fills) noteReply(f *flight, r *reply) {
	switch {
	case r.spared && r.err != nil && r.err.Harmless: // the source pauses by itself
		return
	case r.spared && r.absent && r.evidence.Asked.IsZero():
		f.up.observe(r.received, health.Unasked{})
	default:
		f.up.observe(r.received, f.callOf(r))
	}
	r.firsthand = f.up.mode.noteResult(f, *r)
	fs.stats.countFill(r)
}

// awaitCall waits for the next turn at the registry's rate, and then asks the
// breaker. If the breaker is open, it does not wait at all, unless the caller
// insists. It returns nil if the call may be made, and then the monitor must
// hear the result. An error that it returns is no failure of the registry.
func (fs *fills) awaitCall(ctx context.Context, u *upstream, t *ratelimit.Ticket, insists bool, timeout func() time.Duration) *registry.UpstreamError {
	if !insists && u.health.TurnIn(fs.now()) > 0 {
		return u.health.Refusal(fs.now())
	}
	in, ok := u.callLimiter().Wait(ctx, t, timeout)
	if err := ctx.Err(); err != nil { // nobody waits any more
		return &registry.UpstreamError{Registry: u.Name, Err: err, Harmless: true}
	}
	if !ok {
		fs.stats.late.Add(1)
		return u.calledLate(in)
	}
	if !u.health.TakeTurn(fs.now()) && !insists {
		return u.health.Refusal(fs.now())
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

// A batch is many lookups that were all wanted from one moment on: those of a list of all services, or
// of a warm-up. Any state of the registry since that moment will do for them, so one download can
// answer them all. But a batch does not know how many of its names need a call. So it asks for single
// names until these calls have cost as much as a download would, and only then begins one.
//
// A download is only a shortcut. A flight that it cannot answer goes on to the owner or the registry.

// A downloader is a source that can read all its records at once.
type downloader interface {
	// BreakEven returns how many lookups cost the registry as much as a download, or 0 if there can be none now.
	BreakEven() int
	// Download returns a source that makes no calls. Any error of that source other than
	// [registry.ErrNotModified] means that the registry must be asked for the name.
	Download(ctx context.Context) (registry.SourceFunc, error)
}

const (
	// downloadKept is how long memory holds a download for the rest of its batch.
	downloadKept = 10 * time.Second
	// mostDownloads may run at a time, because a list cannot use that of a warm-up which began before it.
	mostDownloads = 2
)

// A download is one call of [downloader.Download].
type download struct {
	asked  time.Duration
	done   chan struct{}
	source registry.SourceFunc // set before done is closed; nil: it has failed

	triedAt atomic.Int64 // the cache time of the last call that would show a hang of the registry
}

// downloads are what the batches of one registry share.
type downloads struct {
	mu       sync.Mutex // protects the fields below
	newest   *download  // nil: none is kept
	running  int
	calls    int           // how many calls for single names batches have made in a row
	calledAt time.Duration // when they made the last one
}

type batchKey struct{}

// inBatch returns the context for the lookups of a batch that began at a cache time.
func inBatch(ctx context.Context, began time.Duration) context.Context {
	return context.WithValue(ctx, batchKey{}, began)
}

// A batchFlight is the part of a flight that concerns its batch.
type batchFlight struct {
	singled   chan struct{} // closed when a caller outside of a batch joins; nil: the flight is in none
	isSingled bool          // the order lock protects it
}

// batchOf returns when the batch of a context began, if there is one.
func batchOf(ctx context.Context) (began time.Duration, ok bool) {
	began, ok = ctx.Value(batchKey{}).(time.Duration)
	return began, ok
}

// countBatchCall notes that a flight asks the registry for its name, and begins a download if that pays off.
func (fs *fills) countBatchCall(ctx context.Context, f *flight) {
	u, now := f.up, fs.now()
	source, downloads := u.Source.(downloader)
	began, ok := f.batch(ctx)
	if !downloads || !ok || u.fails(now) || !u.reaches() {
		return
	}
	d := u.downloads.count(began, now, source.BreakEven())
	if d != nil && !fs.spawn(func() { fs.runDownload(u, source, d) }) {
		close(d.done)
	}
}

// count notes a call of a batch, and returns the download that the caller must run, or nil.
func (ds *downloads) count(began, now time.Duration, breakEven int) *download {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	hasOne := ds.newest != nil && ds.newest.asked >= began // which lacks this name
	if breakEven == 0 || hasOne {
		return nil
	}
	if ds.calledAt < began {
		ds.calls = 0
	}
	if ds.calls, ds.calledAt = ds.calls+1, now; ds.calls < breakEven || ds.running == mostDownloads {
		return nil
	}
	ds.running++
	ds.calls, ds.newest = 0, &download{asked: now, done: make(chan struct{})}
	ds.newest.triedAt.Store(int64(now))
	return ds.newest
}

// runDownload makes a download, and frees it after a while. A failure says nothing about the
// registry's health, because an operator may have blocked only this call.
func (fs *fills) runDownload(u *upstream, source downloader, d *download) {
	ticket := ratelimit.TicketFor(anyPeer) // clients wait for it, so it must not queue behind the watches
	ctx := u.pacingAll(u.ctx, &ticket)
	d.source, _ = callSource(fs.core, u, func() (registry.SourceFunc, error) { return source.Download(ctx) }) // the source logs why
	ds := &u.downloads
	ds.mu.Lock()
	ds.running--
	ds.mu.Unlock()
	close(d.done)

	_ = retry.Sleep(u.ctx, downloadKept) // at the end it is freed too
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if ds.newest == d {
		ds.newest = nil
	}
}

// awaitDownload returns a download that began within the flight's batch, or nil. The flight waits
// even if its callers do not, or a slow download would be in vain, and their next try no better.
// But the registry may hang, so once in each timeout one flight asks it instead.
func (fs *fills) awaitDownload(ctx context.Context, f *flight) *download {
	began, ok := f.batch(ctx)
	if !ok {
		return nil
	}
	u := f.up
	d := u.downloads.since(began)
	if d == nil {
		return nil
	}
	for {
		select {
		case <-d.done:
			return d
		case <-f.singled:
			return nil
		case <-ctx.Done():
			return nil
		case <-time.After(u.Timeout / 2):
		}
		now, tried := fs.now(), d.triedAt.Load()
		triesNext := now-time.Duration(tried) >= u.Timeout && d.triedAt.CompareAndSwap(tried, int64(now))
		if triesNext || u.fails(now) {
			return nil
		}
	}
}

// since returns the download that began at a cache time or later, or nil.
func (ds *downloads) since(began time.Duration) *download {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if ds.newest == nil || ds.newest.asked < began {
		return nil
	}
	return ds.newest
}

// askDownload answers a flight from the download of its batch, if it can. The reply is as old as the download.
func (fs *fills) askDownload(ctx context.Context, f *flight, have *registry.Record) (r reply, ok bool) {
	u, d := f.up, fs.awaitDownload(ctx, f)
	if d == nil || d.source == nil {
		return r, false
	}
	if held := fs.mem.peek(f.key); held.known() && held.confirmedAt() > d.asked { // or an answer would go back
		return r, false
	}
	rec, err := callSource(fs.core, u, func() (*registry.Record, error) { return d.source(ctx, u.upstreamName(f.key.Name), have) })
	now := fs.now()
	r = reply{asked: now, received: now, age: now - d.asked, spared: true}
	switch {
	case errors.Is(err, registry.ErrNotModified) && have != nil:
		r.unchanged = true
	case err == nil && rec != nil && u.check(rec) == nil:
		r.rec = rec
	default:
		return r, false
	}
	r.firsthand = u.mode.noteResult(f, r)
	fs.stats.countFill(&r)
	return r, true
}

// An answer may be old when it comes, because an adapter or a cache in between has kept it.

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
	if u.polled {
		r.setKey(u, f.key)
	}
	fs.order.Lock()
	v.asOf, mode = fs.asOfLocked(u, f.key, tagsOf(rec), r, f.asOf)
	held := fs.mem.peek(f.key)
	confirmedSince := repeats(rec, held) && fs.modeOfLocked(held) == registry.ModeNone
	if mode > registry.ModeNone && r.evidence.Relayed && confirmedSince {
		v.asOf, mode = f.asOf, registry.ModeNone // the registry has said the same since the invalidation
	}
	_, why := fs.decideLocked(u, f.key, held, r, have, v.asOf)
	fs.order.Unlock()
	age := r.received - r.confirmedAt()
	v.since = max(time.Duration(f.since.Load()), u.pollMustFollow(held, r))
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
	outlived := !live && age > windows.Fresh && !u.keepsItselfYoung(age)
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
	case why == precedence.ConfirmedLater, why == precedence.Deleted:
		v.again, v.useless = true, errors.New("a cache in between answers with an older state than the one that is held")
	}
	return v
}
