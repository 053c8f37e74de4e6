package health

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Lapse is how long a failure is reported if only a further client's call would show its end.
const Lapse = 30 * time.Second

// notes are what only operators are told. No call depends on them.
type notes struct {
	failures  uint64 // calls since the start
	excused   uint64 // so many of them do not make the source count as down, see [NewParent]
	lastError fault.Reason

	heard     time.Duration // the source's newest word, whatever copies have answered; -1: there is none
	missed    time.Duration // when a call last failed to reach it
	unheard   bool          // no word is as new as that
	confirmed time.Duration // the newest [Confirmation]; -1: there is none
	old       OldAnswer
	oldAt     time.Duration
	downSince time.Duration // when the outage began that a reload has met; -1: it has met none

	request run // of the requests to a mirror's origin; one URL may fail alone, so they are no outage
	parent  run // of a leaf's questions; once its copies have expired, no stale answer shows an outage
	passed  run // of the requests past the cache

	passedFailures uint64        // since the start
	passedAt       time.Duration // when one was last answered; -1: never
	reshapedAt     time.Duration // when a reload last changed the source; 0: never
	nextPassedLog  time.Duration

	toldDown, toldLost, toldPassed bool // what the log says
}

// A run is some failures in a row. It lapses, because no further client may ask.
type run struct {
	failures    int
	last, until time.Duration // when the last one came, and when the run lapses
	status      int           // of the last one; 0: there was no answer
	why         fault.Reason
	paths       []string // the first few for which the source was not reached
	unconnected bool     // the last one got no connection
}

func (r *run) add(now, lasts time.Duration, status int, why fault.Reason) {
	r.failures++
	r.last, r.until, r.status, r.why = now, now+lasts, status, why
}

func (r *run) has(failures int, now time.Duration) bool {
	return r.failures >= failures && now < r.until
}

func (n *notes) hear(at time.Duration) {
	n.heard, n.unheard = max(n.heard, at), n.unheard && at < n.missed
}

func (n *notes) noteError(err *registry.UpstreamError) {
	n.lastError = fault.Reason{Cause: fault.CauseOf(err), Text: outbound.Describe(err)}
}

// noteRequestLocked notes how a call to an origin has ended. The mirror itself reports a status 401.
func (m *Monitor) noteRequestLocked(now time.Duration, err *registry.UpstreamError) {
	switch r := &m.notes.request; {
	case err == nil || err.Status == http.StatusUnauthorized:
		*r = run{}
	case err.Harmless && err.NameOnly: // the origin may only dislike the stranger of a web site
	case err.Status != 0:
		r.add(now, Lapse, err.Status, fault.Reason{})
	case err.Harmless: // the node has given up, which says nothing about the origin
	case err.NameOnly:
		*r = run{}
	default: // it lasts until a probe has decided whether the origin is down
		r.add(now, m.probeAfter()+Lapse, 0, ReasonOf(err))
	}
}

// noteWaitLocked tells of a silent origin as soon as clients get copies for it, which is long before
// its calls time out. A client that gives up early shows nothing.
func (m *Monitor) noteWaitLocked(now time.Duration, w Waited) {
	if w.Direct && max(now-w.Since, m.Silence.Length(now)) >= ClientTimeout {
		m.notes.request.add(now, Lapse, 0, fault.Reason{Cause: fault.Timeout, Text: "a client has waited in vain"})
	}
}

func (m *Monitor) noteParentLocked(now time.Duration, r Parent) {
	n := &m.notes
	if r.Err == nil {
		n.parent = run{}
		if r.Confirmed >= n.request.last { // the parent also answers from its cache
			n.request = run{}
		}
		return
	}
	n.failures++
	n.noteError(r.Err)
	if r.Replied && !r.Err.Harmless {
		n.parent.add(now, Lapse, 0, fault.Reason{})
	}
	switch {
	case !r.Called || !m.opts.Can.Exact:
	case r.Err.Status == 0:
		n.request.add(now, Lapse, 0, fault.Reason{Text: "the parent has got no response; " + fault.MemberSaysWhy})
	default:
		m.noteRequestLocked(now, r.Err)
	}
}

func (m *Monitor) passedLocked(now time.Duration, e Passed, log *News) {
	n, r := &m.notes, &m.notes.passed
	unreached := e.Err != nil || isGatewayError(e.Status)
	broken := e.Status == http.StatusInternalServerError && m.opts.Can.Exact // Consul and Nacos also refuse a bad request with it
	if !unreached && !broken {
		log.PassedRecover = n.toldPassed
		*r, n.passedAt, n.toldPassed = run{}, now, false
		return
	}
	why := fault.Reason{Cause: fault.OfStatus(e.Status), Text: fmt.Sprint("status ", e.Status)}
	if e.Err != nil {
		why = ReasonOf(&registry.UpstreamError{Err: e.Err})
	}
	if m.heardSinceLocked(r.last) {
		*r = run{}
	}
	n.passedFailures++
	r.add(now, fault.PassedLasts, e.Status, why)
	r.unconnected = e.Err != nil && outbound.OutcomeOf(nil, e.Err) == outbound.NotSent
	if unreached && len(r.paths) < fault.PassedFailures && !slices.Contains(r.paths, e.Path) {
		r.paths = append(r.paths, e.Path)
	}
	if now >= n.nextPassedLog {
		log.PassedFail = why.Text
		n.nextPassedLog, n.toldPassed = now+fault.PassedLasts, true
	}
}

// heardSinceLocked reports whether the source has answered the cache since the given time. That of
// a leaf hears only the parent.
func (m *Monitor) heardSinceLocked(at time.Duration) bool {
	return !m.opts.OnLeaf && m.notes.heard > at
}

// inheritTimes is for a reload that changes the source's shape. Operators and alerts know a source by its
// name, so the reload neither forgets its last answer nor begins its outage anew. The caller has locked old.
func (m *Monitor) inheritTimes(old *Monitor, now time.Duration) {
	n := &m.notes
	n.heard, n.confirmed, n.passedAt, n.reshapedAt = old.notes.heard, old.notes.confirmed, old.notes.passedAt, now
	if old.answeredAt < 0 || old.streak.failures > 0 {
		n.downSince = old.downSinceLocked()
	}
}

// downSinceLocked returns when the calls began to fail, if they do. It returns -1 if none has ever been answered.
func (m *Monitor) downSinceLocked() time.Duration {
	if m.answeredAt < 0 {
		return m.notes.downSince
	}
	return m.streak.began
}

// A Report is what operators are told of a source.
type Report struct {
	fault.Source // only the fields that follow from events are set

	Breaker         string        // closed, open or half-open
	NextTurn        time.Duration // -1 if the breaker is closed
	Calls, Failures uint64

	// These are -1 if there was none.
	Heard     time.Duration // the source's newest word, as far as calls and watches show it
	Confirmed time.Duration // the newest [Confirmation]
	PassedAt  time.Duration // the last answer to a request past the cache

	ReshapedAt time.Duration // answers before it came from the source as it was before a reload
}

// Report returns what operators are told.
func (m *Monitor) Report(now time.Duration) Report {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, downSince := &m.notes, m.downSinceLocked()
	r := Report{Breaker: "closed", NextTurn: -1, Calls: m.calls.Load(), Failures: n.failures + n.passedFailures,
		Heard: n.heard, Confirmed: n.confirmed, PassedAt: n.passedAt, ReshapedAt: n.reshapedAt}
	r.Source = fault.Source{Name: m.opts.Name, Replica: m.opts.Can.Replica, OnLeaf: m.opts.OnLeaf,
		Last: n.lastError, Down: m.callsFailLocked(), WasUp: downSince >= 0, DownFor: now - downSince, Unreached: m.unreachedLocked(),
		Stale: now < n.old.Until, Relayed: n.old.Relayed, ParentFails: n.parent.has(fault.PassedFailures, now)}
	if m.open.Load() {
		r.Breaker, r.NextTurn = "open", max(m.breaker.nextTurn, m.throttle.Load())
		if m.breaker.turnEnds > 0 {
			r.Breaker = "half-open"
		}
	}
	if n.unheard {
		r.Unheard = m.lastFailureLocked()
	}
	if n.request.has(1, now) {
		r.Status, r.Unanswered = n.request.status, n.request.why
	}
	if n.passed.has(fault.PassedFailures, now) && !m.heardSinceLocked(n.passed.last) {
		r.Passed, r.PassedDown = n.passed.why, n.passed.unconnected || len(n.passed.paths) == fault.PassedFailures
	}
	return r
}
