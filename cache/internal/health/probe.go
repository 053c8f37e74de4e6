package health

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// The breaker cannot tell whether a source answers: it needs failures of several names, and a
// watch may be silent for minutes. So the node finds out by itself, with one probe at a time.

const (
	// Round is the time between two calls of [Monitor.Next] while something is unsettled.
	Round = 500 * time.Millisecond
	// While no call succeeds after a failure, the node probes at this pace.
	silentAfter = 2 * time.Second
	// A node with peers must hand its work over within seconds. It checks the
	// source after each failure, and at this pace while it watches or has lost it.
	checkEvery = 3 * time.Second
	// A node without peers checks a source that it watches and has not heard of for
	// so long. Consul and etcd give signs of life more often, and so get no checks.
	quietFor = 12 * time.Second
	// The source does not answer when checks have failed so often in a row. A node
	// with peers also takes it for lost when they have brought no answer for so long.
	lostAfterChecks = 2
	lostAfter       = 4 * time.Second
	// probedNames is how many names the probes take turns with, because the
	// server of one name may be down alone.
	probedNames = 4
)

// AnyName is what a probe asks for if no name is known.
const AnyName = "edgecache-check"

// A Probe is a call that shows whether a source answers.
type Probe struct {
	Kind   ProbeKind
	Name   string // "": the list of names
	Invent bool   // Name is AnyName, and has to become one that the source does not exclude
	Shared bool   // peers can take over the work for the source
}

// A ProbeKind says how a probe is made.
type ProbeKind uint8

// The zero value stands for no probe.
const (
	Check    ProbeKind = iota + 1 // no cache in between may answer it
	Decisive                      // other calls have failed before, so the source is down if this one fails too
)

// Watching is what the node does for a source, and what its peers do.
type Watching struct {
	Watched bool          // the source is to be watched
	Unseen  bool          // a watch runs that would not notice soon that the source hangs
	Polls   bool          // a watch runs that polls, and would not notice it either
	Pause   time.Duration // between two of those polls

	Shared      bool // peers have the source too
	PeerHangs   bool // one of them says that it gets no answer
	PeerReaches bool // one of them says that it reaches the source

	ExcludesAnyName bool // a call for AnyName would not reach the source
}

// MayHang reports whether a watch may seem connected while the source hangs.
func (w Watching) MayHang() bool { return w.Polls || w.Unseen }

// probes are what the node knows of its probes.
type probes struct {
	names    []string      // names for which there was an answer lately
	busy     bool          // one is under way
	last     time.Duration // when the last one ended, plus the pause that the source asked for
	doubted  time.Duration // when the first one since the last success began; 0: there is none
	took     time.Duration // how long the last successful one took
	decided  time.Duration // when the last decisive one ended
	prompted time.Duration // when a new connection last prompted a check
	fails    int           // checks in a row

	peerReached bool // see [Watching]

	// Each of these asks for a check.
	newFailure, pingFailed, connected bool
}

// addName reports whether the name is the first.
func (p *probes) addName(name string) (first bool) {
	if slices.Contains(p.names, name) {
		return false
	}
	if len(p.names) == probedNames {
		p.names = slices.Delete(p.names, 0, 1)
	}
	p.names = append(p.names, name)
	return len(p.names) == 1
}

// probesOverdueLocked reports whether probes have brought no answer for too long.
func (m *Monitor) probesOverdueLocked(now time.Duration) bool {
	p := &m.probes
	return p.doubted != 0 && now-p.doubted >= max(cmp.Or(m.opts.ProbeTimeout, lostAfter), 2*p.took)
}

// waitsSince reports whether a probe is under way, and none has been answered since the given time.
func (p *probes) waitsSince(at time.Duration) bool {
	return p.busy && p.doubted != 0 && p.doubted <= at
}

// MayStandIn reports whether this node may watch a name in its owner's place. The owner's watch
// may report a stall before any member's check is overdue, so a check that still waits counts too.
func (m *Monitor) MayStandIn(now time.Duration) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reachesLocked() && !m.probes.waitsSince(now-silentAfter)
}

// Next returns what is due because time has passed. It must be called after a plan with Wake, and
// when the Again of its last plan is over. A node with peers calls it in each [Round].
func (m *Monitor) Next(now time.Duration, w Watching) (p Plan) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.judgeStallLocked(now, w, &p)
	m.planDownLocked(&p)
	m.planProbeLocked(now, w, &p)

	unsettled := m.streak.failures > 0 || m.notes.toldDown || m.stall.began != 0
	probing := m.probes.fails > 0 || m.probes.busy || m.probes.pingFailed
	if unsettled || probing {
		p.Again = 0
	}
	p.Again = max(p.Again, Round)
	return p
}

func (m *Monitor) planProbeLocked(now time.Duration, w Watching, p *Plan) {
	ps, reaches := &m.probes, m.reachesLocked()
	shared := w.Shared && !m.opts.Can.Local || m.lostLocked()
	if w.Unseen || !reaches { // a watch reports its own failure
		ps.pingFailed = false
	}
	if w.PeerReaches && !ps.peerReached && !reaches { // it may be back for all, and that peer would answer this node's clients
		ps.connected = true
	}
	ps.peerReached = w.PeerReaches
	if !shared && !reaches && !ps.busy && ps.fails > 0 { // decisive probes take over
		ps.fails, ps.doubted = 0, 0
	}
	unanswered := (ps.busy || m.open.Load()) && m.lateAt <= ps.doubted
	hangs := shared && unanswered && m.probesOverdueLocked(now)
	p.Again = m.quietInLocked(now, w, shared)

	if !ps.busy && now >= m.throttle.Load() {
		p.Probe = m.dueProbeLocked(now, w, shared, p.Again <= 0)
	}
	nameless := p.Probe.Kind != 0 && m.opts.Can.Exact && p.Probe.Name == ""
	switch {
	case nameless && m.streak.failures == 0: // only the calls of clients can show that such an origin is back
		p.Probe, ps.fails, ps.doubted, m.lost = Probe{}, 0, 0, fault.Reason{}
		return
	case nameless:
		p.Probe = Probe{}
	case p.Probe.Kind != 0:
		ps.busy, ps.doubted, ps.pingFailed = true, cmp.Or(ps.doubted, now), false
	}
	if hangs {
		m.loseLocked(Hangs, p)
	}
}

// quietInLocked returns when a watched source will have been quiet for too long. With peers, a
// watch that does not poll gets routine checks instead.
func (m *Monitor) quietInLocked(now time.Duration, w Watching, shared bool) time.Duration {
	quiet := now - max(m.answeredAt, m.probes.last)
	switch {
	case len(m.probes.names) == 0:
		return forever
	case w.Polls:
		return max(quietFor, w.Pause+silentAfter) - quiet
	case w.Unseen && !shared:
		return quietFor - quiet
	}
	return forever
}

// dueProbeLocked returns the probe that is due, or the zero value.
func (m *Monitor) dueProbeLocked(now time.Duration, w Watching, shared, tooQuiet bool) Probe {
	ps, reaches, idle := &m.probes, m.reachesLocked(), now-m.probes.last
	afterPing := ps.pingFailed && idle >= checkEvery
	afterConnect := ps.connected && idle >= 0 && !reaches && ps.prompted <= m.streak.began
	ps.connected = ps.connected && idle < 0
	if afterConnect {
		ps.prompted, m.breaker.nextTurn = now, 0
	}
	failed := ps.newFailure && (!m.opts.Can.Exact || m.streak.failures > 0) // an origin may fail for one URL

	probe := Probe{Kind: Check, Shared: shared}
	switch {
	case m.decisiveLocked(now):
		probe.Kind = Decisive
	case reaches && ps.fails > 0 && idle >= 0: // one failed check decides nothing
	case reaches && (tooQuiet || afterPing): // a watch or a connection may be dead
	case afterConnect:
	case shared && (w.Unseen || !reaches) && idle >= checkEvery: // the routine
	case shared && reaches && failed && idle >= Round: // peers may have to take over
	case m.lostLocked() && m.closedAt.Load() > ps.last: // this node may take its work back
	case m.stallWantsCheckLocked(now):
	default:
		return Probe{}
	}
	probe.Name = m.probeNameLocked(w, probe.Kind == Decisive)
	probe.Invent = probe.Name == AnyName && (afterPing || afterConnect) // routine checks must not add calls
	return probe
}

// decisiveLocked reports whether failed calls leave it open for too long whether
// the source is down, or whether it is back. Checks that fail settle that anyway.
func (m *Monitor) decisiveLocked(now time.Duration) bool {
	s, ps := &m.streak, &m.probes
	tooSoon := now-s.began < silentAfter || now-ps.decided < max(silentAfter, m.opts.Recheck.Min)
	if s.failures == 0 || ps.fails > 0 || tooSoon {
		return false
	}
	suspected := s.failures > 1 || m.overdue > 0
	return suspected && !m.silentLocked() || now-s.last > m.probeAfter()
}

// probeAfter is how long a failure may be the last call before a probe follows it.
func (m *Monitor) probeAfter() time.Duration { return 2 * m.opts.Recheck.Max }

// probeNameLocked returns what to ask for. A name that works is best, since it tells a
// broken name from a broken source. The list does too, but costs more.
func (m *Monitor) probeNameLocked(w Watching, decisive bool) string {
	ps, failed := &m.probes, m.streak.name
	others := slices.DeleteFunc(slices.Clone(ps.names), func(name string) bool { return name == failed })
	canList := m.opts.Can.List && !m.open.Load()
	switch {
	case len(others) > 0:
		return others[ps.fails%len(others)]
	case m.opts.Can.Exact && m.streak.onlyClient:
		return ""
	case m.opts.Can.Exact: // an origin gets no invented request
		return failed
	case decisive && canList:
		return ""
	case decisive || len(ps.names) > 0:
		return failed
	case failed != "" && w.ExcludesAnyName:
		return failed
	}
	return AnyName
}

func (m *Monitor) probeEndedLocked(now time.Duration, e Probed, p *Plan) {
	ps, err := &m.probes, e.Err
	ps.busy, ps.last, ps.newFailure, p.Wake = false, now, false, true
	made := err == nil || !err.Harmless
	failed := made && err != nil && !err.NameOnly
	if failed && m.lostLocked() { // the cause may change during an outage
		m.lost = lostReason(err)
	}
	switch {
	case e.Kind == Decisive: // a peer may have answered, so only the streak knows whether the source has
		ps.decided, ps.doubted = now, 0
		if made {
			m.streak.confirmed = m.streak.failures > 0
		}
	case !made && !err.NameOnly:
		if errors.Is(err, registry.ErrRateLimited) { // the rate is used up, so the wait was not the source's
			ps.doubted = 0
		}
	case failed && m.blamesSourceLocked(e.Probe, err):
		m.checkFailedLocked(e.Probe, err, p)
	default:
		ps.fails, ps.doubted, ps.took, m.lost = 0, 0, now-e.Asked, fault.Reason{}
	}
}

// blamesSourceLocked reports whether a failed check counts towards the source
// being down. With peers, an error about one name counts too if the checks take
// turns with enough names.
func (m *Monitor) blamesSourceLocked(probe Probe, err *registry.UpstreamError) bool {
	if probe.Shared {
		return !IsNameError(err) || len(m.probes.names) >= lostAfterChecks
	}
	return NoAnswer(err) || fault.IsUnconnected(fault.CauseOf(err)) // gRPC has only the text of such an error
}

func (m *Monitor) checkFailedLocked(probe Probe, err *registry.UpstreamError, p *Plan) {
	ps := &m.probes
	ps.fails++
	ps.last += err.RetryAfter
	switch {
	case ps.fails < lostAfterChecks:
	case probe.Shared:
		m.loseLocked(lostReason(err), p)
	default: // from here on, any call that succeeds ends the outage
		ps.fails, ps.doubted, m.streak.confirmed = 0, 0, m.streak.failures > 0
	}
}

func lostReason(err *registry.UpstreamError) fault.Reason {
	if err.Timeout {
		return Hangs
	}
	return ReasonOf(err)
}
