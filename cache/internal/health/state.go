package health

import (
	"cmp"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
)

// A State says how a source is. A greater state is a worse one.
type State uint8

// The package comment has what each state means.
const (
	Up State = iota
	Suspect
	Failing
	Slow
	Down
)

func (s State) String() string { return [...]string{"up", "suspect", "failing", "slow", "down"}[s] }

// A Status is the state of a source, and the times behind it.
type Status struct {
	State      State
	Lost       bool          // checks have failed, so the other nodes do this one's work
	Failures   int           // calls that have failed since the last answer
	FailedAt   time.Duration // when the last of these failed
	AnsweredAt time.Duration // when a call was last answered; -1: never
	WorkedAt   time.Duration // when the source gave its newest answer that was no error; -1: never
	ResumedAt  time.Duration // when the last answer came after a long time without any
}

// Status returns how the source is.
func (m *Monitor) Status(now time.Duration) Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	return Status{State: m.stateLocked(now), Lost: m.lostLocked(), Failures: m.streak.failures,
		FailedAt: m.streak.last, AnsweredAt: m.answeredAt, WorkedAt: m.worked.Load(), ResumedAt: m.resumedAt}
}

func (m *Monitor) stateLocked(now time.Duration) State {
	clientsStillWait := m.overdue > 0 && m.streak.timedOut && now-m.streak.began < ClientTimeout-m.opts.Timeout
	probesHang := m.probes.doubted >= m.answeredAt && m.probesOverdueLocked(now)
	switch {
	case m.open.Load() && clientsStillWait:
		return Slow
	case !m.reachesLocked():
		return Down
	case m.streak.failures > 0:
		return Failing
	case m.suspectedAt > max(m.answeredAt, 0) || probesHang:
		return Suspect
	}
	return Up
}

// silentLocked reports whether the breaker or a probe has shown that the source does not answer.
func (m *Monitor) silentLocked() bool { return m.open.Load() || m.streak.confirmed }

// callsFailLocked reports whether the source is silent, or all calls so far have failed.
func (m *Monitor) callsFailLocked() bool {
	return m.silentLocked() || m.answeredAt < 0 && m.notes.failures > m.notes.excused
}

func (m *Monitor) lostLocked() bool { return m.lost != fault.Reason{} }

func (m *Monitor) reachesLocked() bool { return !m.lostLocked() && !m.callsFailLocked() }

// Unreached returns why the source is Slow or Down. It is zero in the other states, in which
// this node can work for its peers.
func (m *Monitor) Unreached() fault.Reason {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.unreachedLocked()
}

// unreachedLocked prefers the last call's failure to that of a check, because clients' calls may
// take all turns of an open breaker.
func (m *Monitor) unreachedLocked() fault.Reason {
	callsFail := m.callsFailLocked() && m.streak.failures > 0
	switch {
	case m.reachesLocked():
		return fault.Reason{}
	case m.lostLocked() && !callsFail:
		return m.lost
	case m.lostLocked() && m.streak.timedOut:
		return Hangs
	}
	return m.lastFailureLocked()
}

// lastFailureLocked returns the last error, for a place that names the source already.
func (m *Monitor) lastFailureLocked() fault.Reason {
	return fault.Reason{Cause: m.notes.lastError.Cause, Text: cmp.Or(Clip(m.lastErrorLocked()), ErrPaused.Error())}
}

func (m *Monitor) lastErrorLocked() string {
	return strings.TrimPrefix(m.notes.lastError.Text, "registry "+m.opts.Name+": ")
}

// Open reports whether the breaker is open. It takes no lock.
func (m *Monitor) Open() bool { return m.open.Load() }

// ClosedAt returns when the breaker last closed, or -1 if it never has. It takes no lock.
func (m *Monitor) ClosedAt() time.Duration { return m.closedAt.Load() }

// ClientTimeout is how long the node assumes that a client waits, as the default of http.timeout does.
const ClientTimeout = 5 * time.Second

// OverdueAfter returns the timeout, or more for a source that is known to be slow. It takes no lock.
func (m *Monitor) OverdueAfter() time.Duration {
	return max(m.opts.Timeout, min(2*m.peak.Load(), m.opts.HardTimeout))
}

// SilenceTimeout returns how long a fetch from an origin that hangs may take before lookups get
// the copy. An origin that is back mostly answers within that time.
func SilenceTimeout(timeout time.Duration) time.Duration { return max(timeout/10, time.Millisecond) }

// Hangs reports whether a call for a name with this back-off would probably time out: the last one
// did, or those of several other names. A timeout during an outage of the whole source counts only
// until that ends, because it says nothing about the name.
func (m *Monitor) Hangs(b Backoff) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.hangsLocked(b)
}

func (m *Monitor) hangsLocked(b Backoff) bool {
	timedOut := b.Err != nil && b.Err.Timeout && b.At > m.resumedAt
	return timedOut || m.timeouts.several
}
