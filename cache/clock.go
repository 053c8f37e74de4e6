package cache

import (
	"context"
	"sync/atomic"
	"time"
)

// A timekeeper tells cache time: the time since the cache was made. All ages
// are differences of cache times, so a jump of the wall clock changes none.
// Cache time includes the time that the machine slept, which Go's monotonic
// clock leaves out.
type timekeeper struct {
	start time.Time
	slept atomic.Int64 // nanoseconds
}

func (t *timekeeper) init() { t.start = time.Now() }

func (t *timekeeper) now() time.Duration { return time.Since(t.start) + time.Duration(t.slept.Load()) }

// wall returns the time of the wall clock at a cache time.
func (t *timekeeper) wall(at time.Duration) time.Time { return time.Now().Add(at - t.now()) }

// at returns the cache time at a time that this process has read. Unlike [timekeeper.wall], it
// reads no clock, so it keeps the order of two events however close they are.
func (t *timekeeper) at(read time.Time) time.Duration {
	return read.Sub(t.start) + time.Duration(t.slept.Load())
}

// sleepCheck is how often follow looks for time that the machine slept. Ages
// can be too small for so long after the machine wakes.
const sleepCheck = time.Second

// follow adds the time that the machine sleeps to slept, until ctx ends. asleep is [boottime.Slept].
func (t *timekeeper) follow(ctx context.Context, asleep func() (time.Duration, bool)) {
	counted, ok := asleep()
	if !ok {
		return
	}
	tick := time.NewTicker(sleepCheck)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if total, _ := asleep(); total-counted > sleepCheck {
			t.slept.Add(int64(total - counted))
			counted = total
		}
	}
}
