package calls

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

// A Task is something for which a call may wait, such as a request or a body.
type Task struct {
	then   func()
	poll   func() bool // nil: the task has a goroutine
	ended  bool
	handle int64 // that gets the event; 0: the guest does not wait for it
}

// Pending reports whether a task, which may be nil, is under way as far as its call knows.
func (t *Task) Pending() bool { return t != nil && !t.ended }

// tasks are the tasks of a call.
type tasks struct {
	pending []*Task
	awaited int     // how many of them have a handle
	events  []int64 // handles that the guest has not heard of

	signal chan struct{} // has a value if posted or woken has changed
	woken  atomic.Bool   // by another call
	mu     sync.Mutex    // protects the field below
	posted []*Task
}

func (s *tasks) prepare() {
	if s.signal == nil {
		s.signal = make(chan struct{}, 1)
	}
}

func (s *tasks) notify() {
	select {
	case s.signal <- struct{}{}:
	default:
	}
}

// Go runs work in a goroutine. Afterwards the goroutine of the call runs then.
func (s *tasks) Go(work, then func()) *Task {
	t := &Task{then: then}
	s.prepare()
	s.pending = append(s.pending, t)
	go func() {
		work()
		s.mu.Lock()
		s.posted = append(s.posted, t)
		s.mu.Unlock()
		s.notify()
	}()
	return t
}

// Poll is [tasks.Go] for a fixture, whose calls must be repeatable. done must not wait.
func (s *tasks) Poll(done func() bool, then func()) *Task {
	t := &Task{then: then, poll: done}
	s.pending = append(s.pending, t)
	return t
}

// Await gives a handle an event when a task has ended, or at once if it has.
func (s *tasks) Await(t *Task, handle int64) {
	switch {
	case !t.Pending():
		s.events = append(s.events, handle)
	case t.handle == 0:
		t.handle, s.awaited = handle, s.awaited+1
	}
}

// Ignore takes back the events of a handle.
func (s *tasks) Ignore(handle int64) {
	s.events = slices.DeleteFunc(s.events, func(other int64) bool { return other == handle })
	for _, t := range s.pending {
		if t.handle == handle {
			t.handle, s.awaited = 0, s.awaited-1
		}
	}
}

func (s *tasks) ignoreAll() {
	s.events, s.awaited = nil, 0
	for _, t := range s.pending {
		t.handle = 0
	}
}

// settle ends the tasks that are done.
func (s *tasks) settle() {
	s.mu.Lock()
	done := s.posted
	s.posted = nil
	s.mu.Unlock()
	for _, t := range s.pending {
		if t.poll != nil && t.poll() {
			done = append(done, t)
		}
	}
	for _, t := range done {
		t.ended = true
		s.pending = slices.DeleteFunc(s.pending, func(other *Task) bool { return other == t })
		if t.handle != 0 {
			s.events, s.awaited = append(s.events, t.handle), s.awaited-1
		}
		t.then()
	}
}

// collect reports whether the guest has news.
func (s *tasks) collect() bool {
	s.settle()
	return s.woken.Swap(false) || len(s.events) > 0
}

// Join blocks until a task has ended, and reports whether that was before ctx did.
func (c *Call) Join(ctx context.Context, t *Task) bool {
	ended := func() bool {
		c.settle()
		return !t.Pending()
	}
	if c.Clock != nil {
		return c.Clock.Wait(ctx, math.MaxInt64, ended) == nil
	}
	for !ended() {
		select {
		case <-c.signal:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// Finish waits for all tasks, which the caller must have cancelled.
func (s *tasks) Finish() {
	for len(s.pending) > 0 {
		if s.settle(); len(s.pending) > 0 {
			<-s.signal
		}
	}
}
