package calls

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
)

const (
	// ownBytes is what a call may hold whatever the others do, so that large bodies do not fail the small ones.
	ownBytes = 256 << 10

	sharedBytes = 256 << 20
)

// These are the errors of a [Quota].
var (
	ErrQuota  = errors.New("too many bytes of bodies")
	ErrShared = fmt.Errorf("%w: the plugin's other calls hold all that it may have together", ErrQuota)
)

// A Quota bounds the bytes of bodies that the host holds for a call. It is safe for concurrent use.
type Quota struct {
	Most int64
	All  *atomic.Int64 // what all calls of the plugin hold

	mu     sync.Mutex // protects the fields below
	held   int64
	closed bool
}

// Take counts further bytes, unless that exceeds a bound.
func (q *Quota) Take(n int) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	held := q.held + int64(n)
	switch {
	case q.closed:
		return nil
	case held > q.Most:
		return fmt.Errorf("%w: one call may hold %d MiB", ErrQuota, q.Most>>20)
	case q.All.Add(int64(n)) > max(sharedBytes, 2*q.Most) && held > ownBytes:
		q.All.Add(-int64(n))
		return ErrShared
	}
	q.held = held
	return nil
}

// Return takes back bytes that were counted.
func (q *Quota) Return(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.closed {
		q.held -= int64(n)
		q.All.Add(-int64(n))
	}
}

// Close takes back all bytes. Later ones do not count.
func (q *Quota) Close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.held != 0 {
		q.All.Add(-q.held)
	}
	q.held, q.closed = 0, true
}
