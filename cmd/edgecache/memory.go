package main

import (
	"io/fs"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/sysmem"
)

const (
	// heapPercent is Go's share of the memory that the process may use. The rest is for
	// the pages of the program itself and for compiled plugins.
	heapPercent = 90
	// rereadEvery is how often the limit is read. Kubernetes and systemd change it while the process runs.
	rereadEvery = 5 * time.Second
	// baseMemory is what Go may take beyond twice cache.memory. The manual allows the
	// process 256 MiB, of which the rest is for the same things.
	baseMemory = 160 << 20
	// runtimeMemory is about what Go needs to manage a heap.
	runtimeMemory = 32 << 20
	// A small heap would be collected many times a second. So it may have the garbage of
	// a second, but no more than garbageFloor bytes, or mostPercent of its live data. That
	// rate is a moving average over rateWindow, since a short burst gains nothing from it.
	rateWindow                = 8 * time.Second
	garbageFloor              = 112 << 20
	usualPercent, mostPercent = 100, 400
	// Go lets a heap double so that it collects seldom. But a collection costs by the bytes
	// that it scans for pointers, and bodies have none. So a large heap gets garbagePerScanned
	// bytes for each of those, and at least garbageFloor. leastPercent pays for the sweep.
	garbagePerScanned = 2
	leastPercent      = 10
)

// A memoryLimit makes Go collect garbage early when the process nears its budget, or
// the memory that it may use. Otherwise Go lets the heap double, and the system kills
// the node for garbage. Below the budget, it allows garbage by what a collection costs.
type memoryLimit struct {
	mu      sync.Mutex // protects the fields below
	off     bool
	system  uint64 // Go's share of the machine or the cgroup
	budget  uint64 // 0: there is none
	percent int    // what has replaced GOGC; 0: nothing

	adjusted  time.Time
	allocated uint64  // by the process until then
	rate      float64 // bytes a second
}

// heedMemoryLimit keeps Go's limit up to date until stop. The variable GOMEMLIMIT wins.
func heedMemoryLimit() *memoryLimit {
	l := &memoryLimit{off: os.Getenv("GOMEMLIMIT") != "", system: math.MaxInt64}
	l.followSystem(os.DirFS("/"))
	l.follow(new(canary))
	return l
}

// followSystem reads the limit of the machine or the cgroup, now and again until stop.
func (l *memoryLimit) followSystem(root fs.FS) {
	most, known := sysmem.Limit(root)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.off {
		return
	}
	if share := most.Bytes / 100 * heapPercent; known && share != l.system {
		l.system = share
		h := readHeap()
		debug.SetMemoryLimit(int64(l.limitFor(h.live, h.other)))
	}
	time.AfterFunc(rereadEvery, func() { l.followSystem(root) })
}

// setCacheMemory derives the budget from cache.memory, unless the operator has chosen
// with GOGC how much garbage there may be.
func (l *memoryLimit) setCacheMemory(bytes uint64) {
	if os.Getenv("GOGC") == "" {
		l.mu.Lock()
		l.budget = 2*bytes + baseMemory
		l.mu.Unlock()
		l.adjust()
	}
}

// stop leaves Go with the limit of the system, which needs no adjusting.
func (l *memoryLimit) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.off {
		debug.SetMemoryLimit(int64(l.system))
		l.setPercentLocked(usualPercent)
	}
	l.off = true
}

// A canary is an object that nothing refers to, so that its finalizer runs after each collection. It must
// run early, because Go adds new garbage to the bytes that it has scanned. Large objects with pointers are
// swept first. A cleanup would wait for the end of the sweep, which on a busy node is the next collection.
type canary [5000]*byte

// follow adjusts the limit now and after each collection.
func (l *memoryLimit) follow(c *canary) {
	if l.adjust() {
		runtime.SetFinalizer(c, l.follow)
	}
}

// adjust sets Go's limit, and reports whether that is still its job.
func (l *memoryLimit) adjust() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.off {
		h, now := readHeap(), time.Now()
		debug.SetMemoryLimit(int64(l.limitFor(h.live, h.other)))
		l.rate = averageRate(l.rate, h.allocated-l.allocated, now.Sub(l.adjusted))
		l.setPercentLocked(percentFor(h.live, h.scanned, l.rate))
		l.adjusted, l.allocated = now, h.allocated
	}
	return !l.off
}

// A heap has Go's figures, in bytes.
type heap struct {
	live      uint64 // after the last collection
	scanned   uint64 // what a collection searches for pointers, also in stacks
	other     uint64 // what no collection frees, besides the live data
	allocated uint64 // since the start
}

func readHeap() heap {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(samples)
	at := func(i int) uint64 { return samples[i].Value.Uint64() }
	return heap{live: at(0), scanned: at(1), other: at(2) + at(3), allocated: at(4)}
}

func (l *memoryLimit) setPercentLocked(percent int) {
	if l.budget > 0 && percent != l.percent {
		l.percent = percent
		debug.SetGCPercent(percent)
	}
}

// averageRate adds to a moving average the bytes that were allocated within some time.
func averageRate(rate float64, allocated uint64, within time.Duration) float64 {
	window := max(within, rateWindow)
	return (rate*(window-within).Seconds() + float64(allocated)) / window.Seconds()
}

// percentFor returns by how much a live heap may grow, if a collection scans so many bytes, and
// the process allocates so many a second. It moves in steps, because each change stops the world.
func percentFor(live, scanned uint64, rate float64) int {
	const step = 5
	live = max(live, 1) // it is 0 before the first collection
	forCost := min(max(garbagePerScanned*scanned, garbageFloor), live)
	garbage := max(forCost, uint64(min(rate, garbageFloor)))
	return int(min(max(100*garbage/live/step*step, leastPercent), mostPercent))
}

// limitFor returns the limit for a live heap, and other memory that no collection
// frees. The budget gives way to data that it does not count, such as that of very
// many clients: with no room for garbage, Go would collect all the time.
func (l *memoryLimit) limitFor(live, other uint64) uint64 {
	if l.budget == 0 {
		return l.system
	}
	return min(l.system, max(l.budget, live+live/4+other+runtimeMemory))
}
