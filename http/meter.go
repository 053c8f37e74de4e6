package http

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/http/internal/expr"
	"github.com/edgecache/edgecache/internal/base/lowprio"
)

const (
	// stepsPerLook is how much work is done between two looks at the clock: below a
	// millisecond. What ends before the first look is not long.
	stepsPerLook = 1000
	// stepsPerTurn is how much long work is done in one turn. The kernel lets a
	// lookup wait that long for the processor: about a twentieth of a millisecond.
	stepsPerTurn = 40
	// clientEvery is how often long work looks for its client.
	clientEvery = 250 * time.Millisecond
)

// A meter is the budget for the filter of one request, on every route. It ends with
// the time or the client of the request. Long work takes turns with other long work,
// so that filters never take all cores.
type meter struct {
	turns *turns
	conn  *conn         // of the request; nil: there is none to look for
	limit time.Duration // what the filter may take
	woken *woken        // the request's turn to look at a change, if it has one

	ctx   context.Context // is cancelled when nobody wants the result any more
	until time.Time
	look  time.Time // when the client is looked for next; zero: begin sets it
	steps int       // since the last look at the clock
	began time.Time // when its turn began; zero: it has none
	ended func()    // lets its thread be a usual one again
	err   error
}

// begin gives the meter the time that is left to ctx, or its whole limit. It does
// not put off the look for the client, which a batch of many short evaluations
// would otherwise never reach.
func (m *meter) begin(ctx context.Context) {
	now := time.Now()
	m.ctx, m.until, m.steps, m.err = ctx, now.Add(m.limit), 0, nil
	if until, ok := ctx.Deadline(); ok && until.Before(m.until) {
		m.until = until
	}
	if m.look.IsZero() {
		m.look = now.Add(clientEvery)
	}
}

// Spend implements [expr.Meter].
func (m *meter) Spend(steps int) error {
	most := stepsPerLook
	if !m.began.IsZero() {
		most = stepsPerTurn
	}
	if m.steps += steps; m.steps >= most && m.err == nil {
		m.steps = 0
		m.Pause()
		m.check()
		if m.Acquire(m.turns.places) == nil {
			m.began, m.ended = time.Now(), lowprio.Begin()
		}
	}
	return m.err
}

// Pause implements [expr.Meter].
func (m *meter) Pause() {
	if !m.began.IsZero() {
		m.ended()
		m.turns.end(m.began)
		m.began = time.Time{}
	}
}

// Acquire implements [expr.Meter].
func (m *meter) Acquire(lock chan<- struct{}) error {
	for m.err == nil {
		select {
		case lock <- struct{}{}:
			return nil
		default:
		}
		m.woken.leave() // this very request may hold the lock
		again := time.NewTimer(clientEvery)
		select {
		case lock <- struct{}{}:
			again.Stop()
			return nil
		case <-again.C:
			m.check()
		}
	}
	return m.err
}

// check looks at the clock, and now and then for the client. Work that several
// clients share has no connection of its own, so ctx tells when they have all left.
func (m *meter) check() {
	switch now := time.Now(); {
	case !now.Before(m.until):
		m.err = expr.TooSlow(m.limit)
	case now.Before(m.look):
	case errors.Is(m.ctx.Err(), context.Canceled), m.conn != nil && clientGone(m.conn.Conn):
		m.err = context.Canceled
	default:
		m.look = now.Add(clientEvery)
	}
}
