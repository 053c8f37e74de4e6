//go:build linux

package promises_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// leastStall is the shortest wait that counts as a stall.
const leastStall = 100 * time.Millisecond

// A machine notes when this process or the disk stood still. Each case adds the
// stalls of its own nodes and of its registry.
type machine struct {
	mu     sync.Mutex // protects stalls
	stalls []span
}

// watchMachine probes until the test ends.
func watchMachine(t *testing.T) *machine {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "probe"))
	if err != nil {
		t.Fatal(err)
	}
	m := &machine{}
	var probes sync.WaitGroup
	probes.Go(func() { m.probe(t.Context(), 25*time.Millisecond, func() {}) })
	probes.Go(func() {
		m.probe(t.Context(), 200*time.Millisecond, func() {
			_, _ = file.WriteAt([]byte{1}, 0) // only the time counts
			_ = file.Sync()
		})
	})
	t.Cleanup(func() {
		probes.Wait()
		file.Close()
	})
	return m
}

// probe notes each time that a pause and the work after it end late.
func (m *machine) probe(ctx context.Context, pause time.Duration, work func()) {
	for due := now() + pause; retry.Sleep(ctx, pause) == nil; {
		work()
		end := now()
		if end-due >= leastStall {
			m.mu.Lock()
			m.stalls = append(m.stalls, span{due, end})
			m.mu.Unlock()
		}
		due = end + pause
	}
}

// since returns the stalls that ended after a moment.
func (m *machine) since(t time.Duration) []span {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.stalls), func(s span) bool { return s.to < t })
}

// busy reports whether the machine stood still for a fifth of the last seconds.
func (m *machine) busy() bool {
	const window = 5 * time.Second
	last := span{now() - window, now()}
	return within(m.since(last.from), last) > window/5
}

// within returns how much of a span the stalls took.
func within(stalls []span, during span) (sum time.Duration) {
	for _, s := range united(stalls) {
		sum += max(0, min(s.to, during.to)-max(s.from, during.from))
	}
	return sum
}

// timed does something that takes no time unless a process stands still, and
// returns when it happened.
func (h *history) timed(do func()) span {
	s := span{from: now()}
	do()
	if s.to = now(); s.to-s.from >= leastStall {
		h.record(func() { h.stalls = append(h.stalls, s) })
	}
	return s
}
