package link

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// These are counted in ticks. With the default lease, a leaf sends a heartbeat before a ping is
// due, and the parent answers it. Pings in between would double what idle leaves cost a parent.
const (
	pingAfter    = 7 // without a byte in one of the directions
	measureEvery = 120
	// These count the silence of the parent. A new connection has its time before the old one is given up.
	doubtSilence  = 10 // plus a round trip
	parentSilence = 12 // plus silentTrips round trips
	silentTrips   = greetingTrips + 2
	// These count the silence while a question waits, whose client gives up before parentSilence.
	pingUnanswered  = 2
	doubtUnanswered = 5 // plus doubtTrips round trips
	doubtTrips      = 4
)

// longestTrip bounds the round trip that the limits follow.
const longestTrip = 4 * time.Second

// An uplink is the connection that a leaf uses.
type uplink struct {
	leaf      *Leaf
	conn      *Conn
	socket    *socket
	token     string
	place     atomic.Pointer[place]
	pinged    atomic.Pointer[time.Time] // nil: no ping is under way
	roundTrip atomic.Int64
	moving
	questions atomic.Int64   // that are being answered
	helpers   sync.WaitGroup // end with the connection

	telling sync.Mutex // protects the field below
	teller  teller
}

// use serves a connection until it ends. It returns a better one, if that was the reason.
func (l *Leaf) use(o *offer) (better *offer, err error) {
	defer o.close()
	withoutWord := context.AfterFunc(l.ctx, func() { o.socket.Close() })
	defer withoutWord()
	if err := o.open(); err != nil {
		l.setCurrent(nil, "the connection has ended")
		return nil, o.target.blame(err)
	}
	at := o.welcome.Place
	peer := Peer{Name: o.welcome.Name, Version: o.welcome.Version, Address: o.target.name, Minor: o.welcome.Minor,
		Cluster: l.remember(at, &o.rights), Chain: names(at.Chain)}
	u := &uplink{leaf: l, conn: newConn(&stream{o.stream, o.socket}, peer, o.rights, MaxFrameUp), socket: o.socket, token: o.token,
		moving: moving{from: o, began: time.Now()}}
	u.roundTrip.Store(int64(o.trip))
	u.measured(o.trip)
	u.place.Store(&at)
	if withoutWord() {
		defer context.AfterFunc(l.ctx, func() { u.tell(0); u.conn.leave() })()
	}
	l.setCurrent(u, "")
	l.closeIfOutdated() // a reload may have come during the handshake
	l.connects.Add(1)
	l.setup.Logger.Info("connected to a parent", "parent", peer.Name, "address", o.target.String(), "token", o.rights.Token)
	u.helpers.Go(u.watch)
	err = u.conn.serve(notingBodies{l.setup.Handler, &u.moving}, u.received)
	u.helpers.Wait()
	if better = u.better.Load(); better == nil { // otherwise its own leaves would look for another parent
		l.toMember.Store(0)
		l.setCurrent(nil, "the connection has ended")
	}
	return better, o.target.blame(err)
}

func (l *Leaf) setCurrent(u *uplink, problem string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current, l.problem, l.since = u, problem, time.Now()
}

// watch ends the connection when the parent falls silent. Its pings also keep the
// entry of a NAT alive.
func (u *uplink) watch() {
	var in, out quiet
	var unanswered int
	said := u.report(kindReport)
	u.ping()
	for tick := 1; retry.Sleep(u.conn.ctx, tickEvery) == nil; tick++ {
		unheard, unsaid := in.tick(&u.socket.reads), out.tick(&u.socket.writes)
		if unanswered++; unheard == 0 || !u.conn.Expects() {
			unanswered = 0
		}
		trips := func(n time.Duration) int { return int(n * u.leaf.trip() / tickEvery) }
		if unheard >= parentSilence+trips(silentTrips) {
			u.conn.cut(fmt.Errorf("it has been silent for %v", time.Duration(unheard)*tickEvery))
		}
		if idle := max(unheard, unsaid) >= pingAfter; idle || unanswered >= pingUnanswered || tick%measureEvery == 0 {
			u.ping()
		}
		u.ponder(unheard >= doubtSilence+trips(1) || unanswered >= doubtUnanswered+trips(doubtTrips))
		said = u.review(tick, said)
		u.tell(tick)
	}
}

// measured notes a round trip. Limits follow the shorter of the last two, because one may have met a stall.
func (u *uplink) measured(trip time.Duration) {
	before := time.Duration(u.roundTrip.Swap(int64(trip)))
	u.leaf.lastTrip.Store(int64(min(trip, before, longestTrip)))
}

// trip returns the round trip to the parent, or to the last one. It is 0 before the first.
func (l *Leaf) trip() time.Duration { return time.Duration(l.lastTrip.Load()) }

func (u *uplink) ping() {
	if now := time.Now(); u.pinged.CompareAndSwap(nil, &now) {
		u.conn.Send([]byte{kindPing})
	}
}

func (u *uplink) received(c *Conn, frame []byte) {
	switch body := frame[1:]; frame[0] {
	case kindPong:
		if sent := u.pinged.Swap(nil); sent != nil {
			u.measured(time.Since(*sent))
			u.leaf.noteRoundTrip(time.Since(*sent), body)
		}
	case kindPlace:
		var at place
		if json.Unmarshal(body, &at) != nil {
			return
		}
		at = at.cleaned()
		if err := u.leaf.judge(at); err != nil {
			c.Close(err)
			return
		}
		u.leaf.remember(at, c.Rights())
		u.place.Store(&at)
	case kindScout:
		u.scout(body)
	case kindToken:
		u.takeSuccessor(string(body))
	case kindAsk:
		u.report(kindAnswer)
	case kindQuery:
		if below := u.leaf.below.Load(); below != nil && len(body) >= 8 && u.questions.Load() < mostFanOuts {
			u.questions.Add(1)
			u.helpers.Go(func() {
				defer u.questions.Add(-1)
				c.SendIn(Medium, c.Pack(below.answerQuestion(c.ctx, append([]byte{kindPage}, body[:8]...), body[8:])))
			})
		}
	}
}
