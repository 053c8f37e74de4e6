package store

import "time"

// leastRest is long enough for a timer, and short enough to be due after a few entries.
const leastRest = 2 * time.Millisecond

// A rester spreads a step's rest over the step. A whole step takes milliseconds, and
// a processor that is busy with it does not poll the network.
type rester struct {
	times         time.Duration // the rest is this multiple of the work
	began, rested time.Duration
}

func (r *rester) owed(now time.Duration) time.Duration {
	return min(r.times*(now-r.began-r.rested), maxRest) - r.rested
}

func (s *Store) restIfDue(r *rester) {
	now := s.elapsed()
	if owed := r.owed(now); owed >= leastRest {
		s.pause(owed)
		r.rested += s.elapsed() - now
	}
}
