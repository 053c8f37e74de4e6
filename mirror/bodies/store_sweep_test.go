package bodies_test

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

func liveHeap() (bytes, objects int) {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc), int(m.HeapObjects)
}

func TestManyFilesTakeLittleMemoryAndAreSweptInSteps(t *testing.T) {
	const files = 5000
	o := bodies.Options{Dir: t.TempDir()}
	first := filepath.Join(o.Dir, put(t, open(t, o), noise(9)))
	for range files - 1 {
		must(0, os.Link(first, filepath.Join(o.Dir, bodies.NewID())))
	}
	s := open(t, o)
	bytes, objects := liveHeap()
	s.Load(t.Context())
	if b, n := liveHeap(); b-bytes > 130*files || n-objects > files/10 || s.Stats().Files != files {
		t.Errorf("%d bytes in %d objects for %+v", b-bytes, n-objects, s.Stats())
	}
	all := 0
	for more := true; more; {
		before := all
		more = s.Sweep(func(k registry.Key, _ string) bool { all++; return k == key && all%2 == 0 })
		if all-before > files/4 {
			t.Errorf("one step has looked at %d files", all-before)
		}
	}
	if left := len(must(os.ReadDir(o.Dir))); all != files || left != files/2 || s.Stats().Files != left {
		t.Errorf("it has looked at %d files, and left %d: %+v", all, left, s.Stats())
	}
}

func TestASweepSparesAFileThatGetsARecordMeanwhile(t *testing.T) {
	s := open(t, bodies.Options{Dir: t.TempDir()})
	id := put(t, s, noise(9))
	s.Sweep(func(registry.Key, string) bool {
		must(s.Hold(key, id)).Release()
		return false
	})
	if !s.Has(key, id) {
		t.Error("it is deleted")
	}
}

func TestAListingThatIsGivenUpHidesNoFile(t *testing.T) {
	o := bodies.Options{Dir: t.TempDir()}
	id := put(t, open(t, o), noise(100))
	stopped, stop := context.WithCancel(t.Context())
	stop()
	s := open(t, o)
	if s.Load(stopped); s.Stats().Files != 0 {
		t.Error("the listing has gone on")
	}
	if _, err := read(s, id); err != nil {
		t.Error(err)
	}
}
