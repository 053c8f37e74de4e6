package guest_test

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
)

// procPin is private to the runtime. If it goes, the program does not link. If it
// returned something else, the pools of filters would index with it all the same.
func TestGoNumbersItsProcessorsFromZeroInProcPin(t *testing.T) {
	var seen [2]atomic.Bool
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(len(seen)))
	var done atomic.Bool
	var callers sync.WaitGroup
	defer callers.Wait()
	defer done.Store(true)
	for range seen {
		callers.Go(func() {
			for !done.Load() {
				p := guest.Processor()
				if p < 0 || p >= len(seen) {
					t.Errorf("processor %d of %d", p, len(seen))
					return
				}
				seen[p].Store(true)
			}
		})
	}
	testkit.Until(t, "both processors have told their number", func() bool { return seen[0].Load() && seen[1].Load() || t.Failed() })
}
