package health

import "time"

// The breaker opens when the source fails too often: several times in a row, or for half of the
// calls in a sliding window. Only the first failure of each name counts, because one name that
// fails again and again says nothing about the others.
//
// A source may fail for some names only. So calls that a client needs, because it has no copy,
// pass an open breaker until several of them have failed in a row too.

const (
	maxUnreached   = 5  // failures to reach the source, without an answer in between
	maxNameErrors  = 20 // error answers about single names, without a success in between
	minWindowCalls = 20 // with fewer calls in the window, the share of failures does not count
	windowSeconds  = 10
	maxRecoveries  = 10 // bounds what a source gets that dies after it has failed in part

	lately = windowSeconds * time.Second

	// maxFailingNames bounds the memory for names whose last call failed.
	maxFailingNames = 10_000
)

// A breaker has the counts of the circuit breaker. Monitor.open says whether it is open.
type breaker struct {
	unreached    int                 // failures to reach the source since the last answer
	nameErrors   int                 // error answers about single names since the last answer
	failingNames map[string]struct{} // the names whose last call failed
	window       window

	needed      map[string]bool // the names of needed calls since the last answer; true: it has passed, and is under way
	recoveries  int             // answers after a failure, each soon after the one before
	recoveredAt time.Duration

	attempts int           // the failure that opened the breaker, and the turns that have failed since
	nextTurn time.Duration // when the open breaker allows the next call
	turnEnds time.Duration // until when the result of that call is awaited; 0: none is under way
}

// count counts a failed call, and reports whether it had passed the open breaker because it was needed.
func (b *breaker) count(now time.Duration, c Call) (passed bool) {
	b.turnEnds = 0
	passed = b.needed[c.Name]
	if passed || c.Needed && len(b.needed) < maxRecoveries*maxUnreached {
		b.need(c.Name, false)
	}
	if _, known := b.failingNames[c.Name]; known {
		return passed
	}
	if b.failingNames == nil || len(b.failingNames) >= maxFailingNames {
		b.failingNames = map[string]struct{}{}
	}
	if c.Name != "" {
		b.failingNames[c.Name] = struct{}{}
	}
	if IsNameError(c.Err) {
		b.nameErrors++
		return passed
	}
	b.unreached++
	second := b.window.at(now)
	second.calls++
	second.failed++
	return passed
}

func (b *breaker) need(name string, underWay bool) {
	if b.needed == nil {
		b.needed = map[string]bool{}
	}
	b.needed[name] = underWay
}

func (b *breaker) failsTooOften(now time.Duration) bool {
	return b.unreached >= maxUnreached || b.nameErrors >= maxNameErrors || b.window.halfFailed(now)
}

// hasRoomFor reports whether a further needed call may pass. The more often answers and failures
// have alternated lately, the more such calls may fail in a row.
func (b *breaker) hasRoomFor(now time.Duration, name string) bool {
	_, failing := b.failingNames[name]
	most := maxUnreached
	if now-b.recoveredAt <= lately {
		most *= max(b.recoveries, 1)
	}
	return !failing && len(b.needed) < most
}

func (b *breaker) answered(now time.Duration, afterFailure bool) {
	if afterFailure {
		if now-b.recoveredAt > lately {
			b.recoveries = 0
		}
		b.recoveries, b.recoveredAt = min(b.recoveries+1, maxRecoveries), now
	}
	clear(b.needed)
	b.unreached, b.nameErrors = 0, 0
}

func (b *breaker) close() {
	clear(b.failingNames) // they failed because the source was down
	b.attempts, b.turnEnds, b.window = 0, 0, window{}
}

// A window counts the calls of the last seconds, in a ring.
type window [windowSeconds]bucket

type bucket struct {
	second        int64
	calls, failed int
}

func (w *window) at(now time.Duration) *bucket {
	second := int64(now / time.Second)
	b := &w[second%windowSeconds]
	if b.second != second {
		*b = bucket{second: second}
	}
	return b
}

func (w *window) halfFailed(now time.Duration) bool {
	oldest := int64(now/time.Second) - windowSeconds
	calls, failed := 0, 0
	for _, b := range w {
		if b.second > oldest {
			calls += b.calls
			failed += b.failed
		}
	}
	return calls >= minWindowCalls && 2*failed >= calls
}
