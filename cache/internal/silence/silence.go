// Package silence tells whether a mirror's origin has stopped answering. The breaker needs more
// failures for that, and each of them would keep a client waiting for the whole timeout.
//
// The package has no clock. Callers pass the cache time.
package silence

import (
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A Detector follows the calls to one origin. It is safe for concurrent use.
type Detector struct {
	timeout, minPause time.Duration

	last    atomic.Pointer[string] // the last name that has timed out since the last answer
	general atomic.Bool            // another name has too, so it is not only one URL that hangs
	triedAt atomic.Int64           // when the last call began, or ended in time

	// These are the times of the last answer, and of the last one after a long time without any.
	answeredAt, resumedAt atomic.Int64
}

// New returns a detector for calls with a timeout. minPause is the least time between two tries.
func New(timeout, minPause time.Duration) *Detector {
	return &Detector{timeout: timeout, minPause: minPause}
}

// Patience returns how long a fetch from a silent origin may take before lookups get the
// copy. An origin that is back mostly answers within that time.
func Patience(timeout time.Duration) time.Duration { return max(timeout/10, time.Millisecond) }

// Begin notes that a call begins.
func (d *Detector) Begin(now time.Duration) { d.triedAt.Store(int64(now)) }

// Done notes how a call has ended. A refused connection is no silence, because nobody waits for it.
func (d *Detector) Done(name string, err *registry.UpstreamError, now time.Duration) {
	switch {
	case err != nil && err.Harmless:
	case err == nil || !err.Timeout:
		d.last.Store(nil)
		d.general.Store(false)
		d.triedAt.Store(int64(now))
		before := time.Duration(d.answeredAt.Swap(int64(now)))
		if now-before >= d.timeout/2 {
			d.resumedAt.Store(int64(now))
		}
	default:
		last := d.last.Swap(&name)
		if last != nil && *last != name {
			d.general.Store(true)
		}
	}
}

// Silent reports whether the origin is silent for a name whose last fetch timed out at the given
// time, which is 0 if it did not. That is also so if the fetches of several other names did. A timeout
// during an outage of the whole origin counts only until that ends, because it says nothing about the URL.
func (d *Detector) Silent(timedOutAt time.Duration) bool {
	return timedOutAt > time.Duration(d.resumedAt.Load()) || d.general.Load()
}

// TakeTry reports whether a lookup may try an origin that was not reached, although the
// back-off goes on. That soon grows to half a minute, in which an origin that is back would
// get no request. Tries of a silent origin are rarer, because each keeps a client waiting.
func (d *Detector) TakeTry(timedOutAt, now time.Duration) bool {
	pause := d.minPause
	if d.Silent(timedOutAt) {
		pause = max(pause, 3*Patience(d.timeout))
	}
	last := d.triedAt.Load()
	return now-time.Duration(last) >= pause && d.triedAt.CompareAndSwap(last, int64(now))
}
