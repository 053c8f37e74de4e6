package guest

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Stats count what a plugin does, over all its generations.
type Stats struct {
	Calls      striped // calls of guests; for filters, only those of pools that were removed
	Memoized   striped // answers with a verdict that was kept
	Broken     atomic.Uint64
	Unfiltered atomic.Uint64 // answers that went out without a filter, because it failed or was not called
	Recycled   atomic.Uint64
	logDropped atomic.Uint64
	Requests   atomic.Uint64 // HTTP requests of adapters
	Denied     atomic.Uint64 // HTTP requests that were not made, because the rules do not allow them
	timed      atomic.Uint64 // how many calls were timed
	took       atomic.Uint64 // how many ns they took together

	past History

	row atomic.Uint32 // failures since the last success; filters have a breaker that counts them

	mu       sync.Mutex // protects the fields below
	failures map[string]uint64
	last     *Failure
	pools    []Counter // the pools of filters, which count their own calls
}

// A History has the last lines and failures of a plugin. The zero value is empty.
type History struct {
	tail tail

	mu        sync.Mutex // protects the field below
	incidents []incident // the newest first
}

func (s *Stats) history() *History { return &s.past }

func (h *History) recent() []incident {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.incidents)
}

// A Counter returns how many calls have ended.
type Counter interface{ Calls() uint64 }

// Add makes the calls of a pool count.
func (s *Stats) Add(p Counter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pools = append(s.pools, p)
}

// Remove adds the calls of a pool to the total, and forgets the pool. It must
// make no more calls.
func (s *Stats) Remove(p Counter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pools = slices.DeleteFunc(s.pools, func(o Counter) bool { return o == p })
	s.Calls[0].n.Add(p.Calls())
}

// Called returns how many calls of guests have ended.
func (s *Stats) Called() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.Calls.Sum()
	for _, p := range s.pools {
		n += p.Calls()
	}
	return n
}

// Time adds the time of a call.
func (s *Stats) Time(took time.Duration) {
	s.took.Add(uint64(took))
	s.timed.Add(1)
}

// Begin is called when another generation takes over. It restarts what describes the running
// one, and leaves the counts as they are.
func (s *Stats) Begin() {
	s.Well()
	s.timed.Store(0)
	s.took.Store(0)
}

// FailureKinds are the values of [Failure.Kind].
var FailureKinds = []string{"broken", "busy", "deadline", "exit", "frame", "fuel", "guest", "output", "trap", "verdict"}

// Failed counts a failure, and returns how many of its kind there were.
func (s *Stats) Failed(f *Failure) uint64 {
	s.row.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failures == nil {
		s.failures = map[string]uint64{}
	}
	s.last = f
	s.failures[f.Kind]++
	return s.failures[f.Kind]
}

// Well notes that a call succeeded.
func (s *Stats) Well() {
	if s.row.Load() != 0 {
		s.row.Store(0)
	}
}

// Failing reports whether the last call failed.
func (s *Stats) Failing() bool { return s.row.Load() != 0 }

// A striped counter has several parts, so that processors do not wait for each
// other when they count.
type striped [stripes]struct {
	n atomic.Uint64
	_ [56]byte
}

const stripes = 16

// Add adds one.
func (s *striped) Add() { s[Processor()%stripes].n.Add(1) }

// Sum returns the value of the counter.
func (s *striped) Sum() (n uint64) {
	for i := range s {
		n += s[i].n.Load()
	}
	return n
}

// Report writes the counts into a status.
func (c *Stats) Report(s *registry.PluginStatus) {
	s.Calls, s.Memoized, s.Skipped = c.Called(), c.Memoized.Sum(), c.Broken.Load()
	s.Recycled, s.LogDropped = c.Recycled.Load(), c.logDropped.Load()
	if n := c.timed.Load(); n > 0 {
		s.LatencyUS = float64(c.took.Load()) / float64(n) / 1000
	}
	c.mu.Lock()
	s.Failures = maps.Clone(c.failures)
	c.mu.Unlock()
	s.Unfiltered = c.Unfiltered.Load()
	c.reportIncidents(s)
	if s.Failures == nil {
		s.Failures = map[string]uint64{}
	}
}
