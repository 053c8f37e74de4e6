// Package silence counts the wait for an upstream once, and not for each client.
//
// An upstream is silent from the start of the oldest call since which it has answered nothing. Whoever
// has something else to turn to, such as a copy or a standby, counts its timeout from then. Once that
// is over, each further call gets only a brief wait, and one answer ends the silence.
//
// The package reads no clock and starts no goroutine. Times are durations since any fixed moment.
package silence

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

const (
	// DefaultTimeout is the wait for an upstream that is not known to be slow.
	DefaultTimeout = 5 * time.Second
	// Noticeable is how long a call must have waited to count against the upstream after it has ended.
	// It is below a second, at which impatient clients give up.
	Noticeable = 900 * time.Millisecond
	// lapse is how long a silence outlasts its calls, since an idle upstream may have come back long ago.
	lapse = 30 * time.Second
	// Recheck is how soon a waiter learns of what others have seen.
	Recheck = 250 * time.Millisecond
)

// A Meter measures the silence of one upstream. The zero value is ready, and safe for concurrent use.
type Meter struct {
	mu       sync.Mutex    // protects the fields below
	begun    uint64        // counts the calls
	open     []Call        // those under way that have begun since the last answer, the oldest first
	past     time.Duration // how long the silence was at pastAt; time without a call adds nothing
	pastAt   time.Duration
	answered time.Duration // when the upstream last answered
	usual    time.Duration // see [Meter.Usual]
}

// A Call is the result of [Meter.Begin].
type Call struct {
	Began time.Duration
	id    uint64
}

// Begin notes the start of a call. [Meter.Answered], [Meter.Unanswered] or [Meter.Forget] must follow.
func (m *Meter) Begin(now time.Duration) Call {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.begun++
	c := Call{Began: now, id: m.begun}
	m.open = append(m.open, c)
	return c
}

// Answered ends a call, and the silence.
func (m *Meter) Answered(now time.Duration, c Call) {
	m.Heard(now)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.usual = max(now-c.Began, m.usual*3/4, 1)
}

// Unanswered ends a call that has failed or was given up.
func (m *Meter) Unanswered(now time.Duration, c Call) {
	m.mu.Lock()
	defer m.mu.Unlock()
	length := m.lengthLocked(now)
	if m.removeLocked(c) && now-c.Began >= Noticeable {
		m.past, m.pastAt = length, now
	}
}

// Forget ends a call that says nothing about the upstream.
func (m *Meter) Forget(c Call) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.removeLocked(c)
}

func (m *Meter) removeLocked(c Call) (found bool) {
	i, found := slices.BinarySearchFunc(m.open, c, func(a, b Call) int { return cmp.Compare(a.id, b.id) })
	if found {
		m.open = slices.Delete(m.open, i, i+1)
	}
	return found
}

// Heard notes that the upstream has answered somebody at the given time, which may be long ago.
// Calls from before then are only slow, and count no longer.
func (m *Meter) Heard(at time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open = slices.DeleteFunc(m.open, func(c Call) bool { return c.Began <= at })
	m.answered, m.past = max(m.answered, at), min(m.past, max(m.pastAt-at, 0))
}

// Hint takes another's word that the upstream has been silent for so long. An answer that this
// meter has seen meanwhile counts for more.
func (m *Meter) Hint(now, length time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if length = min(length, now-m.answered); length > m.lengthLocked(now) {
		m.past, m.pastAt = length, now
	}
}

// Length returns for how long the upstream has been silent.
func (m *Meter) Length(now time.Duration) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lengthLocked(now)
}

func (m *Meter) lengthLocked(now time.Duration) time.Duration {
	since := now
	if len(m.open) > 0 {
		since = m.open[0].Began
	}
	if since-m.pastAt >= lapse {
		return now - since
	}
	return max(m.past+now-max(since, m.pastAt), now-since)
}

// Usual returns the longest time of the last few answered calls, or 0 if there was none.
func (m *Meter) Usual() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.usual
}

// Brief returns the wait in a silence for a call that usually takes so long. It leaves time for the
// usual answer, because the silence may be that of a single URL.
func Brief(usual time.Duration) time.Duration { return max(1500*time.Millisecond, usual*6/5) }

// A Wait is that of somebody who has something else to turn to.
type Wait struct {
	Began   time.Duration
	Timeout time.Duration // it ends when it has lasted so long, or the silence has
	Brief   time.Duration // but no silence ends it sooner than this, see [Brief]
}

// Next returns how long to sleep before asking again, or 0 if the wait is over.
func (m *Meter) Next(now time.Duration, w Wait) time.Duration {
	waited := now - w.Began
	if least := min(w.Brief, w.Timeout); waited < least {
		return least - waited
	}
	return min(max(w.Timeout-max(waited, m.Length(now)), 0), Recheck)
}
