// Package ratelimit keeps the calls to one registry within a rate. It is a token
// bucket that holds one second's worth of calls, with a fair queue in front of
// it.
//
// The queue is served round-robin: each client has one call in each round. If a
// client asks for a thousand names at once, its second call waits until all other
// clients had their first.
//
// Background calls, for which no client waits, have a queue of their own. The two
// queues alternate, so neither can starve the other. Background calls also give up
// as many as half of their turns for requests that could not wait for their own.
package ratelimit

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"time"
)

// A Limiter limits the rate of calls. It is safe for concurrent use. The nil
// Limiter lets all calls pass.
type Limiter struct {
	interval time.Duration // the time between two calls
	burst    time.Duration // how much of a pause may be made up for at once

	mu             sync.Mutex // protects the fields below, and the fields of every Ticket
	nextCall       time.Time  // when the next call may be made
	timerSet       bool       // a timer will call serve
	clients        queue
	background     queue
	backgroundNext bool          // if both queues have tickets, the background queue is next
	debt           time.Duration // the turns of requests that went ahead, up to one full bucket
	repaid         bool          // the last background turn went to the debt
}

// A Ticket is one caller's place in the queue. The caller may use it for several
// calls, one after the other. The zero Ticket is for a background call.
type Ticket struct {
	client  netip.Addr // the zero Addr: a background call
	queue   *queue     // nil: the ticket is not waiting
	round   int
	slot    int           // its index in the round
	granted chan struct{} // closed when the call may be made
}

// TicketFor returns a ticket for a client's calls, or for background calls if
// client is the zero Addr.
func TicketFor(client netip.Addr) Ticket { return Ticket{client: client} }

// ClientOf returns the client that an address belongs to. For IPv6 that is the
// /64 network, because one host can use all addresses in it.
func ClientOf(addr netip.Addr) netip.Addr {
	addr = addr.Unmap()
	if addr.Is6() {
		if network, err := addr.Prefix(64); err == nil {
			return network.Addr()
		}
	}
	return addr
}

// New returns a limiter for a rate, or nil if the rate is not positive.
func New(perSecond float64) *Limiter {
	if perSecond <= 0 {
		return nil
	}
	interval := time.Duration(float64(time.Second) / perSecond)
	return &Limiter{interval: interval, burst: interval * time.Duration(max(1, int(perSecond))-1)}
}

// Wait blocks until the call may be made, and then returns true. timeLeft says
// how long the caller can still wait, which may grow while it waits. As soon as
// the expected delay is longer than that, or ctx ends, Wait returns the delay and
// false.
func (l *Limiter) Wait(ctx context.Context, t *Ticket, timeLeft func() time.Duration) (delay time.Duration, ok bool) {
	if l == nil {
		return 0, true
	}
	delay = l.enqueue(t)
	for left := timeLeft(); delay <= left && ctx.Err() == nil; left = timeLeft() {
		timer := time.NewTimer(left)
		select {
		case <-t.granted:
			timer.Stop()
			return 0, true
		case <-ctx.Done():
		case <-timer.C: // clients that came later went first
		}
		timer.Stop()
		delay = l.Delay(t)
	}
	return delay, !l.cancel(t)
}

// Charge counts a further call against the client of a ticket, and waits up to
// timeout until the rate allows that call. After the timeout the charge stays in
// the queue, where it delays that client's next calls and nobody else's. If the
// deadline of ctx comes first, the call goes ahead, and background calls pay for it.
func (l *Limiter) Charge(ctx context.Context, of *Ticket, timeout time.Duration) {
	if l == nil {
		return
	}
	l.mu.Lock()
	t := &Ticket{client: of.client}
	l.mu.Unlock()
	if l.enqueue(t); timeout <= 0 {
		return
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-t.granted:
	case <-timer.C:
	case <-ctx.Done():
		if l.cancel(t) && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.debt = min(l.debt, l.burst) + l.interval
		}
	}
}

// Refund takes back a call that was allowed but not made.
func (l *Limiter) Refund() {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nextCall = l.nextCall.Add(-l.interval)
	l.serveLocked()
}

// Join lets another client wait for the same call. The ticket takes the earlier
// of two places: its own, or the one that the new client would get.
func (l *Limiter) Join(t *Ticket, client netip.Addr) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.client == client {
		return
	}
	rank := l.nextRankLocked(client)
	if t.queue == nil {
		if rank < l.nextRankLocked(t.client) {
			t.client = client
		}
		return
	}
	if rank < l.rankLocked(t.queue, t.round) {
		t.queue.remove(t)
		t.client = client
		l.queueOf(client).add(t)
	}
}

// Delay returns how much longer a ticket will wait unless further clients come,
// or 0 if it is not waiting.
func (l *Limiter) Delay(t *Ticket) time.Duration {
	if l == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.delayLocked(t)
}

func (l *Limiter) delayLocked(t *Ticket) time.Duration {
	if t.queue == nil {
		return 0
	}
	return max(time.Until(l.nextCall), 0) + time.Duration(l.rankLocked(t.queue, t.round)-1)*l.interval
}

// enqueue puts a ticket into its queue, and returns its delay.
func (l *Limiter) enqueue(t *Ticket) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	t.granted = make(chan struct{})
	l.queueOf(t.client).add(t)
	l.serveLocked()
	return l.delayLocked(t)
}

// cancel takes a ticket out of its queue. It returns false if the call has been
// granted already.
func (l *Limiter) cancel(t *Ticket) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.queue == nil {
		return false
	}
	t.queue.remove(t)
	return true
}

func (l *Limiter) queueOf(client netip.Addr) *queue {
	if client.IsValid() {
		return &l.clients
	}
	return &l.background
}

// rankLocked returns how many calls are made until a round ends, including those
// of the other queue.
func (l *Limiter) rankLocked(q *queue, round int) int {
	other := &l.background
	if q == other {
		other = &l.clients
	}
	n := q.waitingUpTo(round)
	return n + min(n, other.waiting)
}

// nextRankLocked returns the rank of the round that a client's next ticket would
// join.
func (l *Limiter) nextRankLocked(client netip.Addr) int {
	q := l.queueOf(client)
	return l.rankLocked(q, q.nextRound(client))
}

func (l *Limiter) serve() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.timerSet = false
	l.serveLocked()
}

// serveLocked grants the calls that the rate allows now, and sets a timer for the
// next one.
func (l *Limiter) serveLocked() {
	now := time.Now()
	if full := now.Add(-l.burst); l.nextCall.Before(full) {
		l.nextCall, l.debt = full, max(l.debt-full.Sub(l.nextCall), 0) // unused turns repay it
	}
	for l.clients.waiting+l.background.waiting > 0 {
		if delay := l.nextCall.Sub(now); delay > 0 {
			if !l.timerSet {
				l.timerSet = true
				time.AfterFunc(delay, l.serve)
			}
			return
		}
		q := &l.clients
		if q.waiting == 0 || l.backgroundNext && l.background.waiting > 0 {
			q = &l.background
		}
		l.backgroundNext = q == &l.clients
		l.nextCall = l.nextCall.Add(l.interval)
		if q == &l.clients || !l.repayLocked() {
			close(q.pop().granted)
		}
	}
}

// repayLocked reports whether a background turn goes to the debt. No two in a row do,
// because watches keep the answers fresh.
func (l *Limiter) repayLocked() bool {
	l.repaid = l.debt > 0 && !l.repaid
	if l.repaid {
		l.debt = max(l.debt-l.interval, 0)
	}
	return l.repaid
}
