package filter

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

const (
	// A call is slow if it works twice as long as calls lately have, within these bounds.
	leastSlow = 5 * time.Millisecond
	mostSlow  = 100 * time.Millisecond

	nonBlockingWork = time.Millisecond // how long a caller that serves many clients waits for a call
	nonBlockingRest = 10 * time.Second // for how long such callers then leave a record to others
)

var (
	errBusy       = guest.Fail("busy", fmt.Errorf("all its instances were busy for %s", guest.MostWait))
	errWouldBlock = refusal(guest.Fail("busy", errors.New("the caller cannot wait")))
)

// A queue has the requests that wait for an instance. Slow calls may keep only half of
// the pool from them. A further slow call is ended, and begins again when one of those
// has. So requests that make the guest slow wait for each other, and others pass them.
type queue struct {
	waiting atomic.Int32
	fronts  [2]chan struct{} // each has a value while a request is at the front of its line: plain requests, and all others
	freed   chan struct{}    // has a value if an instance or a place may have become free
	slow    chan struct{}    // has a value for each slow call
	ended   chan struct{}    // closed with the generation
	usual   atomic.Int64     // the longest work of the calls that have lately succeeded, in ns
}

func newQueue(places int) *queue {
	one := func() chan struct{} { return make(chan struct{}, 1) }
	return &queue{fronts: [2]chan struct{}{one(), one()}, freed: one(), slow: make(chan struct{}, max(1, places/2)), ended: make(chan struct{})}
}

// wake lets a waiting request look at the pool.
func (w *queue) wake() {
	if w.waiting.Load() > 0 {
		select {
		case w.freed <- struct{}{}:
		default:
		}
	}
}

// enter waits until it can add a value to a channel.
func (w *queue) enter(places chan struct{}, limit *time.Timer, q *question) error {
	select {
	case places <- struct{}{}:
		return nil
	case <-w.ended:
		return guest.ErrOver
	case <-endOf(q.attrs):
		return errLeft
	case <-limit.C:
		return errBusy
	}
}

func isNonBlocking(attrs registry.Attrs) bool {
	a, ok := attrs.(registry.NonBlockingAttrs)
	return ok && a.NonBlocking()
}

// take returns an instance for a question. While all are busy, it waits.
func (g *generation) take(q *question) (*instance, error) {
	if until := q.entry.past.slowUntil.Load(); until != 0 && isNonBlocking(q.attrs) && g.clock.now() < until {
		return nil, errWouldBlock
	}
	if g.queue.waiting.Load() == 0 {
		if i := g.pool.take(); i != nil {
			return i, nil
		}
	}
	if isNonBlocking(q.attrs) {
		return nil, errWouldBlock
	}
	return g.await(q)
}

// await returns an instance when it is the turn of a question.
func (g *generation) await(q *question) (*instance, error) {
	w, limit := g.queue, time.NewTimer(guest.MostWait)
	defer limit.Stop()
	front := w.fronts[0]
	if g.chose(q) {
		front = w.fronts[1]
	}
	w.waiting.Add(1)
	defer w.wake() // one value in freed may have stood for several instances
	defer w.waiting.Add(-1)
	if err := w.enter(front, limit, q); err != nil {
		return nil, err
	}
	defer func() { <-front }()
	for {
		if g.stopped(q) {
			return nil, errBroken
		}
		if i, err := g.acquire(); err != error(errBusy) { //nolint:errorlint // acquire returns it as it is
			return i, err
		}
		select {
		case <-w.freed:
		case <-w.ended:
			return nil, guest.ErrOver
		case <-endOf(q.attrs):
			return nil, errLeft
		case <-limit.C:
			return nil, errBusy
		}
	}
}

// stopped reports whether the breaker has opened while a question waited.
func (g *generation) stopped(q *question) bool {
	if q.trial || q.plain {
		return false
	}
	return g.breakers.of(q.subject()).opened.Load() && g.mayFailAgain(q)
}

// takeSlow returns an instance whose next call may be slow.
func (g *generation) takeSlow(q *question) (*instance, error) {
	if hasEnded(q.attrs) {
		return nil, errLeft
	}
	limit := time.NewTimer(guest.MostWait)
	defer limit.Stop()
	if err := g.queue.enter(g.queue.slow, limit, q); err != nil {
		return nil, err
	}
	i, err := g.await(q)
	if err != nil {
		<-g.queue.slow
		return nil, err
	}
	i.slow = true
	return i, nil
}

// givesWay reports whether the call under way must end after it has worked for so long.
func (i *instance) givesWay(worked time.Duration) bool {
	w := i.gen.queue
	switch {
	case i.asker == nil:
		return false
	case isNonBlocking(i.asker):
		return worked >= nonBlockingWork
	case worked < min(max(2*time.Duration(w.usual.Load()), leastSlow), mostSlow):
		return false
	case i.gen.closed.Load(), hasEnded(i.asker):
		return true
	case i.slow:
		return false
	}
	select {
	case w.slow <- struct{}{}:
		i.slow = true
		return false
	default:
		return w.waiting.Load() > 0
	}
}

// dismiss ends what an instance does for a request.
func (i *instance) dismiss() {
	if i.asker = nil; i.slow {
		i.slow = false
		<-i.gen.queue.slow
	}
}

// noteWork notes how long a call has worked that needed several slices, and succeeded.
func (g *generation) noteWork(e *entryFrame, worked time.Duration) {
	usual := g.queue.usual.Load()
	g.queue.usual.Store(max(int64(worked), usual-usual/16))
	if worked >= nonBlockingWork {
		g.noteSlow(e)
	}
}

func (g *generation) noteSlow(e *entryFrame) {
	e.past.slowUntil.Store(g.clock.now() + nonBlockingRest.Milliseconds())
}
