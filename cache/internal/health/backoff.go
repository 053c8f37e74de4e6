package health

import (
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// A Backoff is the pause of one name, watch or list after failures in a row. Whoever has failed
// keeps it, and drops it after a success. The zero value is no pause.
type Backoff struct {
	Failures int
	At       time.Duration           // when the last call failed
	Until    time.Duration           // when the pause ends at the latest
	Err      *registry.UpstreamError // nil: the source has answered, but with something old
	Alone    bool                    // the source has worked between two of the failures, so its next success means nothing
	Firm     bool                    // a call before Until would only bring the same answer
}

// BackOff returns the back-off that follows b after a further failure. A call that fails during
// the pause, as a try does, does not lengthen the pause.
func (m *Monitor) BackOff(now time.Duration, b Backoff, err *registry.UpstreamError) Backoff {
	next := Backoff{Failures: b.Failures, At: now, Until: b.Until, Err: err, Alone: b.Failures > 0 && m.workedSince(b.At)}
	if b.Failures > 0 && now < b.Until {
		next.Alone = next.Alone || b.Alone
	} else {
		next.Failures++
		next.Until = now + m.opts.Recheck.After(next.Failures)
	}
	if err != nil {
		next.Until = max(next.Until, now+err.RetryAfter)
		next.Alone = next.Alone || err.NameOnly && fault.Refuses(err) // each client of a mirror may have its own quota
	}
	return next
}

// Pause returns what is left of a back-off. It takes no lock.
func (m *Monitor) Pause(now time.Duration, b Backoff) time.Duration {
	if b.Failures == 0 {
		return 0
	}
	until := b.Until
	if !b.Alone && !b.Firm && m.workedSince(b.At) {
		until = b.At
		if b.Err != nil {
			until += b.Err.RetryAfter
		}
	}
	return max(until-now, 0)
}

func (m *Monitor) workedSince(at time.Duration) bool {
	return m.worked.Load() > at || m.closedAt.Load() >= at
}
