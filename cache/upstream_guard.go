package cache

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// These decide when the breaker of a registry opens.
const (
	breakerInARow = 5  // failures to reach the registry, each for another name, without a success in between
	breakerNames  = 20 // error answers, each for another name, without a success in between
	breakerCalls  = 20 // the least number of calls within breakerWindow, if half of them or more could not reach the registry
	breakerWindow = 10 // seconds
)

// A guard protects one registry. Its turns limit the rate of calls. Its breaker
// opens when the registry fails too often. Then only one call at a time, a
// probe, finds out whether the registry is back.
type guard struct {
	recheck Recheck
	turns   *turns        // nil: the rate is not limited
	changed func(up bool) // called when the breaker closes (true) or opens; mu is not held
	failing func()        // called when a streak begins; mu is not held

	logged   atomic.Bool  // the log says that the registry is down
	open     atomic.Bool  // the breaker is open; lookups read this without a lock
	closedAt atomic.Int64 // the cache time at which the breaker last closed; failures of names from before no longer hold up fetches
	calls    atomic.Uint64
	failures atomic.Uint64
	excused  atomic.Uint64 // on a leaf: the failures up to when its parent, or what that reaches, last changed

	mu      sync.Mutex            // protects the fields below
	inARow  int                   // failures to reach the registry since the last success
	answers int                   // error answers since the last success
	sick    map[string]struct{}   // the names whose last call failed; only the first failure of each counts
	buckets [breakerWindow]bucket // a ring with the last seconds
	opened  int                   // how many probes have failed since the breaker opened, and the failure that opened it
	next    time.Duration         // when the next probe may be made
	probing time.Duration         // a probe is under way, and its result is awaited until then; 0: none is
	lastOK  time.Duration
	lastErr string
	streak  streak
}

// A streak is a row of calls that failed.
type streak struct {
	fails           int
	probed          bool          // probes have failed too, so the registry counts as down
	began, lastCall time.Duration // when the first and the last of them failed
	failed          string        // the name of the last one that concerned a single name
}

type bucket struct {
	second        int64
	calls, failed int
}

func newGuard(recheck Recheck, perSecond float64, changed func(bool), failing func()) *guard {
	g := &guard{recheck: recheck, turns: newTurns(perSecond), changed: changed, failing: failing, lastOK: -1}
	g.closedAt.Store(-1)
	return g
}

// pacing returns a context in which a source can count further requests of the call
// that had this turn, see [registry.Pace].
func (g *guard) pacing(ctx context.Context, t *turn) context.Context {
	return registry.Pacing(ctx, func(ctx context.Context, patience time.Duration) {
		if g.turns.another(ctx, t, patience); ctx.Err() == nil {
			g.calls.Add(1)
		}
	})
}

// errBreakerOpen is why a call was not made.
var errBreakerOpen = errors.New("not asked: it failed too often lately")

// allow reports whether the registry may be called now, and if not, how long to
// wait. If it returns true, the caller must call done with the result. While
// the breaker is open, it allows one probe at a time.
func (g *guard) allow(now time.Duration) (bool, time.Duration) {
	if !g.open.Load() {
		return true, 0
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.open.Load() {
		return true, 0
	}
	if now < max(g.next, g.probing) {
		return false, max(g.next-now, 2*time.Millisecond)
	}
	g.probing = now + g.recheck.Max
	g.next = now + backoff(g.recheck, g.opened)
	return true, 0
}

// done notes how a call ended. name is the name that was fetched, or "" if the
// call concerned no single one. Each answer that the registry gave itself is a
// success, also that a name does not exist, or data that cannot be read for
// this name alone.
func (g *guard) done(now time.Duration, name string, err *registry.UpstreamError) {
	g.calls.Add(1)
	switch {
	case err == nil:
		g.succeeded(now, name)
	case err.NameOnly:
		g.failures.Add(1)
		g.succeeded(now, "")
	case err.Harmless:
		g.mu.Lock()
		g.probing = 0
		g.mu.Unlock()
	default:
		g.failures.Add(1)
		g.failed(now, name, err)
	}
}

func (g *guard) succeeded(now time.Duration, name string) {
	g.mu.Lock()
	g.inARow, g.answers, g.probing, g.lastOK = 0, 0, 0, now
	delete(g.sick, name)
	g.streak = streak{}
	g.bucketLocked(now).calls++
	closed := g.open.Load()
	if closed {
		clear(g.sick) // they failed because the registry was down
		g.opened, g.buckets = 0, [breakerWindow]bucket{}
		g.closedAt.Store(int64(now))
		g.open.Store(false)
	}
	g.mu.Unlock()
	if closed {
		g.changed(true)
	}
}

func (g *guard) failed(now time.Duration, name string, err *registry.UpstreamError) {
	g.mu.Lock()
	g.lastErr = outbound.Redact(err.Error())
	g.countLocked(now, name, err)
	first := g.streak.fails == 0
	if g.streak.fails++; first {
		g.streak.began = now
	}
	g.streak.lastCall = now
	g.streak.failed = cmp.Or(name, g.streak.failed)
	g.probing = 0
	opened := false
	switch {
	case g.open.Load():
		g.opened++
		g.next = now + max(backoff(g.recheck, g.opened), err.RetryAfter)
	case g.inARow >= breakerInARow || g.answers >= breakerNames || g.halfFailedLocked(now):
		opened = true
		g.opened = 1
		g.next = now + max(backoff(g.recheck, 1), err.RetryAfter)
		g.open.Store(true)
	}
	g.mu.Unlock()
	if opened {
		g.changed(false)
	}
	if first {
		g.failing()
	}
}

// countLocked counts a failure towards opening the breaker. If the last call
// for this name failed too, it does not count, because one name that fails
// again and again says nothing about the others.
func (g *guard) countLocked(now time.Duration, name string, err *registry.UpstreamError) {
	if _, known := g.sick[name]; known {
		return
	}
	if name != "" {
		if g.sick == nil || len(g.sick) >= mostFlaws {
			g.sick = map[string]struct{}{}
		}
		g.sick[name] = struct{}{}
	}
	if ofName(err) {
		g.answers++
		return
	}
	g.inARow++
	b := g.bucketLocked(now)
	b.calls++
	b.failed++
}

func (g *guard) bucketLocked(now time.Duration) *bucket {
	second := int64(now / time.Second)
	b := &g.buckets[second%breakerWindow]
	if b.second != second {
		*b = bucket{second: second}
	}
	return b
}

func (g *guard) halfFailedLocked(now time.Duration) bool {
	oldest := int64(now/time.Second) - breakerWindow
	calls, failed := 0, 0
	for _, b := range g.buckets {
		if b.second > oldest {
			calls += b.calls
			failed += b.failed
		}
	}
	return calls >= breakerCalls && 2*failed >= calls
}

// retryIn returns how long to wait for the next probe: 0 if the breaker is
// closed, and one millisecond if a probe may be made now.
func (g *guard) retryIn(now time.Duration) time.Duration {
	if !g.open.Load() {
		return 0
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if now < max(g.next, g.probing) {
		return max(g.next-now, 2*time.Millisecond)
	}
	return time.Millisecond
}

// heard notes a sign of life that a watch gave, and closes the breaker.
func (g *guard) heard(now time.Duration) {
	if g.open.Load() {
		g.succeeded(now, "")
		return
	}
	g.mu.Lock()
	g.inARow, g.answers, g.lastOK = 0, 0, now
	g.streak = streak{}
	g.mu.Unlock()
}

// noteSilent notes that the probes have failed, unless a call has succeeded since.
func (g *guard) noteSilent() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.streak.probed = g.streak.fails > 0
}

// A guardStatus describes the guard for operators. Times are cache time. lastOK
// is -1 if no call has succeeded, and next is 0 if the breaker is closed.
type guardStatus struct {
	breaker         string
	lastOK, next    time.Duration
	lastErr         string
	calls, failures uint64
	excused         uint64
	streak          streak
}

func (g *guard) status() guardStatus {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := guardStatus{breaker: "closed", lastOK: g.lastOK, lastErr: g.lastErr, calls: g.calls.Load(), failures: g.failures.Load(),
		excused: g.excused.Load(), streak: g.streak}
	if g.open.Load() {
		s.breaker, s.next = "open", g.next
		if g.probing > 0 {
			s.breaker = "half-open"
		}
	}
	return s
}

// silent reports whether the breaker or a probe has shown that the registry does
// not answer.
func (s *guardStatus) silent() bool { return s.breaker != "closed" || s.streak.probed }

// down reports whether that is so, or all calls so far have failed.
func (s *guardStatus) down() bool { return s.silent() || s.lastOK < 0 && s.failures > s.excused }

// inherit copies the state of the guard that this one replaces.
func (g *guard) inherit(old *guard) {
	old.mu.Lock()
	defer old.mu.Unlock()
	g.inARow, g.buckets, g.opened, g.next = old.inARow, old.buckets, old.opened, old.next
	g.lastOK, g.lastErr = old.lastOK, old.lastErr
	g.streak = old.streak
	g.logged.Store(old.logged.Load())
	g.open.Store(old.open.Load())
	g.closedAt.Store(old.closedAt.Load())
	g.calls.Store(old.calls.Load())
	g.failures.Store(old.failures.Load())
	g.excused.Store(old.excused.Load())
}
