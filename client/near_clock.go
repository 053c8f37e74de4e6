package client

import (
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/boottime"
)

const (
	tickEvery = 10 * time.Millisecond
	idleTicks = 100 // after so many ticks without a hit, the clock stops
)

// A nearClock tells the near time, which is the time since the cache was opened,
// with the time that the machine slept. To ask the system for it takes longer
// than the rest of a hit, so hits get the time of the last tick.
type nearClock struct {
	began  time.Time
	booted time.Duration // the time since the machine booted, at that moment
	last   atomic.Int64  // near time of the last tick; 0: the clock stands still
}

func (c *nearClock) begin() {
	c.began = time.Now()
	c.booted, _ = boottime.Now() // where it is not known, now does not use it
}

// now returns the exact time.
func (c *nearClock) now() time.Duration {
	if t, ok := boottime.Now(); ok {
		return t - c.booted
	}
	return time.Since(c.began)
}

// recently returns the time of the last tick. It starts the clock if that stands
// still.
func (n *near) recently() time.Duration {
	if last := n.last.Load(); last != 0 {
		return time.Duration(last)
	}
	now := n.now()
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.closed && n.last.CompareAndSwap(0, int64(now)) {
		n.wg.Go(n.tick)
	}
	return now
}

// tick runs the clock while there are hits.
func (n *near) tick() {
	defer n.last.Store(0)
	ticker := time.NewTicker(tickEvery)
	defer ticker.Stop()
	hits := n.counts.hits.sum()
	for idle := 0; idle < idleTicks; idle++ {
		select {
		case <-ticker.C:
		case <-n.ctx.Done():
			return
		}
		n.last.Store(int64(n.now()))
		if now := n.counts.hits.sum(); now != hits {
			hits, idle = now, 0
		}
	}
}
