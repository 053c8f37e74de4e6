package http

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestWorkersServeAllConnectionsAtOnceAndFewOfThemStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wg sync.WaitGroup
		var serving atomic.Int32
		end := make(chan struct{})
		w := newWorkers(&wg, func(*conn, net.Conn) {
			serving.Add(1)
			<-end
		})
		expect := func(when string, served, idle int32) {
			t.Helper()
			synctest.Wait()
			if serving.Load() != served || w.idle.Load() != idle {
				t.Errorf("%s: %d served and %d idle, want %d and %d", when, serving.Load(), w.idle.Load(), served, idle)
			}
		}
		const many = 2 * maxIdleWorkers
		for range many {
			w.take(accepted{})
		}
		expect("while all are open", many, 0)
		for range many {
			end <- struct{}{}
		}
		expect("after their end", many, maxIdleWorkers)
		w.take(accepted{})
		expect("with one more", many+1, maxIdleWorkers-1)
		w.close()
		expect("after close", many+1, 0)
		close(end)
		wg.Wait()
	})
}
