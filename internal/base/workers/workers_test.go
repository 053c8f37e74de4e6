package workers_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/base/workers"
)

func TestJobsRunAtOnceAndTheirWorkersStayWhileJobsCome(t *testing.T) {
	for _, quits := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var running sync.WaitGroup
			var begun atomic.Int32
			quit, end := make(chan struct{}), make(chan struct{})
			p := workers.New(&running, quit)
			for range 100 {
				p.Go(func() { begun.Add(1); <-end })
			}
			if synctest.Wait(); begun.Load() != 100 {
				t.Errorf("%d of 100 jobs have begun", begun.Load())
			}
			close(end)
			synctest.Wait()
			p.Go(func() {}) // this worker stays for a second shift
			ended, want := time.Now(), time.Second
			if quits {
				close(quit)
				want = 0
			}
			if running.Wait(); time.Since(ended) != want {
				t.Errorf("the workers stayed for %v, want %v", time.Since(ended), want)
			}
		})
	}
}
