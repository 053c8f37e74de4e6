package cache

import (
	"sync"
	"time"
)

// idleFor is how long a worker waits for another job.
const idleFor = time.Second

// workers run each job in a goroutine at once. After its job, the goroutine waits
// for another one, because its stack has grown to what such a job needs. To grow it
// takes a third of the time of a flight that the registry answers at once, and a
// lookup may need a flight for each of a thousand registries.
type workers struct {
	idle    chan func()     // a job for a goroutine that waits for one
	running *sync.WaitGroup // counts the goroutines
	quit    <-chan struct{} // ends those that wait
}

func newWorkers(running *sync.WaitGroup, quit <-chan struct{}) workers {
	return workers{make(chan func()), running, quit}
}

func (w *workers) run(job func()) {
	select {
	case w.idle <- job:
		return
	default:
	}
	w.running.Go(func() { w.work(job) })
}

func (w *workers) work(job func()) {
	idle := time.NewTimer(idleFor)
	defer idle.Stop()
	for {
		job()
		idle.Reset(idleFor)
		select {
		case job = <-w.idle:
		case <-idle.C:
			return
		case <-w.quit:
			return
		}
	}
}
