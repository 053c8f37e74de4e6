package cache

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestCacheTimeIncludesEachSleepOfTheMachineOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var times timekeeper
		var hours atomic.Int64
		hours.Store(7) // from before the start
		times.init()
		go times.follow(t.Context(), func() (time.Duration, bool) { return time.Duration(hours.Load()) * time.Hour, true })
		synctest.Wait()
		hours.Add(1)
		time.Sleep(time.Minute)
		if got := times.now(); got != time.Hour+time.Minute {
			t.Errorf("%s after a minute awake and an hour asleep", got)
		}
	})
}
