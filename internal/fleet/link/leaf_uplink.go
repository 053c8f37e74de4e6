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
	questions atomic.Int64   // that are being answered
	helpers   sync.WaitGroup // end with the connection
}

// use serves a connection until it ends. It returns a better one, if that was the reason.
func (l *Leaf) use(o *offer) (better *offer, err error) {
	defer o.socket.Close()
	defer context.AfterFunc(l.ctx, func() { o.socket.Close() })()
	late := time.AfterFunc(patience, func() { o.socket.Close() })
	if _, err := o.conn.Write([]byte{0}); err != nil {
		late.Stop()
		return nil, o.target.blame(explain(err, o.target))
	}
	client, g, err := openStream(o.conn)
	if late.Stop(); err != nil {
		return nil, o.target.blame(errors.New("it broke off the connection"))
	}
	defer client.Close()
	at := o.welcome.Place
	peer := Peer{Name: o.welcome.Name, Version: o.welcome.Version, Address: o.target.name, Cluster: l.remember(at, &o.rights), Chain: names(at.Chain)}
	u := &uplink{leaf: l, conn: newConn(&stream{g, o.socket}, peer, o.rights, MaxFrameUp), socket: o.socket, token: o.token}
	u.place.Store(&at)
	l.setCurrent(u, "")
	l.connects.Add(1)
	l.setup.Logger.Info("connected to a parent", "parent", peer.Name, "address", o.target.String(), "token", o.rights.Token)
	u.helpers.Go(u.watch)
	u.helpers.Go(func() { better = u.seekBetter(o.target.address) })
	err = u.conn.serve(l.setup.Handler, u.received)
	l.setCurrent(nil, "the connection has ended")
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
	synced := u.report(kindReport)
	u.ping()
	for tick := 1; retry.Sleep(u.conn.ctx, tickEvery) == nil; tick++ {
		unheard, unsaid := in.tick(&u.socket.reads), out.tick(&u.socket.writes)
		switch {
		case unheard >= parentSilence:
			u.conn.cut(fmt.Errorf("it has been silent for %v", parentSilence*tickEvery))
		case unheard >= pingAfter || unsaid >= pingAfter || tick%measureEvery == 0:
			u.ping()
		}
		if u.leaf.setup.Synced() != synced {
			synced = u.report(kindReport)
		}
	}
}

func (u *uplink) ping() {
	if now := time.Now(); u.pinged.CompareAndSwap(nil, &now) {
		u.conn.Send([]byte{kindPing})
	}
}

func (u *uplink) report(kind byte) (synced bool) {
	r := u.leaf.setup.Report()
	r.Problems, r.IsParent = cleanProblems(r.Problems), u.leaf.below.Load() != nil
	u.conn.Send(withJSON([]byte{kind}, r))
	return r.Synced
}

// seekBetter looks for a good parent while this one is not. The leaf stays until it has
// found one, because stale answers are better than none.
func (u *uplink) seekBetter(current string) *offer {
	pauses := retry.Backoff{Min: time.Second, Max: 30 * time.Second, Jitter: 0.5}
	for failures := 0; retry.Sleep(u.conn.ctx, pauses.After(failures)) == nil; {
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
	return nil
}

func (u *uplink) received(c *Conn, frame []byte) {
	switch body := frame[1:]; frame[0] {
	case kindPong:
		if sent := u.pinged.Swap(nil); sent != nil {
			u.roundTrip.Store(int64(time.Since(*sent)))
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
				c.Send(below.answerQuestion(c.ctx, append([]byte{kindPage}, body[:8]...), body[8:]))
			})
		}
	}
}
