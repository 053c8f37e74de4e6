package cache

import (
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAPacedWalkLetsOthersRun(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		const entries = 20 * entriesPerStep
		seen, yielded, ran := 0, false, new(atomic.Bool)
		for range paced(slices.Values(make([]*entry, entries))) {
			seen, yielded, ran = seen+1, yielded || ran.Load(), new(atomic.Bool)
			<-time.After(time.Millisecond)
			go ran.Store(true)
		}
		if seen != entries || !yielded {
			t.Errorf("%d of %d entries; others have run between two: %t", seen, entries, yielded)
		}
	})
}
