package cache

import (
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A silence says whether a mirror's origin has stopped answering. The breaker needs more
// failures for that, and each of them would keep a client waiting for the whole timeout.
type silence struct {
	last    atomic.Pointer[string] // the last name that has timed out since the last answer
	general atomic.Bool            // another name has too, so it is not only one URL that hangs
	triedAt atomic.Int64           // the cache time at which the last call began, or ended in time

	// These are the cache times of the last answer, and of the last one after a long time without any.
	answeredAt, resumedAt atomic.Int64
}

// noteSilence notes how a call ended. A refused connection is no silence, because nobody waits for it.
func (u *upstream) noteSilence(name string, err *registry.UpstreamError, now time.Duration) {
	switch s := &u.silence; {
	case err != nil && err.Harmless:
	case err == nil || !err.Timeout:
		s.last.Store(nil)
		s.general.Store(false)
		s.triedAt.Store(int64(now))
		if now-time.Duration(s.answeredAt.Swap(int64(now))) >= u.Timeout/2 {
			s.resumedAt.Store(int64(now))
		}
	default:
		if last := s.last.Swap(&name); last != nil && *last != name {
			s.general.Store(true)
		}
	}
}

// silent reports whether the last fetch of an entry has timed out, or those of several
// other names. A timeout during an outage of the whole origin counts only until that ends,
// because it says nothing about the URL. e may be nil.
func (u *upstream) silent(e *entry) bool {
	timedOut := e != nil && e.failure != nil && e.failure.Timeout
	return timedOut && e.failedAt > time.Duration(u.silence.resumedAt.Load()) || u.silence.general.Load()
}

// silencePatience is how long a fetch from a silent origin may take before lookups get the
// copy. An origin that is back mostly answers within that time.
func (u *upstream) silencePatience() time.Duration { return max(u.Timeout/10, time.Millisecond) }

// takeTry reports whether a lookup may try an origin that was not reached, although the
// back-off goes on. That soon grows to half a minute, in which an origin that is back would
// get no request. Tries of a silent origin are rarer, because each keeps a client waiting.
func (u *upstream) takeTry(e *entry, now time.Duration) bool {
	pause := u.policy.Recheck.Min
	if u.silent(e) {
		pause = max(pause, 3*u.silencePatience())
	}
	last := u.silence.triedAt.Load()
	return now-time.Duration(last) >= pause && u.silence.triedAt.CompareAndSwap(last, int64(now))
}
