package health

import "time"

// A source that stands still for some seconds has lost no watch. If the nodes ended their
// watches, handed them around and polled meanwhile, it would wake up to a multiple of its load.

const (
	// A node leaves watches and TTLs as they are until the source's last answer is stallQuiet
	// old, and for at least stallHold after a member has found that it hangs. Either outlasts
	// a stall of 8 s. A member that gets an answer takes over at once.
	stallQuiet = 8*time.Second + checkEvery + Round
	stallHold  = 8*time.Second - lostAfter + Round
	// stallSettles is how long members need after a stall to hear that all are back.
	stallSettles = 2 * time.Second
	// promptAnswer is how soon a check is answered if the source hangs only for the peer.
	promptAnswer = 200 * time.Millisecond
	// longestStall is how long a silent watch is kept. TCP backs off, so after a longer
	// loss of packets a new connection is faster than the old one.
	longestStall = 30 * time.Second
)

// A stall is what a node knows of a source that hangs, for this node or for a peer.
type stall struct {
	began, seen time.Duration // when a member was first and last seen to get no answer; began is 0 if all get answers
	answered    time.Duration // when this node got its first answer after that
	own         time.Duration // since when this node gets none; 0: it gets answers
	kept        bool          // the watches from before that still run
}

// A Verdict says what becomes of the watches that have been silent since a source began to hang.
type Verdict uint8

// The zero value leaves them as they are.
const (
	Doubt Verdict = iota + 1
	Trust
	Restart
)

// Holds reports whether the source may only be stalled. Meanwhile no watch begins, and no answer
// loses its freshness. It takes no lock.
func (m *Monitor) Holds() bool { return m.holds.Load() }

// MayWatch reports whether a new watch may begin. A peer's request may come before [Monitor.Next]
// has seen why that peer gives its names away.
func (m *Monitor) MayWatch(peerHangs bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	unjudged := peerHangs && m.stall.began == 0
	return !unjudged && !m.holds.Load()
}

func (m *Monitor) judgeStallLocked(now time.Duration, w Watching, p *Plan) {
	s := &m.stall
	checksHang := m.lost == Hangs
	hangs := checksHang || m.silentLocked() && m.streak.timedOut
	switch {
	case w.Watched && (hangs || w.PeerHangs):
		s.seen = now
		if s.began == 0 {
			s.began = now
		}
	case now-s.seen >= stallSettles:
		s.began = 0
	}
	if s.answered < s.began {
		s.answered = m.answeredAt
	}

	brief := now-m.answeredAt < stallQuiet || w.Shared && now-s.began < stallHold
	unanswered := m.answeredAt < s.began && brief
	waited := s.answered-s.began > promptAnswer || m.lateAt >= s.began
	justEnded := waited && now-s.answered < stallSettles
	holds := s.began != 0 && (unanswered || justEnded)
	p.Held = m.holds.Swap(holds) != holds

	if hangs && s.own == 0 {
		s.own, s.kept = now, m.lostLocked() || w.MayHang()
	}
	if s.kept {
		p.Silent, p.Since = m.judgeWatchesLocked(now, hangs), s.own
		s.kept = p.Silent == Doubt
	}
	if !hangs {
		s.own = 0
	}

	mayBeStall := checksHang && now-s.own < stallHold+stallSettles
	if !mayBeStall && m.notes.toldLost != m.lostLocked() {
		m.notes.toldLost = m.lostLocked()
		p.Log.Lost, p.Log.Regained = m.lost.Text, !m.lostLocked()
	}
}

// judgeWatchesLocked keeps silent watches only after a late answer, which shows that connections
// have lasted. Without one, a watch may wait on a dead connection.
func (m *Monitor) judgeWatchesLocked(now time.Duration, hangs bool) Verdict {
	switch {
	case hangs && now-m.stall.own < longestStall:
		return Doubt
	case !hangs && m.lateAt >= m.stall.own-Round:
		return Trust
	}
	return Restart
}

// stallWantsCheckLocked reports whether a check has to show that the source hangs for this node
// too, or no longer does.
func (m *Monitor) stallWantsCheckLocked(now time.Duration) bool {
	s, last := &m.stall, m.probes.last
	if s.own == 0 {
		return m.holds.Load() && last < s.began
	}
	return m.lateAt > last || s.kept && now-last >= checkEvery
}
