// Package workers runs short jobs in goroutines that have run such a job before. A
// new goroutine has to grow its stack, which takes longer than a lookup, and a third
// of the time of a fetch that the registry answers at once.
package workers

import (
	"sync"
	"time"
)

// A worker ends after a shift without a job. A timer for each wait would cost more than handing over the job does.
const shift = 500 * time.Millisecond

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
		first()
		first = nil // an idle worker must not keep in memory what its job used
		for p.workShift() {
		}
	})
}

// workShift runs the jobs that come during one shift, and reports whether the worker stays for another.
func (p *Pool) workShift() (stays bool) {
	over := make(chan struct{})
	defer time.AfterFunc(shift, func() { close(over) }).Stop()
	for {
		select {
		case job := <-p.idle:
			job()
			stays = true
		case <-over:
			return stays
		case <-p.quit:
			return false
		}
	}
}
