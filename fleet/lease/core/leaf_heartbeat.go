package core

import (
	"cmp"
	"time"
)

const (
	// A leaf sends a heartbeat when a quarter of its time is used up. So the heartbeats of one
	// that is close to the members are rare, and each tier keeps most of the lease. Some round
	// trips do not count as its time: one for the grant, and the others for a packet that is lost.
	heartbeatTrips   = 3
	heartbeatShare   = 4
	heartbeatSoonest = time.Second / 2
	heartbeatLatest  = 5 * time.Second
	heartbeatIdle    = time.Second // without a lease

	heartbeatsKept = 32
	// leastRenewal is more than a lease creeps forward by delays that vary.
	leastRenewal  = time.Second / 4
	mostDoublings = 3
)

type heartbeats struct {
	last      uint64                        // the number of the last one
	first     uint64                        // on this connection
	answered  uint64                        // the last one for which a grant has come
	sent      [heartbeatsKept]time.Duration // by number
	renewedAt time.Duration                 // when the lease last grew, or the connection began
	trips     [2]time.Duration              // from a heartbeat to its grant, the last two times
	fruitless int                           // connections since the lease last grew
}

func (b *heartbeats) connected(now time.Duration) {
	b.first, b.renewedAt = b.last+1, now
	b.fruitless++
}

// far returns the round trip if it is long enough to matter. A single one may have met a stall.
func (b *heartbeats) far() time.Duration {
	if trip := min(b.trips[0], b.trips[1]); trip >= heartbeatSoonest {
		return trip
	}
	return 0
}

func (l *Leaf) sendHeartbeat(now time.Duration) {
	b := &l.heartbeats
	b.last++
	b.sent[b.last%heartbeatsKept] = now
	l.wire.Send(Heartbeat{b.last})
}

// sentAt returns when the leaf sent a recent heartbeat of this connection.
func (l *Leaf) sentAt(heartbeat uint64) (at time.Duration, ok bool) {
	b := &l.heartbeats
	if l.wire == nil || heartbeat < b.first || heartbeat > b.last || b.last-heartbeat >= heartbeatsKept {
		return 0, false
	}
	return b.sent[heartbeat%heartbeatsKept], true
}

func (l *Leaf) granted(now time.Duration, g Grant) {
	l.heartbeats.answered = g.Heartbeat
	sent, ok := l.sentAt(g.Heartbeat)
	if !ok || g.Left == 0 {
		return
	}
	l.heartbeats.trips = [2]time.Duration{now - sent, l.heartbeats.trips[0]}
	moment, until := sent-g.Age-g.Age/driftShare, sent+min(g.Left, MostLease)
	if l.standing.Until == 0 || moment > l.standing.Moment {
		if l.standing.Until == 0 || moment > l.standing.Moment+leastRenewal {
			l.heartbeats.renewedAt, l.heartbeats.fruitless = now, 0
		}
		l.standing.Moment = moment
	}
	l.standing.Until, l.standing.Lease = max(l.standing.Until, until), g.Lease
	if len(l.ahead) > 0 && moment >= l.welcomedAt {
		l.excuse()
	}
}

// excuseBacklog is called when records have come. If grants are stuck behind them, the link is slow,
// and the leaf would get its lease no sooner from another parent.
func (l *Leaf) excuseBacklog(now time.Duration) {
	b := &l.heartbeats
	oldest := max(b.answered+1, b.first)
	if sent, recent := l.sentAt(oldest); oldest <= b.last && (!recent || now-sent > heartbeatLatest) {
		b.renewedAt = now
	}
}

// Due returns when [Leaf.Tick] has something to do. A frame may change that.
func (l *Leaf) Due(now time.Duration) time.Duration {
	if l.wire == nil {
		return now + heartbeatLatest
	}
	sent := l.heartbeats.sent[l.heartbeats.last%heartbeatsKept]
	if l.standing.Until <= sent || len(l.ahead) > 0 {
		return sent + heartbeatIdle
	}
	left := l.standing.Until - sent - heartbeatTrips*l.heartbeats.far()
	return sent + min(max(left/heartbeatShare, heartbeatSoonest), heartbeatLatest)
}

// Tick sends a heartbeat if one is due.
func (l *Leaf) Tick(now time.Duration) {
	l.log.trim(now)
	if now < l.Due(now) {
		return
	}
	l.sendHeartbeat(now)
	l.outbox.paused = false
	l.sendRequests()
}

// Starves reports whether the leaf should try another parent, because this one renews
// nothing and the lease is about to end. If that does not help, it takes longer each time.
func (l *Leaf) Starves(now time.Duration) bool {
	lease := cmp.Or(l.standing.Lease, DefaultLease)
	timeout := (max(lease/2, 3*time.Second) + l.heartbeats.far()) << min(max(l.heartbeats.fruitless-1, 0), mostDoublings)
	return l.wire != nil && now-l.heartbeats.renewedAt > timeout && l.standing.Until-now < lease/4
}
