package socket

import "sync"

// maxIdle is how many workers of a queue wait for jobs. Their stacks have grown already.
const maxIdle = 128

// A queue runs jobs in their order. One worker runs job after job like an event loop, so a burst needs
// few stacks and buffers. While jobs wait, a spare worker is runnable. It takes over as soon as
// a job blocks or is preempted, or another core is free; so any job may take as long as it likes.
type queue struct {
	mu      sync.Mutex // protects the fields below
	jobs    []func()
	next    int             // the first of jobs that has not begun
	idle    []chan struct{} // each wakes a worker, or ends it when closed
	spare   bool            // a worker is on its way to the jobs
	stopped bool
}

func (q *queue) add(job func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.jobs = append(q.jobs, job)
	q.ensureSpare()
}

// stop lets workers end as soon as they are idle. Later jobs still run.
func (q *queue) stop() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, wake := range q.idle {
		close(wake)
	}
	q.idle, q.stopped = nil, true
}

func (q *queue) ensureSpare() {
	if q.spare || q.next == len(q.jobs) {
		return
	}
	q.spare = true
	last := len(q.idle) - 1
	if last < 0 {
		go q.work()
		return
	}
	q.idle[last] <- struct{}{}
	q.idle = q.idle[:last]
}

func (q *queue) work() {
	wake := make(chan struct{}, 1)
	for woken := true; woken && q.drain(wake); {
		_, woken = <-wake
	}
}

// drain runs jobs until none waits. It reports whether the worker has joined the idle ones.
func (q *queue) drain(wake chan struct{}) bool {
	q.mu.Lock()
	q.spare = false
	for q.next < len(q.jobs) {
		job := q.take()
		q.ensureSpare()
		q.mu.Unlock()
		job()
		q.mu.Lock()
	}
	stays := !q.stopped && len(q.idle) < maxIdle
	if stays {
		q.idle = append(q.idle, wake)
	}
	q.mu.Unlock()
	return stays
}

func (q *queue) take() func() {
	job := q.jobs[q.next]
	q.next++
	if 2*q.next >= len(q.jobs) {
		n := copy(q.jobs, q.jobs[q.next:])
		clear(q.jobs[n:])
		q.jobs, q.next = q.jobs[:n], 0
	}
	return job
}
