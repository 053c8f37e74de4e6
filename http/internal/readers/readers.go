// Package readers finds out which clients read which services, for GET /v1/readers.
// Lookups are counted only while somebody takes a sample. At other times a lookup
// costs one atomic load. Clients that wait for changes are always known.
package readers

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// maxSamples is how many samples may be taken at the same time.
const maxSamples = 16

var errBusy = fmt.Errorf("%d requests already look for readers, no more can; retry in a few seconds", maxSamples)

// A Client is who reads, and in which way.
type Client = traffic.Client

// A Table knows the readers of a node. The zero value is ready to use.
type Table struct {
	samples atomic.Pointer[[]*sample] // nil: nobody asks

	mu      sync.Mutex // protects the field below, and changes of samples
	waiting map[*waiter]struct{}
}

// Sampling reports whether lookups are counted now. If not, callers may save the work
// of calling Note.
func (t *Table) Sampling() bool { return t.samples.Load() != nil }

// Note counts a lookup. The strings of service may change after the call.
func (t *Table) Note(c Client, service registry.Key) {
	samples := t.samples.Load()
	if samples == nil {
		return
	}
	r := reading{Client: c, registry: service.Registry, service: service.Name}
	for _, s := range *samples {
		if s.query.matches(&r) {
			s.count(r)
		}
	}
}

// Wait notes that a client waits for changes, until done is called.
func (t *Table) Wait(c Client, to registry.Subscribe) (done func()) {
	w := &waiter{c, to}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waiting == nil {
		t.waiting = map[*waiter]struct{}{}
	}
	t.waiting[w] = struct{}{}
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.waiting, w)
	}
}

// Sample counts the lookups that match q for as long as pause runs, and adds the
// clients that wait at the end. It fails only if too many samples are being taken.
func (t *Table) Sample(q Query, pause func()) (Report, error) {
	s := newSample(q)
	if !t.begin(s) {
		return Report{}, errBusy
	}
	start := time.Now()
	pause()
	t.end(s)
	elapsed := time.Since(start)
	t.mu.Lock()
	waiting := slices.Collect(maps.Keys(t.waiting))
	t.mu.Unlock()
	return s.report(elapsed, waiting), nil
}

func (t *Table) begin(s *sample) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	var samples []*sample
	if old := t.samples.Load(); old != nil {
		samples = slices.Clone(*old)
	}
	if len(samples) >= maxSamples {
		return false
	}
	samples = append(samples, s)
	t.samples.Store(&samples)
	return true
}

func (t *Table) end(s *sample) {
	t.mu.Lock()
	defer t.mu.Unlock()
	samples := slices.DeleteFunc(slices.Clone(*t.samples.Load()), func(other *sample) bool { return other == s })
	if len(samples) == 0 {
		t.samples.Store(nil)
		return
	}
	t.samples.Store(&samples)
}

// A reading is what one client reads in one way.
type reading struct {
	Client
	registry string // "": the client has named none, and none has answered
	service  string
	prefix   bool // all services whose name begins with service
}

// A waiter is a client that waits for changes.
type waiter struct {
	client Client
	to     registry.Subscribe
}

// readings yields each name that a client waits for, and its prefix.
func (w *waiter) readings(yield func(reading) bool) {
	r := reading{Client: w.client, registry: w.to.Registry}
	for _, r.service = range w.to.Names {
		if !yield(r) {
			return
		}
	}
	if w.to.Prefix != nil {
		r.service, r.prefix = *w.to.Prefix, true
		yield(r)
	}
}
