package health

import (
	"net/http"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// An Event is something that the node has seen of a source. [Monitor.Observe] lists them all.
type Event interface{ event() }

type (
	// A Call is a call to the source that has ended, or is overdue.
	Call struct {
		Name      string // "": it was for the list, or it was a watch
		Asked     time.Duration
		Err       *registry.UpstreamError // nil: the source has answered, if only that the name does not exist
		Confirmed time.Duration           // only without Err: when the source itself gave that answer

		FromCopy   bool // the adapter has answered from a copy of its own
		Timed      bool // its duration shows how long lookups take
		Overdue    bool // it counts as timed out, but goes on, and a Late will follow
		Needed     bool // a client without a copy has waited for it
		Try        bool // see [Try]
		OnlyClient bool // only with Err: the node could not ask for this name by itself
	}
	// Late is the end of a call that was overdue.
	Late Call
	// Unasked is a call that the adapter has answered without the source.
	Unasked struct{}
	// TryUnused gives back a try that has caused no call.
	TryUnused struct{}
	// Alive is a sign of life of a watch.
	Alive struct{}
	// Parent is a reply or a push of a leaf's parent, or the lack of a reply.
	Parent struct {
		Name      string
		Err       *registry.UpstreamError
		Confirmed time.Duration // only without Err: when the source gave that answer
		Replied   bool          // only with Err: it is the parent's own word, and not a failure of the link
		Called    bool          // only with Replied: the parent's call to the source has failed
	}
	// NewParent says that the failures of a leaf so far may have been those of another parent.
	NewParent struct{}
	// Waited says that a client has waited in vain since the given time.
	Waited struct {
		Since  time.Duration
		Direct bool // for a call of this node to a mirror's origin, and not for a peer or the parent
	}
	// Refresh says that an operator asks for a refresh, and so may know that the source is back.
	Refresh struct{}

	// Answered has a name that probes may ask for.
	Answered struct{ Name string }
	// PingFailed says that a connection has ended or misses its keep-alive. One connection may
	// fail alone, so that only causes a check.
	PingFailed struct{}
	// Connected says that a new connection works. It causes one check for each outage, because
	// connections may work while lookups fail.
	Connected struct{}
	// Probed is the end of a probe. Its call is an event of its own.
	Probed struct {
		Probe
		Asked time.Duration
		Err   *registry.UpstreamError
	}

	// OldAnswer is an answer that was not fresh when it came. An adapter may answer each call although
	// nothing answers behind it. No call fails then, but operators must be told.
	OldAnswer struct {
		Relayed bool          // it is from a cache in between, which itself answers
		Until   time.Duration // when it lapses, because no further call may come
	}
	// FreshAnswer ends an OldAnswer that came before the source confirmed it.
	FreshAnswer struct{ Confirmed time.Duration }
	// Confirmation is the time at which the source itself has confirmed an answer of its adapter.
	Confirmation struct{ At time.Duration }
	// Passed is a request that went past the cache. Clients choose such requests, so they only
	// inform operators and end a silence, and never change the state.
	Passed struct {
		Path   string
		Status int // 0 with Err
		Err    error
	}
)

func (Call) event()         {}
func (Late) event()         {}
func (Unasked) event()      {}
func (TryUnused) event()    {}
func (Alive) event()        {}
func (Parent) event()       {}
func (NewParent) event()    {}
func (Waited) event()       {}
func (Refresh) event()      {}
func (Answered) event()     {}
func (PingFailed) event()   {}
func (Connected) event()    {}
func (Probed) event()       {}
func (OldAnswer) event()    {}
func (FreshAnswer) event()  {}
func (Confirmation) event() {}
func (Passed) event()       {}

// Observe takes note of an event. The plan is empty for TryUnused, OldAnswer, FreshAnswer and
// Confirmation, which may therefore come from the holder of a lock.
func (m *Monitor) Observe(now time.Duration, e Event) (p Plan) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch e := e.(type) {
	case Call:
		m.callEndedLocked(now, e, &p)
	case Late:
		m.lateCallEndedLocked(now, Call(e), &p)
	case Unasked: // if it had the breaker's turn, the next call takes its place
		m.calls.Add(1)
		m.breaker.nextTurn, m.breaker.turnEnds = 0, 0
	case TryUnused:
		m.nextTry -= m.opts.Recheck.Min
	case Alive:
		m.aliveLocked(now, now, &p)
	case Parent:
		m.parentRepliedLocked(now, e, &p)
	case NewParent: // no client may ask again, and a leaf does not probe
		m.notes.excused = m.notes.failures
	case Waited:
		if m.answeredAt < e.Since {
			m.suspectedAt = now
			m.noteWaitLocked(now, e)
		}
	case Refresh:
		m.breaker.nextTurn = 0
		m.throttle.Store(0)

	case Answered:
		p.Wake = m.probes.addName(e.Name) // without a name, Next has planned no checks
	case PingFailed:
		p.Wake, m.probes.pingFailed = !m.probes.pingFailed, true
	case Connected:
		inDoubt := m.probes.waitsSince(now) || !m.reachesLocked()
		p.Wake = inDoubt && !m.probes.connected
		m.probes.connected = m.probes.connected || inDoubt
	case Probed:
		m.probeEndedLocked(now, e, &p)

	case OldAnswer:
		m.notes.old, m.notes.oldAt = e, now
	case FreshAnswer:
		if e.Confirmed >= m.notes.oldAt {
			m.notes.old.Until = 0
		}
	case Confirmation:
		m.notes.confirmed = max(m.notes.confirmed, e.At)
	case Passed:
		if e.Err == nil {
			m.Silence.Heard(now)
		}
		m.passedLocked(now, e, &p.Log)
	}
	return p
}

// Count counts a request that has no event of its own. It takes no lock.
func (m *Monitor) Count() { m.calls.Add(1) }

func (m *Monitor) callEndedLocked(now time.Duration, c Call, p *Plan) {
	m.calls.Add(1)
	if c.Overdue {
		m.overdue++
	}
	if c.Err == nil || !c.Err.Harmless || c.Try && c.Err.Timeout { // the name may hang alone, whatever has answered since
		m.timeouts.note(c.Name, c.Err)
	}
	if m.opts.Can.Exact {
		m.noteRequestLocked(now, c.Err)
	}
	if c.Err != nil && c.Err.Harmless && !c.Err.NameOnly { // it says nothing about the source
		m.breaker.turnEnds = 0
		return
	}
	if c.Err == nil {
		m.succeededLocked(now, c, p)
		return
	}
	m.notes.failures++
	m.failedAt = now
	m.probes.newFailure = m.probes.newFailure || !c.Try
	if c.Err.NameOnly { // the source is there
		m.answeredLocked(now, c.Asked, now, p)
		return
	}
	m.failedLocked(now, c, p)
}

func (m *Monitor) lateCallEndedLocked(now time.Duration, c Call, p *Plan) {
	m.overdue--
	switch {
	case c.Err == nil && !c.FromCopy:
		m.timeouts = timeouts{}
		m.succeededLocked(now, c, p)
	case c.Err != nil && c.Err.NameOnly:
		m.answeredLocked(now, c.Asked, now, p)
	}
}

// parentRepliedLocked never opens the breaker, because the parent has its own.
func (m *Monitor) parentRepliedLocked(now time.Duration, r Parent, p *Plan) {
	m.noteParentLocked(now, r)
	if r.Err == nil || !r.Err.Harmless {
		m.timeouts.note(r.Name, r.Err)
	}
	if r.Err == nil {
		m.aliveLocked(now, r.Confirmed, p)
	}
}

// succeededLocked also takes an answer from the adapter's own copy for a success, because the
// breaker must not keep clients from that copy.
func (m *Monitor) succeededLocked(now time.Duration, c Call, p *Plan) {
	if c.Timed {
		took, peak := now-c.Asked, m.peak.Load()
		if took >= max(time.Second, 2*peak) {
			m.lateAt = now
		}
		m.peak.Store(max(took, peak*3/4))
	}
	heard := now
	if c.FromCopy {
		heard = c.Confirmed
	}
	delete(m.breaker.failingNames, c.Name)
	m.answeredLocked(now, c.Asked, heard, p)
	m.workedLocked(c.Confirmed, p)
}

// answeredLocked handles a call that the source has answered. heard is the time of the source's own word.
func (m *Monitor) answeredLocked(now, asked, heard time.Duration, p *Plan) {
	m.Silence.Heard(heard)
	if asked > m.throttledAt { // it has passed the pause, and was not throttled
		m.throttle.Store(0)
	}
	m.breaker.turnEnds = 0
	m.breaker.window.at(now).calls++
	m.endStreakLocked(now, heard, p)
}

// aliveLocked handles an answer that has cost this node no call.
func (m *Monitor) aliveLocked(now, confirmed time.Duration, p *Plan) {
	m.endStreakLocked(now, confirmed, p)
	m.workedLocked(confirmed, p)
}

// workedLocked notes an answer that is no error, which is what ends back-offs.
func (m *Monitor) workedLocked(confirmed time.Duration, p *Plan) {
	before := m.worked.Load()
	m.worked.Store(max(before, confirmed))
	p.Recovered = p.Recovered || before <= m.failedAt && m.failedAt < confirmed
}

// endStreakLocked closes the breaker, unless the source is still owed the pause that has opened it.
func (m *Monitor) endStreakLocked(now, heard time.Duration, p *Plan) {
	m.notes.hear(heard)
	open := m.open.Load()
	if open && now < m.throttle.Load() {
		return
	}
	if now-m.answeredAt >= min(m.opts.Timeout/2, ClientTimeout) {
		m.resumedAt = now
	}
	m.breaker.answered(now, m.streak.failures > 0)
	m.answeredAt, m.streak = now, streak{}
	if open {
		m.breaker.close()
		m.closedAt.Store(now)
		m.open.Store(false)
		p.Closed, p.Recovered, p.Wake = true, true, true
		m.planDownLocked(p)
	}
}

// failedLocked handles a failure that may be that of the whole source.
func (m *Monitor) failedLocked(now time.Duration, c Call, p *Plan) {
	b, s, err := &m.breaker, &m.streak, c.Err
	m.notes.noteError(err)
	if !IsNameError(err) {
		m.notes.missed, m.notes.unheard = now, true
	}
	throttles := err.Status == http.StatusTooManyRequests && err.RetryAfter > 0 && !m.opts.Can.Replica // a replica keeps the pause by itself, and has a copy to answer from
	if throttles {
		m.throttledAt = now
		m.throttle.Store(max(m.throttle.Load(), now+err.RetryAfter))
	}

	// A try only repeats what is known. If it counted, it would lengthen the pauses and cause probes.
	repeats := c.Try && b.turnEnds == 0 && !throttles
	if repeats && s.failures == 0 {
		return
	}
	s.last, s.tryAt = now, m.tryAfter(now, err)
	s.timedOut, s.refused = err.Timeout, s.refused || fault.Refuses(err)
	b.nextTurn = max(b.nextTurn, now+err.RetryAfter)
	if repeats {
		return
	}
	s.failures++
	if s.failures == 1 {
		s.began, p.Wake = now, true
	}
	if c.Name != "" {
		s.name, s.onlyClient = c.Name, c.OnlyClient
	}

	passed := b.count(now, c)
	wasOpen := m.open.Load()
	longPause := throttles && err.RetryAfter > silentAfter // operators and peers must hear of it
	opens := !wasOpen && (b.failsTooOften(now) || longPause)
	if opens || wasOpen && !passed { // a needed call has had no turn, and must not put off the next one
		b.attempts++
		b.nextTurn = now + max(m.opts.Recheck.After(b.attempts), err.RetryAfter)
	}
	if opens {
		m.open.Store(true)
		p.Opened = true
		m.planDownLocked(p)
	}
}

// planDownLocked plans what follows from a source that is down, or is no longer.
func (m *Monitor) planDownLocked(p *Plan) {
	down := m.silentLocked()
	p.DoubtList = (down || m.lostLocked()) && !m.holds.Load()
	switch {
	case down && !m.notes.toldDown:
		p.Log.Down = m.notes.lastError.Text
		if !m.streak.timedOut { // see judgeWatchesLocked
			p.End = max(p.End, SyncedWatches)
		}
	case !down && m.notes.toldDown:
		p.Log.Up = true
	}
	m.notes.toldDown = down
}

// loseLocked has the other nodes take this one's work.
func (m *Monitor) loseLocked(why fault.Reason, p *Plan) {
	if m.lostLocked() {
		return
	}
	m.lost, p.Wake = why, true
	if why != Hangs { // see judgeWatchesLocked
		p.End = AllWatches
	}
}

// note takes how a call has ended. A refused connection is no silence, because nobody waits for it.
func (t *timeouts) note(name string, err *registry.UpstreamError) {
	if err == nil || !err.Timeout {
		*t = timeouts{}
		return
	}
	t.several = t.several || t.name != "" && t.name != name
	t.name = name
}
