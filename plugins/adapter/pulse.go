package adapter

import (
	"sync"
	"time"
)

// A pulse measures the silences between a registry's answers within polls. They tell a registry that
// hangs from one that has many pages, which the duration of a poll does not. It is safe for concurrent use.
type pulse struct {
	mu      sync.Mutex // protects the fields below
	last    time.Time
	longest time.Duration
}

// restart notes that a poll begins. The pause before it is no silence.
func (p *pulse) restart() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last = time.Now()
}

// beat notes an answer, or the end of a poll. p may be nil.
func (p *pulse) beat() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last, p.longest = time.Now(), max(p.longest, time.Since(p.last))
}

// include counts the silences of another pulse too.
func (p *pulse) include(other *pulse) {
	longest := other.longestSilence()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.longest = max(p.longest, longest)
}

// silence returns how long the present silence has lasted.
func (p *pulse) silence() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.last)
}

// longestSilence returns the longest one that has ended.
func (p *pulse) longestSilence() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.longest
}
