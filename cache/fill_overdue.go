package cache

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// At first a slow registry looks like a dead one, so the node prepares for both. After
// Registry.Timeout a call is overdue: the breaker counts a failure, and the flight turns to
// the peers. But the call goes on until Registry.Patience, and its answer counts.

// A latency says how long the answers of a registry take.
type latency struct {
	peak    atomic.Int64 // the longest time of the last few answers
	lateAt  atomic.Int64 // the cache time of the last answer that took far longer than those before it; 0: none
	overdue atomic.Int64 // how many overdue calls are under way
}

// note notes the cache times of an answer. Of concurrent answers, any may count.
func (l *latency) note(asked, received time.Duration) {
	took, peak := received-asked, time.Duration(l.peak.Load())
	if took >= max(time.Second, 2*peak) {
		l.lateAt.Store(int64(received))
	}
	l.peak.Store(int64(max(took, peak*3/4)))
}

// overdueAfter is the timeout, or more for a registry that is known to be slow.
func (u *upstream) overdueAfter() time.Duration {
	return max(u.Timeout, min(2*time.Duration(u.latency.peak.Load()), u.Patience))
}

// clientPatience is how long the node assumes that a client waits, as the default of http.timeout does.
const clientPatience = 5 * time.Second

// waitLimit is how long a client waits for a write or a list. It is shorter while the registry fails.
func (u *upstream) waitLimit() time.Duration {
	if u.breaker.Status().Streak.Failures > 0 {
		return u.overdueAfter()
	}
	return max(u.overdueAfter(), min(u.Patience, clientPatience))
}

var errOverdue = errors.New(hangsReason.Text)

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
	r := reply{asked: c.asked, received: fs.now(), err: u.unanswered()}
	f.overdue.Store(c)
	u.latency.overdue.Add(1)
	fs.noteReply(f, &r)
	u.calls.Go(func() { // the caller is one of u.calls, so nobody has finished waiting for them
		defer u.latency.overdue.Add(-1)
		defer cancel()
		defer context.AfterFunc(u.ctx, cancel)()
		<-c.done
		if c.reply.err != nil {
			if c.reply.err.NameOnly {
				u.breaker.Alive(fs.now())
			}
			return
		}
		if !c.reply.fromOwnCopy() {
			u.breaker.AnsweredLate(fs.now(), f.key.Name)
		}
		if f.answered != nil {
			f.answered()
		}
	})
	return r
}

// awaitOverdue returns the answer of the overdue call of a flight that has failed with r, unless
// askAgain brings one first.
func (fs *fills) awaitOverdue(ctx context.Context, f *flight, h holding, r reply, asOf registry.Position, askAgain func() (reply, registry.Position)) (reply, registry.Position) {
	u, c := f.up, f.overdue.Load()
	failedAt, repeated := fs.now(), u.Retries == 0
	for !fs.awaitDone(ctx, c.done, fs.now()+settleEvery) {
		if ctx.Err() != nil || fs.ctx.Err() != nil {
			return r, asOf
		}
		// If others get answers again, this call may have been lost with its connection.
		onlyOwnerDoes := !f.direct && !u.reaches() && fs.peers.ownerReaches(u, f.key.Name)
		othersDo := onlyOwnerDoes || u.breaker.Status().LastSuccess > failedAt
		if !repeated && othersDo && fs.now()-c.asked > u.overdueAfter() {
			repeated = true
			r, asOf = askAgain()
			if r.err == nil {
				return r, asOf
			}
		}
	}
	u.mode.noteResult(f, &c.reply)
	return fs.renewIfOld(ctx, f, h.have, c.reply)
}

// retryAddsLoad reports whether other calls have failed too, and the flight has an overdue call or
// a copy to fall back on. Only a single failure may be that of one connection.
func (f *flight) retryAddsLoad(have *registry.Record) bool {
	s := f.up.breaker.Status()
	if f.overdue.Load() != nil {
		return s.Streak.Failures > 1
	}
	hasFallback := have != nil && !f.needed.Load()
	return hasFallback && !f.persists && s.Streak.Failures > f.up.Retries+1
}

// hangs reports whether the flight has waited so long that further callers are not kept waiting.
func (f *flight) hangs(now time.Duration) bool {
	c := f.overdue.Load()
	return c != nil && !f.ended() && now-c.asked > max(f.up.fillBudget(), f.up.overdueAfter(), clientPatience)
}

// mayBeSlow reports whether overdue calls have opened the breaker, and their clients are still waiting.
func (u *upstream) mayBeSlow(now time.Duration) bool {
	if !u.breaker.IsOpen() || u.latency.overdue.Load() == 0 {
		return false
	}
	s := u.breaker.Status()
	return s.Streak.TimedOut && now-s.Streak.Began < clientPatience-u.Timeout
}

// awaitVerdict waits until the overdue calls show whether the registry is slow or dead. A
// dead one gets no further call that way, and the clients of a slow one get no error.
func (fs *fills) awaitVerdict(ctx context.Context, f *flight) {
	for f.up.mayBeSlow(fs.now()) && !f.up.breaker.Admits(fs.now(), f.key.Name) {
		if retry.Sleep(ctx, retryPause) != nil {
			return
		}
	}
}
