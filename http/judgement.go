package http

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/internal/lowprio"
	"github.com/edgecache/edgecache/registry"
)

const (
	// stepsPerLook is how much of a judgement is done between two looks at the
	// clock: below a millisecond. What ends before the first look is not long.
	stepsPerLook = 1000
	// stepsPerTurn is how much of a long judgement is done in one turn. The kernel lets
	// a lookup wait that long for the processor: about a twentieth of a millisecond.
	stepsPerTurn = 40
	// clientEvery is how often a long judgement looks for its client.
	clientEvery = 250 * time.Millisecond
)

// A judgement is an expression as one request evaluates it. It ends with the
// time or the client of the request; err then says so, and what Match reported
// means nothing. A long one works in turns with others, so that they never take
// all cores.
type judgement struct {
	*expr
	conn  *conn         // of the request; nil: there is none to look for
	time  time.Duration // what it may take
	until time.Time
	look  time.Time // when the client is looked for next
	steps int       // since the last look at the clock
	began time.Time // when its turn began; zero: it has none
	ended func()    // lets its thread be a usual one again
	woken *woken    // the request's turn to look at a change, if it has one
	err   error
}

// judgement returns x as one request evaluates it, or several one after another.
func (s *Server) judgement(x *expr, c *conn) judgement {
	return judgement{expr: x, conn: c, time: s.timeout}
}

// begin gives the judgement the time that is left to ctx, or the whole.
func (j *judgement) begin(ctx context.Context) {
	now := time.Now()
	j.until, j.look, j.steps, j.err = now.Add(j.time), now.Add(clientEvery), 0, nil
	if until, ok := ctx.Deadline(); ok && until.Before(j.until) {
		j.until = until
	}
}

// Match reports whether the expression holds for instance i of rec.
func (j *judgement) Match(rec *registry.Record, i int) bool {
	slot := &j.slots[rec.Hash()%verdictSlots]
	v := slot.last.Load()
	if !v.of(rec) {
		v = j.judge(rec, slot)
	}
	return v != nil && v.match[i/64]>>(i%64)&1 == 1
}

// judge evaluates the expression for every instance. It returns nil, and keeps
// nothing, if the judgement ended before that.
func (j *judgement) judge(rec *registry.Record, slot *verdictSlot) *verdicts {
	if !j.take(slot.turn) {
		return nil
	}
	defer func() { <-slot.turn }()
	defer j.leave()
	if v := slot.last.Load(); v.of(rec) { // judged while this one waited
		return v
	}
	v := &verdicts{record: addressOf(rec), hash: rec.Hash(), index: rec.Index, match: make([]uint64, (len(rec.Instances)+63)/64)}
	for i := range rec.Instances {
		if j.holds(j.tree, &rec.Instances[i], nil) {
			v.match[i/64] |= 1 << (i % 64)
		}
		if j.err != nil {
			return nil
		}
	}
	slot.last.Store(v)
	return v
}

// spend counts work. It reports whether the judgement goes on.
func (j *judgement) spend(steps int) bool {
	most := stepsPerLook
	if !j.began.IsZero() {
		most = stepsPerTurn
	}
	if j.steps += steps; j.steps >= most && j.err == nil {
		j.steps = 0
		j.leave()
		if j.goesOn() && j.take(j.turns.places) {
			j.began, j.ended = time.Now(), lowprio.Begin()
		}
	}
	return j.err == nil
}

// leave ends the turn of a long judgement.
func (j *judgement) leave() {
	if !j.began.IsZero() {
		j.ended()
		j.turns.end(j.began)
		j.began = time.Time{}
	}
}

// take waits for a place. It reports false if the judgement ended before.
func (j *judgement) take(place chan struct{}) bool {
	for j.err == nil {
		select {
		case place <- struct{}{}:
			return true
		default:
		}
		j.woken.leave() // the place may be that of this very request
		again := time.NewTimer(clientEvery)
		select {
		case place <- struct{}{}:
			again.Stop()
			return true
		case <-again.C:
			j.goesOn()
		}
	}
	return false
}

// goesOn looks at the clock, and now and then for the client.
func (j *judgement) goesOn() bool {
	now := time.Now()
	if !now.Before(j.until) {
		j.err = badRequest("filter", "filter: judging the instances took longer than %s; use a simpler expression", j.time)
	} else if j.conn != nil && !now.Before(j.look) {
		j.look = now.Add(clientEvery)
		if peerGone(j.conn.Conn) {
			j.err = context.Canceled
		}
	}
	return j.err == nil
}
