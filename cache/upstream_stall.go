package cache

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/internal/model/fault"
)

// A registry that stands still for some seconds has lost no watch. If the nodes ended their
// watches, handed them around and polled meanwhile, it would wake up to a multiple of its load.

const (
	// A node leaves watches and TTLs as they are until the registry's last answer is stallQuiet
	// old, and for at least stallHold after a member has found that it hangs. Either outlasts
	// a stall of 8 s. A member that gets an answer takes over at once.
	stallQuiet = 8*time.Second + checkEvery + settleEvery
	stallHold  = 8*time.Second - lostAfter + settleEvery
	// stallSettles is how long members need after a stall to hear that all are back.
	stallSettles = 2 * time.Second
	// promptAnswer is how soon a check is answered if the registry hangs only for the peer.
	promptAnswer = 200 * time.Millisecond
	// longestStall is how long a silent watch is kept. TCP backs off, so after a longer
	// loss of packets a new connection is faster than the old one.
	longestStall = 30 * time.Second
)

// A stall is what a node knows of a registry that hangs. Times are cache time, and only
// the settler uses them.
type stall struct {
	holds atomic.Bool // no watch begins, and no answer loses its freshness
	noted atomic.Bool // began is set

	began, seen time.Duration // when a member was first and last seen to get no answer; 0: all get answers
	answered    time.Duration // when this node got its first answer after that
	own         time.Duration // since when this node gets none; 0: it gets answers
	kept        bool          // the watches from before that still run
}

// noteStall decides what follows if the registry hangs, for this node or for a peer.
func (ws *watches) noteStall(u *upstream, g *duty.Group, now time.Duration) {
	s, b, lost := &u.stall, u.breaker.Status(), u.lost.Load()
	callsHang, checksHang := b.Silent() && b.Streak.TimedOut, lost != nil && *lost == hangsReason
	hangs := callsHang || checksHang
	switch {
	case u.watched() && (hangs || hangsForPeer(g)):
		if s.seen = now; s.began == 0 {
			s.began = now
		}
	case now-s.seen >= stallSettles:
		s.began = 0
	}
	brief := now-b.LastSuccess < stallQuiet || g.Shared() && now-s.began < stallHold
	unanswered := b.LastSuccess < s.began && brief
	if s.answered < s.began {
		s.answered = b.LastSuccess
	}
	waited := s.answered-s.began > promptAnswer || time.Duration(u.latency.lateAt.Load()) >= s.began
	justEnded := waited && now-s.answered < stallSettles
	holds := s.began != 0 && (unanswered || justEnded)
	if s.holds.Swap(holds) != holds {
		ws.mem.changes.Add(1)
	}
	s.noted.Store(s.began != 0)

	if hangs && s.own == 0 {
		s.own, s.kept = now, lost != nil || u.quietLimit(false) < forever
	}
	if s.kept {
		s.kept = ws.judgeWatches(u, hangs, now)
	}
	if !hangs {
		s.own = 0
	}
	if mayBeStall := checksHang && now-s.own < stallHold+stallSettles; !mayBeStall {
		ws.logLost(u, lost)
	}
}

// logLost logs that this node has lost a registry or, if why is nil, reaches it again.
func (ws *watches) logLost(u *upstream, why *fault.Reason) {
	switch logged := u.prober.loggedLost.Swap(why != nil); {
	case why != nil && !logged:
		ws.opts.Logger.Warn("registry lost: other nodes take over if they reach it", "registry", u.Name, "err", why.Text)
	case why == nil && logged:
		ws.opts.Logger.Info("registry reached again: this node takes its work back", "registry", u.Name)
	}
}

func hangsForPeer(g *duty.Group) bool {
	return g != nil && slices.ContainsFunc(g.All, func(w duty.Worker) bool { return !w.Self && w.Trouble == hangsReason.Text })
}

// stalled reports whether new watches have to wait. A peer's request may come before the
// settler has seen why that peer gives its names away.
func (ws *watches) stalled(u *upstream) bool {
	return !u.stall.noted.Load() && hangsForPeer(ws.peers.table().Registry(u.Name)) || u.stall.holds.Load()
}

// mayStandIn reports whether this node may watch a name in its owner's place. The owner's watch
// may report a stall before any member's check is overdue, so a check that still waits counts too.
func (u *upstream) mayStandIn(now time.Duration) bool {
	return u.reaches() && !u.prober.waitsSince(now-silentAfter)
}

// judgeWatches handles the watches that have been silent since the registry began to hang, and
// reports whether they are still in doubt. Only a late answer shows that connections have
// lasted. Without one, a watch may wait on a dead connection, and has to begin anew.
func (ws *watches) judgeWatches(u *upstream, hangs bool, now time.Duration) (inDoubt bool) {
	since := u.stall.own
	unheard := func(w *watch) bool { return w.syncedBefore(since) && w.lastHeard() < since }
	switch {
	case hangs && now-since < longestStall:
		ws.doubtWatches(u, unheard, true)
		return true
	case !hangs && time.Duration(u.latency.lateAt.Load()) >= since-settleEvery:
		ws.doubtWatches(u, unheard, false)
	default:
		ws.endWatches(u, unheard)
	}
	return false
}

func (ws *watches) doubtWatches(u *upstream, which func(*watch) bool, doubted bool) {
	for _, w := range u.watchesWhere(which) {
		if w.doubted.Swap(doubted) != doubted {
			ws.watchChanged(w, !doubted)
		}
	}
}

// stallWantsCheck reports whether a check has to show that the registry hangs for this node
// too, or no longer does. last is when the last one ended.
func (u *upstream) stallWantsCheck(last, now time.Duration) bool {
	s := &u.stall
	if s.own == 0 {
		return s.holds.Load() && last < s.began
	}
	return time.Duration(u.latency.lateAt.Load()) > last || s.kept && now-last >= checkEvery
}
