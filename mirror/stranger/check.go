package stranger

import "time"

// A 5xx may concern one visitor alone, as that of a rate limiter does. If a copy replaced it, an outsider could
// get what the origin keeps for other addresses. So the stranger asks for the URL too, once for all who wait.

const (
	// checkLasts is short, because an outage may begin just after a check.
	checkLasts = time.Second
	// suspicionLasts is how long the cache may pause a URL after a failure.
	suspicionLasts = time.Minute
)

type check struct {
	done  chan struct{}
	ended time.Time // zero: it is under way; Stranger.mu protects it
	fails bool      // set before done is closed
}

// FailsToo reports whether the origin fails the stranger for a URL for which it has failed a visitor. fetch finds
// that out. It is spared from the first such failure until the origin answers anybody. A banned stranger
// would only hear the firewall, so each failure counts then.
func (s *Stranger) FailsToo(url uint64, fetch func() (fails bool)) bool {
	s.mu.Lock()
	if s.down || s.pause > 0 {
		s.mu.Unlock()
		return true
	}
	n := s.urls.of(url)
	if c := n.check; c != nil && (c.ended.IsZero() || time.Since(c.ended) < checkLasts) {
		s.mu.Unlock()
		<-c.done
		return c.fails
	}
	c := &check{done: make(chan struct{})}
	n.check = c
	s.mu.Unlock()
	defer close(c.done)

	fails := fetch()
	s.mu.Lock()
	defer s.mu.Unlock()
	c.ended, c.fails, s.down = time.Now(), fails, fails
	return fails
}

// FailsOnlySome reports whether the last failure of a URL may have concerned only its visitor. A pause
// of the cache after that failure is then no reason to serve a copy.
func (s *Stranger) FailsOnlySome(url uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.urls.peek(url).check
	return c != nil && !s.down && (c.ended.IsZero() || !c.fails && time.Since(c.ended) < suspicionLasts)
}
