package registry

import (
	"sync"
	"time"
)

// The index of a change has 41 bits of milliseconds since 2020 and 12 bits of
// content hash. It stays below 2^53, so a JSON number holds it exactly.
const (
	clockBits  = 12
	clockEpoch = 1577836800000 // 2020-01-01T00:00:00Z in Unix ms
)

// A Clock returns indexes that rise with each change on one node, even if the
// wall clock jumps back. It is safe for concurrent use.
type Clock struct {
	now func() time.Time

	mu   sync.Mutex // protects last
	last uint64     // ms since 2020 of the newest index
}

// NewClock returns a clock that reads the time from now, or from [time.Now] if
// now is nil. All its readings lie above bound, which is an earlier reading or
// 0.
func NewClock(now func() time.Time, bound uint64) *Clock {
	if now == nil {
		now = time.Now
	}
	return &Clock{now: now, last: bound >> clockBits}
}

// Next returns the index of a change to content with the given hash. It lies
// above every index that the clock has returned before.
func (c *Clock) Next(hash uint64) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = max(c.last+1, c.wall())
	return c.last<<clockBits | hash&(1<<clockBits-1)
}

// TimeOfIndex returns when a clock has given an index. After over a thousand changes a second, that is too late.
func TimeOfIndex(index uint64) time.Time { return time.UnixMilli(int64(index>>clockBits) + clockEpoch) }

// wall returns the wall clock in ms since 2020, 1 if it stands before that.
func (c *Clock) wall() uint64 { return uint64(max(c.now().UnixMilli()-clockEpoch, 1)) }

// Observe makes all later readings lie above an index of another node. It
// ignores an index that is more than a day ahead of the wall clock, because one
// wrong clock would spoil those of all nodes.
func (c *Clock) Observe(index uint64) {
	ms := index >> clockBits
	c.mu.Lock()
	defer c.mu.Unlock()
	if ms > c.last && ms < c.wall()+86_400_000 {
		c.last = ms
	}
}

// Bound returns a reading that is not below any index so far.
func (c *Clock) Bound() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last<<clockBits | (1<<clockBits - 1)
}
