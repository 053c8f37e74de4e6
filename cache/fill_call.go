package cache

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/edgecache/edgecache/cache/internal/breaker"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A member fetches from the owner of a key, or else calls the source, behind the rate limiter and the breaker.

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
