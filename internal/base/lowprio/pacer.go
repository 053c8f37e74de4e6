package lowprio

import (
	"runtime"
	"time"
)

// Paced work runs for at least shortestTurn between two yields. After longestTurn, Go would preempt it anyway.
const shortestTurn, longestTurn = 500 * time.Microsecond, 10 * time.Millisecond

// A Pacer yields like [ForEach], but by the clock. It is for work whose steps are much cheaper than a yield,
// or that is no loop of ours. Only one goroutine at a time may use it.
type Pacer struct {
	loops   *Loops // nil: it has ended
	due     time.Time
	yielder *yielder
}

// Pace counts some work as a running loop, until [Pacer.End].
func (l *Loops) Pace() *Pacer {
	l.running.Add(1)
	return &Pacer{loops: l, due: time.Now().Add(shortestTurn)}
}

// Step yields if the work has had its turn. The caller should hold no lock that lookups need.
func (p *Pacer) Step() {
	if p.loops == nil || time.Until(p.due) > 0 {
		return
	}
	began := time.Now()
	if p.loops.occupyAll() {
		if p.yielder == nil {
			p.yielder = newYielder()
		}
		p.yielder.yield()
		runtime.Gosched() // the poll may have put this goroutine before the others that it has woken
	}
	p.due = time.Now().Add(turnAfter(time.Since(began)))
}

// turnAfter gives the work as much time as the others have just had, so that load cannot starve it.
func turnAfter(waited time.Duration) time.Duration {
	return min(max(waited, shortestTurn), longestTurn)
}

// End may be called more than once.
func (p *Pacer) End() {
	if p.loops != nil {
		p.loops.running.Add(-1)
	}
	if p.yielder != nil {
		p.yielder.close()
	}
	*p = Pacer{}
}
