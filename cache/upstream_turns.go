package cache

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// turns keep the calls to a registry within its rate, and divide them fairly
// among the clients that wait for them. Each client has one call in each round.
// So if a client asks for a thousand names at once, its second call waits until
// all others had their first.
//
// Refreshes and loads, for which no client waits, have a line of their own. The
// two lines take turns, so neither can hold up the other for long.
type turns struct {
	every time.Duration // the time between two calls
	burst time.Duration // how much of a pause may be made up for at once: one second's worth of calls

	mu      sync.Mutex // protects the fields below, and the fields of every turn
	free    time.Time  // when the next call may be made
	armed   bool       // a timer will call serve
	clients line
	own     line // the node's own calls
	ownNext bool // if both lines have turns, the node's own line is next
}

// A turn is the place of one flight in a line. The flight uses it for all its
// calls, one after the other.
type turn struct {
	client netip.Addr // the client in whose round the turn waits; the zero Addr: the node itself
	line   *line      // the line in which the turn waits; nil: it does not wait
	round  int
	place  int           // its place in the round
	come   chan struct{} // closed when the call may be made
}

// newTurns returns the turns for a rate. Without a rate that is nil, which lets
// all calls pass.
func newTurns(perSecond float64) *turns {
	if perSecond <= 0 {
		return nil
	}
	every := time.Duration(float64(time.Second) / perSecond)
	return &turns{every: every, burst: every * time.Duration(max(1, int(perSecond))-1)}
}

// clientOf returns the client that makes a query, by its address. For IPv6 that
// is the network, since one client can use all addresses in it.
func clientOf(q *registry.Query) netip.Addr {
	if q.Attrs == nil {
		return netip.Addr{}
	}
	addr := q.Attrs.ClientIP().Unmap()
	if addr.Is6() {
		if network, err := addr.Prefix(64); err == nil {
			return network.Addr()
		}
	}
	return addr
}

// await waits until the call may be made, and then returns true. patience
// returns how long the caller can still wait. If the turn will come later than
// that, or ctx ends, await returns false and in how much time the turn would
// have come.
func (ts *turns) await(ctx context.Context, t *turn, patience func() time.Duration) (in time.Duration, ok bool) {
	if ts == nil {
		return 0, true
	}
	in = ts.enter(t)
	for left := patience(); in <= left && ctx.Err() == nil; left = patience() {
		timer := time.NewTimer(left)
		select {
		case <-t.come:
			timer.Stop()
			return 0, true
		case <-ctx.Done():
		case <-timer.C: // clients that came later went first
		}
		timer.Stop()
		in = ts.expected(t)
	}
	return in, !ts.leave(t)
}

// another takes a further turn for the client of a turn, and waits for it as long as
// patience. After that the turn stays in its line, where it delays that client's next
// calls and nobody else's.
func (ts *turns) another(ctx context.Context, of *turn, patience time.Duration) {
	if ts == nil {
		return
	}
	ts.mu.Lock()
	t := &turn{client: of.client}
	ts.mu.Unlock()
	if ts.enter(t); patience <= 0 {
		return
	}
	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case <-t.come:
	case <-timer.C:
	case <-ctx.Done():
		ts.leave(t)
	}
}

// giveBack returns the turn of a lookup that made no call to the registry after
// all.
func (ts *turns) giveBack() {
	if ts == nil {
		return
	}
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.free = ts.free.Add(-ts.every)
	ts.serveLocked()
}

// enter puts a turn into its line. It returns how long the turn will wait at
// most, unless further clients come.
func (ts *turns) enter(t *turn) time.Duration {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t.come = make(chan struct{})
	ts.addLocked(t)
	ts.serveLocked()
	return ts.expectedLocked(t)
}

// leave takes a turn out of its line. It returns false if the turn has come
// already.
func (ts *turns) leave(t *turn) bool {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t.line == nil {
		return false
	}
	t.line.remove(t)
	return true
}

// join lets another client wait for the same call. The turn takes the place
// that comes first: the one that it has, or the one that the new client would
// get.
func (ts *turns) join(t *turn, client netip.Addr) {
	if ts == nil {
		return
	}
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t.client == client {
		return
	}
	l := ts.lineOf(client)
	sooner := ts.beforeLocked(l, l.roundOf(client))
	if t.line == nil {
		if own := ts.lineOf(t.client); sooner < ts.beforeLocked(own, own.roundOf(t.client)) {
			t.client = client
		}
		return
	}
	if sooner < ts.beforeLocked(t.line, t.round) {
		t.line.remove(t)
		t.client = client
		ts.addLocked(t)
	}
}

// expected returns how much longer a turn will wait, or 0 if it does not wait.
func (ts *turns) expected(t *turn) time.Duration {
	if ts == nil {
		return 0
	}
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return ts.expectedLocked(t)
}

func (ts *turns) expectedLocked(t *turn) time.Duration {
	if t.line == nil {
		return 0
	}
	return max(time.Until(ts.free), 0) + time.Duration(ts.beforeLocked(t.line, t.round)-1)*ts.every
}

func (ts *turns) lineOf(client netip.Addr) *line {
	if client.IsValid() {
		return &ts.clients
	}
	return &ts.own
}

// beforeLocked returns how many calls are made before a round ends, including
// those of the other line.
func (ts *turns) beforeLocked(l *line, round int) int {
	other := &ts.own
	if l == other {
		other = &ts.clients
	}
	n := l.upTo(round)
	return n + min(n, other.waiting)
}

func (ts *turns) addLocked(t *turn) {
	l := ts.lineOf(t.client)
	l.add(t, l.roundOf(t.client))
}

func (ts *turns) serve() {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.armed = false
	ts.serveLocked()
}

// serveLocked lets the calls go whose turn has come, and sets a timer for the
// next one.
func (ts *turns) serveLocked() {
	now := time.Now()
	if full := now.Add(-ts.burst); ts.free.Before(full) {
		ts.free = full
	}
	for ts.clients.waiting+ts.own.waiting > 0 {
		if in := ts.free.Sub(now); in > 0 {
			if !ts.armed {
				ts.armed = true
				time.AfterFunc(in, ts.serve)
			}
			return
		}
		l := &ts.clients
		if l.waiting == 0 || ts.ownNext && ts.own.waiting > 0 {
			l = &ts.own
		}
		ts.ownNext = l == &ts.clients
		ts.free = ts.free.Add(ts.every)
		close(l.take().come)
	}
}
