// Package eventqueue orders the events of a simulation by their simulated time.
//
// Events of the same time come in the order in which they were added. What a seed
// does in a simulator depends on that order, so it must not change.
package eventqueue

import "container/heap"

// A Queue has the events that have not happened yet. T is the type of its times. The
// zero value is an empty queue.
type Queue[T ~int64] struct {
	events events
	added  uint64
}

// Add adds an event.
func (q *Queue[T]) Add(at T, run func()) {
	q.added++
	heap.Push(&q.events, event{int64(at), q.added, run})
}

// Next removes the earliest event. ok is false if there is none up to and including end.
func (q *Queue[T]) Next(end T) (at T, run func(), ok bool) {
	if len(q.events) == 0 || T(q.events[0].at) > end {
		return 0, nil, false
	}
	e := heap.Pop(&q.events).(event)
	return T(e.at), e.run, true
}

type event struct {
	at     int64
	number uint64
	run    func()
}

// events implements [heap.Interface].
type events []event

func (h events) Len() int      { return len(h) }
func (h events) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *events) Push(e any)   { *h = append(*h, e.(event)) }

func (h events) Less(i, j int) bool {
	return h[i].at < h[j].at || h[i].at == h[j].at && h[i].number < h[j].number
}

func (h *events) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	(*h)[last] = event{} // so that what the event refers to can be collected
	*h = (*h)[:last]
	return e
}
