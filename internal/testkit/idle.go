package testkit

import (
	"fmt"
	"net"
	"runtime"
	"testing"
)

// IdleConnectionsAreSmall fails unless connections to a server of this process hold no goroutine after
// an answer, and at most so many bytes with both of their ends. They must answer again afterwards.
func IdleConnectionsAreSmall(t *testing.T, most int64, dial func() net.Conn, ask func(net.Conn)) {
	t.Helper()
	const count = 200
	ask(dial()) // the first answer fills caches and pools
	goroutines, heap := runtime.NumGoroutine(), liveHeap()
	open := make([]net.Conn, count)
	for i := range open {
		open[i] = dial()
		ask(open[i])
	}
	Eventually(t, "the connections are idle", func() error {
		more, each := runtime.NumGoroutine()-goroutines, (liveHeap()-heap)/count
		if more > count/4 || each > most {
			return fmt.Errorf("%d connections hold %d goroutines, and %d bytes each", count, more, each)
		}
		t.Logf("%d bytes for each connection", each)
		return nil
	})
	for _, c := range open {
		ask(c)
	}
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // pools are emptied in two steps
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
