package main

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/base/sysmem"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestServeCollectsGarbageBeforeTheMemoryEnds(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("this system does not tell how much memory a process may use")
	}
	config := testkit.Files(t, "edgecache.yaml", twoPorts+"registries: [{name: files, type: file, path: DIR/web.yaml}]\n", "web.yaml", webFile)
	most, _ := sysmem.Limit(os.DirFS("/"))
	for _, row := range []struct {
		variable, percent string
		below             uint64
	}{
		{"", "100", most.Bytes},
		{"off", "", math.MaxInt64 + 1}, // Go itself has read the variable
	} {
		t.Run("GOMEMLIMIT="+row.variable, func(t *testing.T) {
			t.Setenv("GOMEMLIMIT", row.variable)
			t.Setenv("GOGC", row.percent)
			before := debug.SetMemoryLimit(math.MaxInt64)
			startServe(t, "--config", config)
			if got := uint64(debug.SetMemoryLimit(before)); got >= row.below || got < row.below/2 {
				t.Errorf("GOMEMLIMIT=%s: Go's limit is %d, want a little below %d", row.variable, got, row.below)
			}
		})
	}
}

func TestGoKeepsToTheBudgetOfCacheMemory(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	t.Setenv("GOGC", "")
	before := debug.SetMemoryLimit(math.MaxInt64)
	t.Cleanup(func() { debug.SetMemoryLimit(before) })
	startServe(t, "--config", testkit.Files(t, "edgecache.yaml",
		twoPorts+"cache: {memory: 1GiB}\nregistries: [{name: files, type: file, path: DIR/web.yaml}]\n", "web.yaml", webFile))
	want := int64(2<<30 + baseMemory)
	if most, known := sysmem.Limit(os.DirFS("/")); known {
		want = min(want, int64(most.Bytes/100*heapPercent))
	}
	for _, when := range []string{"at the start", "after a collection"} {
		testkit.Until(t, "Go has its limit "+when, func() bool {
			runtime.GC()
			return debug.SetMemoryLimit(math.MaxInt64) == want
		})
	}
}

func TestTheBudgetGivesWayToLiveData(t *testing.T) {
	const mib = 1 << 20
	l := &memoryLimit{system: 1000 * mib, budget: 300 * mib}
	for live, want := range map[uint64]uint64{100: 300, 400: 540, 900: 1000} {
		if got := l.limitFor(live*mib, 8*mib); got != want*mib {
			t.Errorf("%d MiB are live: the limit is %d MiB, want %d", live, got/mib, want)
		}
	}
}

func TestASmallHeapMayHaveMoreGarbage(t *testing.T) {
	for live, want := range map[uint64]int{0: 400, 10: 400, 56: 200, 88: 125, 112: 100, 4000: 100} {
		if got := percentFor(live<<20, live<<20, 1<<30); got != want {
			t.Errorf("%d MiB are live: the heap may grow by %d %%, want %d", live, got, want)
		}
	}
}

func TestALargeHeapGetsGarbageByWhatACollectionScans(t *testing.T) {
	for _, c := range []struct {
		live, scanned uint64
		want          int
	}{{100, 5, 100}, {280, 20, 40}, {280, 100, 70}, {280, 200, 100}, {4000, 400, 20}, {4000, 10, 10}} {
		for _, rate := range []float64{0, 1 << 30} {
			if got := percentFor(c.live<<20, c.scanned<<20, rate); got != c.want && (rate == 0 || c.live<<20 > garbageFloor) {
				t.Errorf("%+v at %g bytes a second: the heap may grow by %d %%", c, rate, got)
			}
		}
	}
}

func TestGoDoesNotCountBodiesAsScanned(t *testing.T) {
	const size = 32 << 20
	collected := func() heap {
		runtime.GC()
		return readHeap()
	}
	before := collected()
	body := make([]byte, size)
	withBody := collected()
	pointers := make([]*byte, size/8)
	withBoth := collected()
	runtime.KeepAlive(body)
	runtime.KeepAlive(pointers)
	if withBody.live < size || withBody.scanned > before.scanned+size/2 || withBoth.scanned < size/2 {
		t.Errorf("%+v at first, %+v with a body, and %+v with pointers too", before, withBody, withBoth)
	}
}

func TestAQuietNodeKeepsLittleGarbage(t *testing.T) {
	for perSecond, want := range map[uint64]int{0: 100, 20: 100, 40: 200, 80: 400, 1000: 400} {
		if got := percentFor(20<<20, 0, averageRate(1<<30, 10*perSecond<<20, 10*time.Second)); got != want {
			t.Errorf("%d MiB a second: a heap of 20 MiB may grow by %d %%, want %d", perSecond, got, want)
		}
	}
}

func TestOnlyALastingLoadGetsMoreGarbage(t *testing.T) {
	var rate float64
	for second := range 10 {
		rate = averageRate(rate, 150<<20, time.Second)
		if got := percentFor(20<<20, 0, rate); second == 0 && got != usualPercent || second == 9 && got != mostPercent {
			t.Errorf("after %d s of load, the heap may grow by %d %%", second+1, got)
		}
	}
}

func TestOnlyABudgetReplacesGOGC(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(77))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for variable, replaced := range map[string]bool{"77": false, "": true} {
		t.Setenv("GOGC", variable)
		debug.SetGCPercent(77)
		l := &memoryLimit{system: math.MaxInt64}
		l.setCacheMemory(1 << 30)
		if got := debug.SetGCPercent(77); (got != 77) != replaced {
			t.Errorf("GOGC=%s: the heap may grow by %d %%", variable, got)
		}
	}
}

func TestGoFollowsALimitThatChanges(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	root := t.TempDir()
	cgroup := filepath.Join(root, "sys/fs/cgroup")
	if err := os.MkdirAll(cgroup, 0o755); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		l := &memoryLimit{system: math.MaxInt64}
		l.followSystem(os.DirFS(root))
		defer l.stop()
		for _, limit := range []int64{4e9, 8e9, 2e9} {
			testkit.WriteFile(t, filepath.Join(cgroup, "memory.max"), fmt.Sprint(limit))
			time.Sleep(rereadEvery)
			synctest.Wait()
			if got := debug.SetMemoryLimit(-1); got != limit/10*9 {
				t.Errorf("Go's limit is %d in a cgroup of %d", got, limit)
			}
		}
	})
}
