package adapter

import (
	"sync"
	"time"
)

// A guest that parses the whole list for each name takes quadratic time for all of them. After
// parseBurst of such work, it gets one part in parseShare of a core.
const (
	parseBurst = 30 * time.Second
	parseShare = 4
	// maxThrottle lets spare copies go on even if the names in use take the whole share.
	maxThrottle = 30 * time.Second
)

// A throttle is a token bucket for the time that guests work on shared pages.
type throttle struct {
	warned sync.Once

	mu    sync.Mutex // protects until
	until time.Time
}

func (t *throttle) charge(work time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	pause := max(time.Until(t.until), -parseShare*parseBurst) + parseShare*work
	t.until = time.Now().Add(min(pause, maxThrottle))
}

func (t *throttle) pause() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return max(time.Until(t.until), 0)
}

// Throttle returns how long the cache should wait before it fetches another spare copy.
func (a *Adapter) Throttle() time.Duration {
	t := &a.current.Load().pages.throttle
	pause := t.pause()
	if pause > 0 {
		t.warned.Do(func() {
			a.logger.Warn("plugins: the adapter parses the whole list for each name, so prefetching is slow; "+
				"give it a poll, or set poll_ms for json-over-http", "registry", a.options.Name)
		})
	}
	return pause
}
