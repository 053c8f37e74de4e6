package workers_test

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/base/workers"
)

func TestABatchYieldsInACrowdAndSeldomOtherwise(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const steps = 1000
	var batch workers.Batch
	// overtaken returns in how many of a hundred steps another goroutine has run, be it a stranger.
	overtaken := func(members int) int {
		var moves, count atomic.Int64
		var over atomic.Bool
		var crowd, stranger sync.WaitGroup
		stranger.Go(func() {
			for ; !over.Load(); runtime.Gosched() {
				moves.Add(1)
			}
		})
		for range members {
			crowd.Go(func() {
				for range steps {
					before := moves.Add(1)
					if batch.Yield(); moves.Load() != before {
						count.Add(1)
					}
				}
			})
		}
		crowd.Wait()
		over.Store(true)
		stranger.Wait()
		return 100 * int(count.Load()) / (members * steps)
	}
	if crowded, alone := overtaken(16), overtaken(1); crowded < 50 || alone > 10 {
		t.Errorf("%d %% of the steps yield in a crowd, and %d %% afterwards", crowded, alone)
	}
}
