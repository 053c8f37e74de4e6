package filter

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

const (
	breakerRow    = 5                // the breaker of a name opens after this number of failures in a row
	breakerSpan   = 10 * time.Second // a breaker also opens if more than half of the calls within this time have failed,
	breakerLeast  = 4                // but only if there were this many times the calls of a row
	breakerPause  = time.Second      // the pause before a trial call; it doubles each time, up to breakerLonger
	breakerLonger = time.Minute
	breakerQuiet  = 2 * breakerLonger // without a failure for so long, a breaker is forgotten
)

// A breaker stops the calls to a guest that fails too often. After a pause it
// lets a single trial call through. If that fails, the next pause is twice as
// long.
type breaker struct {
	opened atomic.Bool
	row    atomic.Int32  // failures since the last success
	made   atomic.Uint64 // calls, counted only by the breaker of a name

	mu     sync.Mutex // protects the fields below
	until  time.Time
	last   time.Time // of the last failure
	trips  int       // how often it has opened since the last success
	trying bool
	since  time.Time // when the present span began, see breakerSpan
	calls  uint64    // calls before the span
	count  uint64    // failures in the span
}

// allows reports whether a call may be made, and whether it is the trial call.
// The caller must report the result of a call.
func (b *breaker) allows() (allowed, trial bool) {
	if !b.opened.Load() {
		return true, false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.opened.Load() {
		return true, false
	}
	if b.trying || time.Now().Before(b.until) {
		return false, false
	}
	b.trying = true
	return true, true
}

// succeeded reports that a call succeeded. Only the trial call closes the
// breaker, because others may have begun before it opened.
func (b *breaker) succeeded(trial bool) {
	if b.row.Load() != 0 {
		b.row.Store(0)
	}
	if trial {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.trips, b.trying, b.since, b.count = 0, false, time.Time{}, 0
		b.opened.Store(false)
	}
}

// abstained reports that an allowed call was not made.
func (b *breaker) abstained(trial bool) {
	if trial {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.trying = false
	}
}

// failed reports that a call failed. calls is the number of all calls so far,
// and most that of the failures in a row that open the breaker. It returns true if
// the breaker has opened because of this call.
func (b *breaker) failed(calls uint64, most int32, trial bool) bool {
	row := b.row.Add(1)
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	b.last = now
	if now.Sub(b.since) > breakerSpan {
		b.since, b.calls, b.count = now, calls-1, 0
	}
	b.count++
	was := b.opened.Load()
	if was && !trial { // the call began before the breaker opened
		return false
	}
	within := calls - b.calls
	if !was && row < most && (within < breakerLeast*uint64(most) || 2*b.count <= within) {
		return false
	}
	b.trips++
	b.until = now.Add(retry.Backoff{Min: breakerPause, Max: breakerLonger, Jitter: 0.25}.After(b.trips))
	b.trying = false
	b.opened.Store(true)
	return !was
}

// quiet reports whether the last failure is so long ago that it says nothing.
func (b *breaker) quiet() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.last) > breakerQuiet
}

// state returns the state of the breaker for the status: closed, open or
// half-open.
func (b *breaker) state() string {
	if !b.opened.Load() {
		return "closed"
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.trying || !time.Now().Before(b.until) {
		return "half-open"
	}
	return "open"
}
