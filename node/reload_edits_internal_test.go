package node

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/registry"
)

func TestAFileThatHangsIsReadOnceAndHoldsUpNoStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var e edits
		var reads atomic.Int32
		e.applied.Store(new([]byte))
		back := make(chan struct{})
		compare := func([]byte) string {
			reads.Add(1)
			<-back
			return registry.NeedsReload
		}
		if got := e.need(compare) + e.need(compare); got != "" || reads.Load() != 1 {
			t.Errorf("%q after %d reads, want nothing after one", got, reads.Load())
		}
		close(back)
		synctest.Wait()
		if got := e.need(compare); got != registry.NeedsReload {
			t.Errorf("%q once the file can be read", got)
		}
	})
}
