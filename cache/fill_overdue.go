package cache

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/registry"
)

// At first a slow registry looks like a dead one, so the node prepares for both. After
// Registry.Timeout a call is overdue: the breaker counts a failure, and the flight turns to
// the peers. But the call goes on until Registry.Patience, and its answer counts.

// waitLimit is how long a client waits for a write or a list. It is shorter while the registry fails.
func (u *upstream) waitLimit(now time.Duration) time.Duration {
	if u.fails(now) {
		return u.health.OverdueAfter()
	}
	return max(u.health.OverdueAfter(), min(u.Patience, health.ClientPatience))
}

var errOverdue = errors.New(health.Hangs.Text)

func (u *upstream) unanswered() *registry.UpstreamError {
	return &registry.UpstreamError{Registry: u.Name, Timeout: true, Err: errOverdue}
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
	u.mode.noteResult(f, &c.reply)
	return fs.renewIfOld(ctx, f, h.have, c.reply)
}

// getsTry reports whether a flight gets a try with which to repeat its overdue call, on behalf of
// the clients that have joined it. A registry that may only be slow gets none.
func (fs *fills) getsTry(f *flight, now time.Duration) bool {
	u := f.up
	failedBefore := fs.mem.peek(f.key).backoff().Failures > 0 || u.health.Status(now).State == health.Down
	hangs := failedBefore || now-f.overdue.Load().asked > health.ClientPatience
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
	return c != nil && !f.ended() && now-c.asked > max(f.up.fillBudget(), health.ClientPatience)
}
