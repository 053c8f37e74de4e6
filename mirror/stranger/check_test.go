package stranger

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestVisitorsShareACheckAndAnOutageSparesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Stranger
		calls, fails := 0, false
		fetch := func() bool {
			calls++
			time.Sleep(time.Second)
			return fails
		}
		var visitors sync.WaitGroup
		for range 5 {
			visitors.Go(func() {
				if s.FailsToo(1, fetch) {
					t.Error("an origin that works has failed")
				}
			})
		}
		if visitors.Wait(); calls != 1 || !s.FailsOnlySome(1) || s.FailsOnlySome(2) {
			t.Errorf("%d calls, and the URLs fail only some: %t, %t", calls, s.FailsOnlySome(1), s.FailsOnlySome(2))
		}
		time.Sleep(checkLasts)
		if fails = true; !s.FailsToo(1, fetch) || !s.FailsToo(2, fetch) || calls != 2 || s.FailsOnlySome(1) {
			t.Errorf("the outage has cost %d calls", calls-1)
		}
		s.Earn()
		if fails = false; s.FailsToo(2, fetch) {
			t.Error("the outage has outlasted an answer")
		}
		if s.pause = firstPause; !s.FailsToo(3, fetch) {
			t.Error("a banned stranger keeps visitors from their copies")
		}
	})
}
