package adapter_test

import (
	"flag"
	"runtime"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
)

var hostCalls = flag.Int("adapter_calls", 2000, "how often an adapter is called that leaks")

// This guest leaks a page of memory in each call. Its instances must be
// replaced before they are out of memory, and the host's memory must not grow
// either.
func TestTheMemoryOfAnAdapterThatLeaks(t *testing.T) {
	testkit.WithoutRace(t)
	const pages = 64
	o := echoOptions(serve(t, empty))
	o.Pool = 2
	o.Manifest = manifest(t, "http: [\"*\"]\nlimits: {memory_pages: 64}\n")
	a := openEcho(t, o, plugins.HostOptions{})
	most, least := 0, pages
	for n := range *hostCalls {
		rec, err := a.Lookup(t.Context(), "x-grow", nil)
		if err != nil {
			t.Fatalf("call %d: %v", n, err)
		}
		text, _ := rec.Metadata.Get("pages")
		now := 0
		for _, c := range text {
			now = 10*now + int(c-'0')
		}
		most, least = max(most, now), min(least, now)
		if n == *hostCalls/10 || n == *hostCalls-1 {
			runtime.GC()
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			t.Logf("after %d calls: %d to %d pages of %d, %d instances begun anew; heap %d KiB, from the system %d KiB, %d goroutines",
				n+1, least, most, pages, a.Status().Recycled, m.HeapAlloc>>10, m.Sys>>10, runtime.NumGoroutine())
		}
	}
	if s := a.Status(); most > pages*3/4 || s.Recycled < uint64(*hostCalls/pages) || s.Instances > 2 {
		t.Errorf("%d pages, status %+v", most, s)
	}
}
