package cache

import (
	"context"
	"sync"

	"github.com/edgecache/edgecache/cache/internal/upkeep"
)

// A nameQueue has names that wait to be fetched. One that another node owns goes
// to the back once. So nodes that load the same names each begin with their own,
// and then find the others at their owners, instead of all calling the registry.
type nameQueue struct{ waiting []queuedName }

type queuedName struct {
	name     string
	deferred bool
}

func (q *nameQueue) push(name string) { q.waiting = append(q.waiting, queuedName{name: name}) }

// pop returns the next name. foreign reports whether another node owns a name.
func (q *nameQueue) pop(foreign func(name string) bool) (name string, ok bool) {
	for len(q.waiting) > 0 {
		next := q.waiting[0]
		if q.waiting = q.waiting[1:]; next.deferred || !foreign(next.name) {
			return next.name, true
		}
		q.waiting = append(q.waiting, queuedName{next.name, true})
	}
	q.waiting = nil
	return "", false
}

// A signal wakes one goroutine, however often it is sent meanwhile.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

func (s signal) wait(ctx context.Context) {
	select {
	case <-s:
	case <-ctx.Done():
	}
}

// urgentNames need not wait for the budget of the sweep.
type urgentNames struct {
	wake signal

	mu     sync.Mutex // protects the fields below
	queue  nameQueue
	queued map[string]bool
}

func (q *urgentNames) add(names ...string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, name := range names {
		if !q.queued[name] {
			q.queued[name] = true
			q.queue.push(name)
			q.wake.send()
		}
	}
}

// take returns the next name. It counts as queued until done.
func (q *urgentNames) take(foreign func(name string) bool) (name string, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.queue.pop(foreign)
}

func (q *urgentNames) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.queued)
}

func (q *urgentNames) done(name string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.queued, name)
}

// waitingNames wait for that budget. Each look replaces them.
type waitingNames struct {
	wake signal

	mu   sync.Mutex // protects list
	list []upkeep.Copy
}

func (q *waitingNames) set(list []upkeep.Copy) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.list = list
	q.wake.send()
}

func (q *waitingNames) take() (name string, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.list) == 0 {
		return "", false
	}
	name, q.list = q.list[0].Name, q.list[1:]
	return name, true
}
