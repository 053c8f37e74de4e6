package cache

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/fleet/ask"
	"github.com/edgecache/edgecache/registry"
)

// A reply is the result of asking a registry, or a peer, for a key.
type reply struct {
	rec        *registry.Record
	hash       uint64 // of the content of rec, see setKey
	absent     bool
	deliberate bool                // only if absent: the name was deleted on purpose, so no second answer must confirm that
	watch      *watch              // the watch that brought the reply; nil: a fetch did
	unchanged  bool                // the registry confirmed the record that it was asked about
	wishes     *registry.Freshness // only if unchanged: the freshness that the registry asks for from now on; nil: the same as before
	err        *registry.UpstreamError
	asked      time.Duration // when the call began
	age        time.Duration // how old the answer was already when the registry gave it
	evidence   registry.Evidence
	received   time.Duration
	retries    int
	ownChange  bool          // nothing has invalidated the entry that is held but the change that this reply itself tells of
	searched   bool          // the disk has nothing of the key
	copied     bool          // a peer gave its copy, and asked is when the registry had confirmed that
	mode       registry.Mode // only if copied: the strictest invalidation that covers the peer's copy

	from        string // only if copied: the name of the peer
	provisional bool   // only if copied: the entry is provisional on the peer
	learned     bool   // a feed brought the record, and the registry has not confirmed it

	parent  *ask.Answer // what the parent of this leaf has said; nil: no parent has
	awaited bool        // only of a parent: it has had its time to get a better answer
	tooOld  bool        // only of a parent: a caller wants a newer answer
}

// setKey gives the record its key, and hashes its content. That takes time, so
// it must be done before the caller takes the order lock.
func (r *reply) setKey(u *upstream, key registry.Key) {
	if r.rec != nil && !r.copied {
		r.rec.Key, r.rec.Kind = key, u.Kind
		r.hash = r.rec.ContentHash()
	}
}

// askWithRetries asks the registry, and repeats the call after a transient
// failure.
func (fs *fills) askWithRetries(ctx context.Context, f *flight, have *registry.Record) reply {
	u := f.up
	for try := 0; ; try++ {
		r := fs.askOnce(ctx, f, have)
		r.retries = try
		if r.err == nil || try == u.Retries || !transient(r.err) || ctx.Err() != nil {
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
	r := reply{asked: fs.now()}
	if r.err = fs.awaitCall(ctx, u, &f.ticket, f.insists, func() time.Duration { return time.Duration(f.until.Load()) - fs.now() }); r.err != nil {
		return r
	}
	call, cancel := context.WithTimeout(ctx, u.Timeout) // Timeout counts from here, not from the wait for the turn
	defer cancel()
	call, spared := registry.Sparing(u.pacing(call, &f.ticket))
	call, meter := registry.MeterAge(call)
	r.asked = fs.now()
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
	r.weigh(meter.Read(), r.received)
	if spared() {
		u.limiter.Refund()
	}
	u.breaker.Done(r.received, name, r.err)
	if u.can.Exact { // a URL may hold a secret, and one that fails is no flaw of the origin's data
		u.noteStatus(&r)
	} else {
		u.flaws.noteReply(name, &r, r.err != nil && !fs.peers.owns(u, name))
	}
	fs.stats.countFill(&r)
	return r
}

// awaitCall waits for the next turn at the registry's rate, and then asks the
// breaker. If the breaker is open, it does not wait at all, unless the caller
// insists. It returns nil if the call may be made, and then the caller must report
// the result to breaker.Done. An error that it returns is no failure of the registry.
func (fs *fills) awaitCall(ctx context.Context, u *upstream, t *ratelimit.Ticket, insists bool, patience func() time.Duration) *registry.UpstreamError {
	if in := u.breaker.RetryIn(fs.now()); in > time.Millisecond && !insists {
		return u.notAsked(in)
	}
	in, ok := u.limiter.Wait(ctx, t, patience)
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

// check removes from a record what nobody could use. It returns an error if
// nothing is left.
func (u *upstream) check(rec *registry.Record) error {
	if err := rec.Check(); err != nil {
		return &registry.UpstreamError{Registry: u.Name, NameOnly: true, Err: err}
	}
	return nil
}

var errNoAnswer = errors.New("the adapter returned neither a record nor an error")

// failure turns an error of an adapter into an UpstreamError, which tells the
// breaker and the caller what kind of failure it was.
func (u *upstream) failure(call context.Context, err error) *registry.UpstreamError {
	if err == nil {
		err = errNoAnswer
	}
	out := registry.UpstreamError{Err: err}
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok {
		out = *up
	}
	out.Registry = u.Name
	if u.can.Exact && out.Status != 0 { // some URLs that fail must not open the breaker for all others
		out.NameOnly, out.Harmless = true, false
	}
	unasked := out.Timeout && out.Harmless // the time ran out while the call waited in the adapter
	if !unasked && (errors.Is(call.Err(), context.DeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)) {
		out.Timeout, out.Harmless = true, false
	}
	if errors.Is(call.Err(), context.Canceled) {
		out.Harmless = true // we gave up, not the registry
	}
	return &out
}
