package link

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// These are counted in ticks. With the default lease, a leaf sends a beacon before a ping is
// due, and the parent answers it. Pings in between would double what idle leaves cost a parent.
const (
	pingAfter     = 7  // without a byte in one of the directions
	parentSilence = 12 // without a byte from the parent, after which it counts as gone
	measureEvery  = 120
	// These count the silence while a question waits, whose client gives up before parentSilence.
	pingUnanswered  = 2
	doubtUnanswered = 5 // plus doubtTrips round trips
	doubtTrips      = 4
)

// An uplink is the connection that a leaf uses.
type uplink struct {
	leaf      *Leaf
	conn      *Conn
	socket    *socket
	token     string
	place     atomic.Pointer[place]
	pinged    atomic.Pointer[time.Time] // nil: no ping is under way
	roundTrip atomic.Int64
	doubted   chan uint64    // gets the socket's count of reads when the parent seems to hang
	questions atomic.Int64   // that are being answered
	helpers   sync.WaitGroup // end with the connection

	telling sync.Mutex // protects the field below
	teller  teller
}

// use serves a connection until it ends. It returns a better one, if that was the reason.
func (l *Leaf) use(o *offer) (better *offer, err error) {
	defer o.socket.Close()
	withoutWord := context.AfterFunc(l.ctx, func() { o.socket.Close() })
	defer withoutWord()
	late := time.AfterFunc(patience, func() { o.socket.Close() })
	if _, err := o.conn.Write([]byte{0}); err != nil {
		late.Stop()
		return nil, o.target.blame(explain(err, o.target))
	}
	client, g, err := openStream(o.conn, windowFor(o.welcome))
	if late.Stop(); err != nil {
		return nil, o.target.blame(errors.New("it broke off the connection"))
	}
	defer client.Close()
	at := o.welcome.Place
	peer := Peer{Name: o.welcome.Name, Version: o.welcome.Version, Address: o.target.name, Minor: o.welcome.Minor,
		Cluster: l.remember(at, &o.rights), Chain: names(at.Chain)}
	u := &uplink{leaf: l, conn: newConn(&stream{g, o.socket}, peer, o.rights, MaxFrameUp), socket: o.socket, token: o.token,
		doubted: make(chan uint64, 1)}
	u.place.Store(&at)
	if withoutWord() {
		defer context.AfterFunc(l.ctx, func() { u.tell(0); u.conn.leave() })()
	}
	l.setCurrent(u, "")
	l.connects.Add(1)
	l.setup.Logger.Info("connected to a parent", "parent", peer.Name, "address", o.target.String(), "token", o.rights.Token)
	u.helpers.Go(u.watch)
	u.helpers.Go(func() { better = u.seekBetter(o.target.address) })
	err = u.conn.serve(l.setup.Handler, u.received)
	l.setCurrent(nil, "the connection has ended")
	l.toMember.Store(0)
	u.helpers.Wait()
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
		if unanswered++; unheard == 0 || u.conn.expected.Load() == 0 {
			unanswered = 0
		}
		switch {
		case unheard >= parentSilence:
			u.conn.cut(fmt.Errorf("it has been silent for %v", parentSilence*tickEvery))
		case unanswered == doubtUnanswered+int(doubtTrips*time.Duration(u.roundTrip.Load())/tickEvery):
			select {
			case u.doubted <- in.last:
			default: // a search is under way
			}
		case unheard >= pingAfter || unsaid >= pingAfter || unanswered >= pingUnanswered || tick%measureEvery == 0:
			u.ping()
		}
		said = u.review(tick, said)
		u.tell(tick)
	}
}

func (u *uplink) ping() {
	if now := time.Now(); u.pinged.CompareAndSwap(nil, &now) {
		u.conn.Send([]byte{kindPing})
	}
}

// seekBetter looks for a good parent while this one is not, or seems to hang. The leaf stays until
// it has found one, because stale answers are better than none.
func (u *uplink) seekBetter(current string) *offer {
	pauses := retry.Backoff{Min: time.Second, Max: 30 * time.Second, Jitter: 0.5}
	for failures := 0; ; {
		select {
		case <-u.conn.ctx.Done():
			return nil
		case reads := <-u.doubted:
			if better := u.overtake(current, reads); better != nil {
				return better
			}
		case <-time.After(pauses.After(failures)):
			if u.place.Load().Good {
				failures = 0
				continue
			}
			if better, _ := u.leaf.search(u.conn.ctx, current, true); better != nil {
				u.conn.Close(errors.New("the leaf has found a parent that is synced"))
				return better
			}
			failures++
		}
	}
}

// overtake returns another parent if that completes a handshake before this one sends a single
// byte. A slow or lossy link holds up both, so it does not make the leaf move.
func (u *uplink) overtake(current string, reads uint64) *offer {
	better, _ := u.leaf.search(u.conn.ctx, current, true)
	if better == nil {
		return nil
	}
	if u.socket.reads.Load() != reads {
		better.socket.Close()
		return nil
	}
	u.conn.cut(errors.New("it does not answer, and another parent does"))
	return better
}

func (u *uplink) received(c *Conn, frame []byte) {
	switch body := frame[1:]; frame[0] {
	case kindPong:
		if sent := u.pinged.Swap(nil); sent != nil {
			u.roundTrip.Store(int64(time.Since(*sent)))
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
	case kindAsk:
		u.report(kindAnswer)
	case kindQuery:
		if below := u.leaf.below.Load(); below != nil && len(body) >= 8 && u.questions.Load() < mostSurveys {
			u.questions.Add(1)
			u.helpers.Go(func() {
				defer u.questions.Add(-1)
				c.SendIn(Medium, c.Pack(below.answerQuestion(c.ctx, append([]byte{kindPage}, body[:8]...), body[8:])))
			})
		}
	}
}
