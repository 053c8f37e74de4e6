// Package breaker is the circuit breaker of one registry.
//
// A closed breaker allows all calls. It opens when the registry fails too often:
// several times in a row, or for half of the calls in a sliding window. An open
// breaker allows one probe at a time, with exponential backoff between probes, and
// is half-open while a probe is under way. Any success closes it.
//
// A registry may fail for some names only. So calls that a client needs, because it
// has no copy, pass an open breaker until several of them have failed in a row too.
//
// Only the first failure of each name counts, because one name that fails again
// and again says nothing about the others.
//
// The package reads no clock. Callers pass the time as a duration since a start
// of their choice.
package breaker

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// These decide when a breaker opens.
const (
	maxUnreached   = 5  // failures to reach the registry, without a success in between
	maxNameErrors  = 20 // error answers about single names, without a success in between
	minWindowCalls = 20 // with fewer calls in the window, the share of failures does not count
	windowSeconds  = 10
	maxRecoveries  = 10 // bounds what a registry gets that dies after it has failed in part
)

// maxFailingNames bounds the memory for names whose last call failed.
const maxFailingNames = 10_000

// Options configure a [Breaker]. All fields are required. The breaker holds no
// lock while it calls the functions.
type Options struct {
	// Backoff gives the pauses between probes. Its Max is also how long the breaker
	// waits for the result of a probe before it allows another.
	Backoff   retry.Backoff
	OnChange  func(closed bool) // called when the breaker closes or opens
	OnFailing func()            // called when a [Streak] begins
}

// A Breaker is a circuit breaker. It is safe for concurrent use.
type Breaker struct {
	opts Options

	open     atomic.Bool // written under mu, and read without it
	closedAt atomic.Int64
	calls    atomic.Uint64
	failures atomic.Uint64
	excused  atomic.Uint64 // see [Breaker.ExcuseFailures]

	mu            sync.Mutex          // protects the fields below
	unreached     int                 // failures to reach the registry since the last success
	nameErrors    int                 // error answers about single names since the last success
	failingNames  map[string]struct{} // the names whose last call failed
	needed        map[string]bool     // the names of needed calls since the last success; true: admitted, and under way
	recoveries    int                 // successes after a failure, each within windowSeconds of the one before
	recoveredAt   time.Duration
	window        window
	attempts      int           // the failure that opened the breaker, and the probes that failed since
	nextProbe     time.Duration // when the next probe may be made
	probeDeadline time.Duration // until when the result of a probe is awaited; 0: none is under way
	lastSuccess   time.Duration
	contact       contact
	lastError     fault.Reason
	streak        Streak
}

// New returns a closed breaker.
func New(o Options) *Breaker {
	b := &Breaker{opts: o, needed: map[string]bool{}, lastSuccess: -1, contact: contact{heard: -1}}
	b.closedAt.Store(-1)
	return b
}

// Inherit copies the state of the breaker that b replaces. b must not be in use
// yet.
func (b *Breaker) Inherit(old *Breaker) {
	old.mu.Lock()
	defer old.mu.Unlock()
	b.unreached, b.window, b.attempts, b.nextProbe = old.unreached, old.window, old.attempts, old.nextProbe
	b.lastSuccess, b.lastError, b.streak = old.lastSuccess, old.lastError, old.streak
	b.contact = old.contact
	b.open.Store(old.open.Load())
	b.closedAt.Store(old.closedAt.Load())
	b.calls.Store(old.calls.Load())
	b.failures.Store(old.failures.Load())
	b.excused.Store(old.excused.Load())
}

// IsOpen reports whether the breaker is open or half-open. It takes no lock.
func (b *Breaker) IsOpen() bool { return b.open.Load() }

// ClosedAt returns when the breaker last closed, or -1 if it never has. It takes
// no lock.
func (b *Breaker) ClosedAt() time.Duration { return time.Duration(b.closedAt.Load()) }

// RetryIn returns how long to wait for the next probe: 0 if the breaker is
// closed, one millisecond if a probe may be made now, and more otherwise.
func (b *Breaker) RetryIn(now time.Duration) time.Duration {
	if !b.open.Load() {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return max(b.probeDelayLocked(now), time.Millisecond)
}

// Allow reports whether the registry may be called now, and if not, how long to
// wait. If it returns true, the caller must pass the result to [Breaker.Done].
func (b *Breaker) Allow(now time.Duration) (ok bool, retryIn time.Duration) {
	if !b.open.Load() {
		return true, 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.open.Load() {
		return true, 0
	}
	if delay := b.probeDelayLocked(now); delay > 0 {
		return false, delay
	}
	b.probeDeadline = now + b.opts.Backoff.Max
	b.nextProbe = now + b.opts.Backoff.After(b.attempts)
	return true, 0
}

// Admits reports whether a needed call for a name may pass the open breaker. The more often
// successes and failures have alternated lately, the more such calls may fail in a row.
func (b *Breaker) Admits(now time.Duration, name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.admitsLocked(now, name)
}

// Admit is Admits for a caller that makes the call, and passes its result to [Breaker.Done].
func (b *Breaker) Admit(now time.Duration, name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	ok := b.admitsLocked(now, name)
	if ok {
		b.needed[name] = true
	}
	return ok
}

func (b *Breaker) admitsLocked(now time.Duration, name string) bool {
	const lately = windowSeconds * time.Second
	_, failing := b.failingNames[name]
	hangs := b.streak.TimedOut && now-b.lastSuccess > lately // each try would keep a client waiting
	hopeless := b.lastSuccess < 0 || b.streak.refused || hangs
	most := maxUnreached
	if now-b.recoveredAt <= lately {
		most *= max(b.recoveries, 1)
	}
	return !failing && !hopeless && len(b.needed) < most
}

// NeededFailed precedes [Breaker.Done] for a needed call that has failed.
func (b *Breaker) NeededFailed(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.needed[name] && len(b.needed) < maxRecoveries*maxUnreached {
		b.needed[name] = false
	}
}

// AnsweredLate records the success of a call that was passed to [Breaker.Done] as timed out.
func (b *Breaker) AnsweredLate(now time.Duration, name string) { b.succeeded(now, name, now) }

// SkipPause allows the next probe at once, unless one is under way.
func (b *Breaker) SkipPause() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.nextProbe = 0
}

// probeDelayLocked returns 0 if a probe may be made now, and otherwise more than
// one millisecond.
func (b *Breaker) probeDelayLocked(now time.Duration) time.Duration {
	if now < max(b.nextProbe, b.probeDeadline) {
		return max(b.nextProbe-now, 2*time.Millisecond)
	}
	return 0
}

// Done records how a call ended. name is the name that was fetched, or "" if the
// call concerned no single name. Each answer that the registry gave itself is a
// success, also that a name does not exist, or data that cannot be read for this
// name alone.
func (b *Breaker) Done(now time.Duration, name string, err *registry.UpstreamError) {
	b.calls.Add(1)
	switch {
	case err == nil:
		b.succeeded(now, name, now)
	case err.NameOnly:
		b.failures.Add(1)
		b.succeeded(now, "", now)
	case err.Harmless:
		b.mu.Lock()
		b.probeDeadline = 0
		b.mu.Unlock()
	default:
		b.failures.Add(1)
		b.failed(now, name, err)
	}
}

// DoneFromCopy is Done for an answer from the source's own copy, which the registry
// confirmed at the given time. It closes the breaker, which must not keep callers
// from the copy.
func (b *Breaker) DoneFromCopy(now time.Duration, name string, confirmed time.Duration) {
	b.calls.Add(1)
	b.succeeded(now, name, confirmed)
}

// DoneUnasked is Done for a call that the source answered without the registry. If
// it was a probe, the next call takes its place.
func (b *Breaker) DoneUnasked() {
	b.calls.Add(1)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.nextProbe, b.probeDeadline = 0, 0
}

// Alive records a sign of life that is no call, such as an event of a watch. It
// closes the breaker.
func (b *Breaker) Alive(now time.Duration) { b.AliveFromCopy(now, now) }

// AliveFromCopy is Alive for a parent's answer, which the registry confirmed at the given time.
func (b *Breaker) AliveFromCopy(now, confirmed time.Duration) {
	if b.open.Load() {
		b.succeeded(now, "", confirmed)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.endStreakLocked(now)
	b.contact.hear(confirmed)
}

func (b *Breaker) endStreakLocked(now time.Duration) {
	if b.streak.Failures > 0 {
		if now-b.recoveredAt > windowSeconds*time.Second {
			b.recoveries = 0
		}
		b.recoveries, b.recoveredAt = min(b.recoveries+1, maxRecoveries), now
	}
	clear(b.needed)
	b.unreached, b.nameErrors, b.lastSuccess, b.streak = 0, 0, now, Streak{}
}

func (b *Breaker) succeeded(now time.Duration, name string, heard time.Duration) {
	b.mu.Lock()
	b.endStreakLocked(now)
	b.contact.hear(heard)
	b.probeDeadline = 0
	delete(b.failingNames, name)
	b.window.at(now).calls++
	closes := b.open.Load()
	if closes {
		clear(b.failingNames) // they failed because the registry was down
		b.attempts, b.window = 0, window{}
		b.closedAt.Store(int64(now))
		b.open.Store(false)
	}
	b.mu.Unlock()
	if closes {
		b.opts.OnChange(true)
	}
}

func (b *Breaker) failed(now time.Duration, name string, err *registry.UpstreamError) {
	b.mu.Lock()
	b.lastError = fault.Reason{Cause: fault.CauseOf(err), Text: outbound.Describe(err)}
	b.countLocked(now, name, err)
	if !IsNameError(err) {
		b.contact.missed, b.contact.broken = now, true
	}
	first := b.streak.Failures == 0
	if b.streak.Failures++; first {
		b.streak.Began = now
	}
	b.streak.Last, b.streak.LastName = now, cmp.Or(name, b.streak.LastName)
	b.streak.TimedOut, b.streak.refused = err.Timeout, b.streak.refused || refusesAll(err)
	b.probeDeadline = 0
	wasOpen := b.open.Load()
	opens := !wasOpen && b.failsTooOftenLocked(now)
	if b.needed[name] && wasOpen { // it was no probe, and must not put off the next one
		b.needed[name], b.nextProbe = false, max(b.nextProbe, now+err.RetryAfter)
	} else if wasOpen || opens {
		b.attempts++
		b.nextProbe = now + max(b.opts.Backoff.After(b.attempts), err.RetryAfter)
		b.open.Store(true)
	}
	b.mu.Unlock()
	if opens {
		b.opts.OnChange(false)
	}
	if first {
		b.opts.OnFailing()
	}
}

// countLocked counts a failure towards opening the breaker, unless the last call
// for this name failed too.
func (b *Breaker) countLocked(now time.Duration, name string, err *registry.UpstreamError) {
	if _, known := b.failingNames[name]; known {
		return
	}
	if name != "" {
		if b.failingNames == nil || len(b.failingNames) >= maxFailingNames {
			b.failingNames = map[string]struct{}{}
		}
		b.failingNames[name] = struct{}{}
	}
	if IsNameError(err) {
		b.nameErrors++
		return
	}
	b.unreached++
	second := b.window.at(now)
	second.calls++
	second.failed++
}

func (b *Breaker) failsTooOftenLocked(now time.Duration) bool {
	return b.unreached >= maxUnreached || b.nameErrors >= maxNameErrors || b.window.halfFailed(now)
}

// ConfirmStreak records that probes have failed too, so that the registry counts
// as silent although the breaker is closed. It does nothing if a call has
// succeeded since.
func (b *Breaker) ConfirmStreak() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.streak.confirmed = b.streak.Failures > 0
}

// CountCall counts a call whose result is not passed to [Breaker.Done].
func (b *Breaker) CountCall() { b.calls.Add(1) }

// CountFailure records a failure for the status alone. It never opens the breaker.
func (b *Breaker) CountFailure(err *registry.UpstreamError) {
	b.failures.Add(1)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lastError = fault.Reason{Cause: fault.CauseOf(err), Text: outbound.Describe(err)}
}

// ExcuseFailures makes [Status.Down] disregard that the calls so far have failed.
func (b *Breaker) ExcuseFailures() { b.excused.Store(b.failures.Load()) }

// Status returns a snapshot of the breaker.
func (b *Breaker) Status() Status {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := Status{State: Closed, LastSuccess: b.lastSuccess, LastError: b.lastError.Text, LastCause: b.lastError.Cause,
		LastHeard: b.contact.heard, Unheard: b.contact.broken,
		Calls: b.calls.Load(), Failures: b.failures.Load(), Streak: b.streak, excused: b.excused.Load()}
	if b.open.Load() {
		s.State, s.NextProbe = Open, b.nextProbe
		if b.probeDeadline > 0 {
			s.State = HalfOpen
		}
	}
	return s
}

// A State is the state of a breaker, as operators see it.
type State string

// The states of a breaker.
const (
	Closed   State = "closed"
	Open     State = "open"
	HalfOpen State = "half-open"
)

// A Status is a snapshot of a breaker.
type Status struct {
	State           State
	LastSuccess     time.Duration // -1: no call has succeeded
	LastHeard       time.Duration // like LastSuccess, but an answer from a copy counts as of its confirmation
	Unheard         bool          // a call has not reached the registry since then
	NextProbe       time.Duration // 0 if the breaker is closed
	LastError       string        // without secrets
	LastCause       fault.Cause
	Calls, Failures uint64
	Streak          Streak
	excused         uint64
}

// Silent reports whether the breaker or a probe has shown that the registry does
// not answer.
func (s *Status) Silent() bool { return s.State != Closed || s.Streak.confirmed }

// Down reports whether the registry is silent, or all calls so far have failed.
func (s *Status) Down() bool { return s.Silent() || s.LastSuccess < 0 && s.Failures > s.excused }

// A Streak is the consecutive failures since the last success.
type Streak struct {
	Failures    int
	Began, Last time.Duration // when the first and the last call failed
	LastName    string        // of the last failure that concerned a single name
	TimedOut    bool          // the last failure was a timeout
	refused     bool          // see refusesAll
	confirmed   bool          // see [Breaker.ConfirmStreak]
}

// A contact is what is known of the registry itself, whatever copies have answered.
type contact struct {
	heard  time.Duration // its newest word; -1: there is none
	missed time.Duration // when a call last failed to reach it
	broken bool          // no word is as new as that
}

func (c *contact) hear(at time.Duration) {
	c.heard, c.broken = max(c.heard, at), c.broken && at < c.missed
}

// A window counts the calls of the last seconds, in a ring.
type window [windowSeconds]bucket

type bucket struct {
	second        int64
	calls, failed int
}

func (w *window) at(now time.Duration) *bucket {
	second := int64(now / time.Second)
	b := &w[second%windowSeconds]
	if b.second != second {
		*b = bucket{second: second}
	}
	return b
}

func (w *window) halfFailed(now time.Duration) bool {
	oldest := int64(now/time.Second) - windowSeconds
	calls, failed := 0, 0
	for _, b := range w {
		if b.second > oldest {
			calls += b.calls
			failed += b.failed
		}
	}
	return calls >= minWindowCalls && 2*failed >= calls
}

// refusesAll reports whether the registry throttles the node, or does not know its credentials.
func refusesAll(err *registry.UpstreamError) bool {
	return err.Status == 429 || err.Status == 401 || err.RetryAfter > 0
}

// IsNameError reports whether a failure concerns one name alone, because the
// registry itself answered. Some statuses concern the whole registry: those with
// which gateways report that it cannot be reached, refused credentials, and too
// many requests.
func IsNameError(err *registry.UpstreamError) bool {
	if err.NameOnly {
		return true
	}
	if err.Harmless || err.Timeout || err.Status == 0 {
		return false
	}
	switch err.Status {
	case 401, 403, 429, 502, 503, 504:
		return false
	}
	return true
}
