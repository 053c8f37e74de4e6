// Package workers runs short jobs in goroutines that have run such a job before. A
// new goroutine has to grow its stack, which takes longer than a lookup, and a third
// of the time of a fetch that the registry answers at once.
package workers

import (
	"sync"
	"time"
)

// idleFor is how long a worker waits for another job.
const idleFor = time.Second

// A Pool runs each job at once: a job never waits for a worker.
type Pool struct {
	idle    chan func() // has no buffer, so only a worker that waits takes from it
	running *sync.WaitGroup
	quit    <-chan struct{}
}

// New returns a pool whose goroutines count in running. Once quit is closed, they
// end after their jobs.
func New(running *sync.WaitGroup, quit <-chan struct{}) *Pool {
	return &Pool{make(chan func()), running, quit}
}

// Go gives a job to an idle worker, or else to a new one.
func (p *Pool) Go(job func()) {
	select {
	case p.idle <- job:
	default:
		p.start(job)
	}
}

func (p *Pool) start(first func()) {
	p.running.Go(func() {
		job := first
		first = nil // an idle worker must not keep in memory what its job used
		idle := time.NewTimer(idleFor)
		defer idle.Stop()
		for {
			job()
			idle.Reset(idleFor)
			select {
			case job = <-p.idle:
			case <-idle.C:
				return
			case <-p.quit:
				return
			}
		}
	})
}
