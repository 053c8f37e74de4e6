package health

import (
	"fmt"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// A Caller says for whom a call would be made.
type Caller uint8

// Only clients get tries.
const (
	Node        Caller = iota // nobody waits for it
	Client                    // a client that has a copy to fall back on, or follows the name
	NeedyClient               // a client without a copy
)

// A Request asks for permission to call the source.
type Request struct {
	Caller   Caller
	Name     string
	Backoff  Backoff // that of the name
	ViaOwner bool    // a peer that reaches the source would make the call, so this node's breaker means nothing
}

// A Gate is the reply to a [Request].
type Gate uint8

// The caller passes Try and TryBehind on to its call, which the breaker then does not hold up.
const (
	Go        Gate = iota // fetch as usual
	Turn                  // the breaker is open, but its pause is over: fetch, and the first call gets the turn
	Try                   // fetch despite the pause
	TryBehind             // do so too, but answer without waiting for it, because the source hangs
	Hold                  // answer with the copy, or with the last error
)

// Tries reports whether the caller has got a try.
func (g Gate) Tries() bool { return g == Try || g == TryBehind }

// Admit decides whether a fetch may begin. It takes no lock unless something fails.
func (m *Monitor) Admit(now time.Duration, r Request) Gate {
	backsOff := m.Pause(now, r.Backoff) > 0
	if !backsOff && (r.ViaOwner || !m.Pausing(now)) {
		return Go
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case !backsOff && m.nextTurnLocked() <= now:
		return Turn
	case !backsOff && r.Caller == NeedyClient && (m.mayPassLocked(now, r.Name) || m.stateLocked(now) == Slow):
		return Go
	case r.Caller == Node:
		return Hold
	}
	return m.takeTryLocked(now, r.Backoff)
}

// TakeTry is [Monitor.Admit] for a client that no pause holds back, but a call that hangs. It
// returns Try, TryBehind or Hold.
func (m *Monitor) TakeTry(now time.Duration, b Backoff) Gate {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.takeTryLocked(now, b)
}

func (m *Monitor) takeTryLocked(now time.Duration, b Backoff) Gate {
	if now < m.tryDueLocked(now, b) {
		return Hold
	}
	// A try of a source that hangs keeps its client waiting. That is worth it only for a rare
	// client, which would otherwise never get a current answer.
	wait := ClientTimeout
	if m.opts.Can.Exact {
		wait = SilenceTimeout(m.opts.Timeout)
	}
	rare := now-m.triedAt >= 3*wait
	m.triedAt, m.nextTry = now, max(m.nextTry+m.opts.Recheck.Min, now+m.tryGap())
	if m.hangsLocked(b) && !rare {
		return TryBehind
	}
	return Try
}

// tryGap is the least time between a call and the next try. It is below Recheck.Min, or a client
// that asks at that very pace would miss every other try. The average stays at Recheck.Min.
func (m *Monitor) tryGap() time.Duration { return m.opts.Recheck.Min * 4 / 5 }

// tryDueLocked returns when a name with this back-off may have a try.
func (m *Monitor) tryDueLocked(now time.Duration, b Backoff) time.Duration {
	due := max(m.nextTry, m.streak.tryAt, m.throttle.Load())
	switch {
	case m.Pause(now, b) == 0:
		return due
	case b.Firm:
		return forever
	}
	return max(due, m.tryAfter(b.At, b.Err))
}

// tryAfter returns when a call that has failed at the given time allows a try. err may be nil.
func (m *Monitor) tryAfter(at time.Duration, err *registry.UpstreamError) time.Duration {
	switch {
	case err == nil:
		return at + m.tryGap()
	case err.RetryAfter > 0:
		return at + max(err.RetryAfter, m.tryGap())
	case fault.Refuses(err): // it has named no pause, so it gets the whole back-off
		return forever
	case err.Timeout: // the call began long ago
		return at
	}
	return at + m.tryGap()
}

// Pausing reports whether the breaker is open, or the source has asked for a pause. It takes no lock.
func (m *Monitor) Pausing(now time.Duration) bool { return m.open.Load() || now < m.throttle.Load() }

// nextTurnLocked returns when the source may be called without a try.
func (m *Monitor) nextTurnLocked() time.Duration {
	if !m.open.Load() {
		return m.throttle.Load()
	}
	return max(m.breaker.nextTurn, m.breaker.turnEnds, m.throttle.Load())
}

// leastRetry is the wait for a call that depends on the result of another.
const leastRetry = 2 * time.Millisecond

// TurnIn returns how long the node has to wait before it calls the source, or 0 if it need not.
func (m *Monitor) TurnIn(now time.Duration) time.Duration {
	if !m.Pausing(now) {
		return 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.turnInLocked(now)
}

func (m *Monitor) turnInLocked(now time.Duration) time.Duration {
	switch {
	case m.nextTurnLocked() <= now:
		return 0
	case !m.open.Load():
		return m.throttle.Load() - now
	}
	return max(m.breaker.nextTurn-now, m.throttle.Load()-now, leastRetry) // a turn under way may end at any time
}

// TakeTurn reports whether the source may be called now. If so, a [Call] or an [Unasked] must follow.
func (m *Monitor) TakeTurn(now time.Duration) bool {
	if !m.Pausing(now) {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if now < m.nextTurnLocked() {
		return false
	}
	if b := &m.breaker; m.open.Load() {
		b.turnEnds, b.nextTurn = now+m.opts.Recheck.Max, now+m.opts.Recheck.After(b.attempts)
	}
	return true
}

// Pass reports whether a call that a client needs passes the open breaker. If the source is Slow,
// that is undecided until the overdue calls end. A dead source gets no further call that way, and
// the clients of a slow one get no error.
func (m *Monitor) Pass(now time.Duration, name string) (passes, undecided bool) {
	if !m.open.Load() {
		return false, false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case !m.mayPassLocked(now, name):
		return false, m.stateLocked(now) == Slow
	case m.nextTurnLocked() <= now: // it takes the turn instead
		return false, false
	}
	m.breaker.need(name, true)
	return true, false
}

func (m *Monitor) mayPassLocked(now time.Duration, name string) bool {
	hangs := m.streak.timedOut && now-m.answeredAt > lately // each call would keep a client waiting
	hopeless := m.answeredAt < 0 || m.streak.refused || now < m.throttle.Load() || hangs
	return !hopeless && m.breaker.hasRoomFor(now, name)
}

// RetryIn returns when a client that was held back should ask again. That is at the end of the
// pauses, or at the next try.
func (m *Monitor) RetryIn(now time.Duration, b Backoff) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.retryInLocked(now, b)
}

func (m *Monitor) retryInLocked(now time.Duration, b Backoff) time.Duration {
	pauses := max(m.Pause(now, b), m.turnInLocked(now))
	return max(min(pauses, m.tryDueLocked(now, b)-now), leastRetry)
}

// Refusal returns the error for a call that was not made because of the breaker.
func (m *Monitor) Refusal(now time.Duration) *registry.UpstreamError {
	m.mu.Lock()
	defer m.mu.Unlock()
	err := ErrPaused
	if last := m.lastErrorLocked(); last != "" {
		err = fmt.Errorf("%s; after this and other failures, %w", last, ErrPaused)
	}
	return &registry.UpstreamError{Registry: m.opts.Name, Err: err, RetryAfter: m.retryInLocked(now, Backoff{}), Harmless: true}
}
