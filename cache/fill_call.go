package cache

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/retry"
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

// An askFunc is fills.askSource, or what a mode has in its place.
type askFunc func(ctx context.Context, f *flight, have *registry.Record) (reply, registry.Position)

// askOwnerOrSource asks the owner of the flight's key, and the registry if the
// owner gives no copy. The download of a batch comes before both. copied says
// that the reply is the owner's.
//
// An owner may hang, so the registry is also asked when half of the callers'
// time is over. The owner's answer still counts if it comes first, because it
// may be the registry that is slow.
func (fs *fills) askOwnerOrSource(ctx context.Context, f *flight, h holding, askSource askFunc) (r reply, asOf registry.Position, copied bool) {
	if downloaded, ok := fs.askDownload(ctx, f, h.have); ok {
		r, asOf = fs.renewIfOld(ctx, f, h.have, downloaded)
		return r, asOf, false
	}
	if f.direct {
		r, asOf = askSource(ctx, f, h.have)
		return r, asOf, false
	}
	purged := h.invalidated == registry.ModeHard // a write may show that the registry is back
	if !purged && f.up.health.Status(fs.now()).Lost && fs.peers.ownerReaches(f.up, f.key.Name) {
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
		own, ownAsOf = askSource(ofSource, f, h.have)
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
		own, ownAsOf = askSource(ctx, f, h.have) // if ctx has just ended ofOwner, it may not have ended ofSource yet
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
	return ok && fs.opts.Cluster.Synced()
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
	if f.overdue.Load() == nil && u.health.OverdueAfter() < u.Patience { // the default for records; a mirror has no patience
		return fs.callPatiently(ctx, f, have)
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

// callPatiently is call, but returns a timeout when the call is overdue.
func (fs *fills) callPatiently(ctx context.Context, f *flight, have *registry.Record) reply {
	u, c := f.up, &overdueCall{asked: fs.now(), done: make(chan struct{})}
	call, cancel := context.WithCancel(context.WithoutCancel(ctx))
	if u.health.Status(c.asked).Failures == 0 { // otherwise the only server that works may be a slow one
		call = outbound.ExpectWithin(call, u.health.OverdueAfter())
	}
	fs.workers.Go(func() {
		defer close(c.done)
		c.reply = fs.call(call, f, have, u.Patience)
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

// call looks the flight's name up in the source.
func (fs *fills) call(ctx context.Context, f *flight, have *registry.Record, limit time.Duration) reply {
	u := f.up
	r := reply{latest: registry.IsReadThrough(ctx), try: f.tries.Load()}
	if r.try {
		ctx = shared.Try(ctx)
	}
	call, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	call, spared := registry.Sparing(u.pacing(call, &f.ticket))
	call, meter := registry.MeterAge(call)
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
	f.up.mode.noteResult(f, r)
	fs.stats.countFill(r)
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
