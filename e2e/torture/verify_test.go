package torture

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/store"
)

// A verifier checks what crashes have left. Its goroutines are outside of the
// test's bubble, so that each check has its own clock. To the store, the wall
// clock may then have been set back while the node was down.
type verifier struct {
	jobs    chan job
	workers sync.WaitGroup
	failure atomic.Pointer[error]
}

func newVerifier(t *testing.T, r *run) *verifier {
	v := &verifier{jobs: make(chan job, 4)}
	for range 2 {
		v.workers.Go(func() {
			for j := range v.jobs {
				if v.failed() != nil {
					continue
				}
				var err error
				synctest.Test(t, func(*testing.T) { err = j.check() })
				if err != nil {
					err = fmt.Errorf("%s: %w%s", j.name, err, j.hist.tail(6))
					v.failure.CompareAndSwap(nil, &err)
				}
				summary.add(r.test, j.kind, tally{crashes: 1, checked: 1})
			}
		})
	}
	return v
}

// failed returns the first violation, or nil.
func (v *verifier) failed() error {
	if err := v.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// end waits for all checks, and returns the first violation.
func (v *verifier) end() error {
	close(v.jobs)
	v.workers.Wait()
	return v.failed()
}

func (j *job) check() error {
	time.Sleep(time.Duration(j.rng.IntN(3*3600)) * time.Second)
	h, err := check(j.mem, j.hist, j.before)
	if err != nil || j.rng.IntN(4) > 0 {
		return err
	}
	// If a store could be opened once, it must open with the same contents
	// again, even after another crash.
	if j.rng.IntN(2) == 0 {
		j.mem = newDisk(j.mem).crash(0, nil)
	}
	if _, err = check(j.mem, h, j.before); err != nil {
		return fmt.Errorf("opened again: %w", err)
	}
	return nil
}

// check opens a store on a file system, and compares what it shows with a
// history. It returns the part of the history that is there.
func check(mem *vfs.MemFS, h history, before numbers) (history, error) {
	o := options(newDisk(mem).FS)
	log := keepLog(&o)
	s, err := store.Open(o)
	if err != nil {
		return h, fmt.Errorf("Open: %w", err)
	}
	found, err := checkOpen(s, h, before)
	if closing := s.Close(); closing != nil {
		err = errors.Join(err, fmt.Errorf("Close: %w", closing))
	}
	if err != nil {
		err = fmt.Errorf("%w\nlog:\n%s", err, log)
	}
	return found, err
}

// keepLog returns a buffer that gets everything that the store logs.
func keepLog(o *store.Options) *lockedBuffer {
	log := new(lockedBuffer)
	keepLogIn(o, log)
	return log
}

func keepLogIn(o *store.Options, log *lockedBuffer) {
	o.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

type lockedBuffer struct {
	mu sync.Mutex // protects b
	b  strings.Builder
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func checkOpen(s *store.Store, h history, before numbers) (history, error) {
	if st := s.Status(); st.State != "ok" || st.Error != "" {
		return h, fmt.Errorf("a crash is taken for more: state %s, %s", st.State, st.Error)
	}
	if d := s.Degraded(); len(d) > 0 {
		return h, fmt.Errorf("degraded: %q", d)
	}
	switch {
	case len(h.ops) == 0:
		return h, before.hold(s, h) // the crash may have happened while the store was first made
	case s.Directory() != 1:
		return h, fmt.Errorf("a crash cost the directory: %d is in use", s.Directory())
	}
	seen, err := observe(s)
	if err != nil {
		return h, err
	}
	found, diff := h.match(seen)
	if diff != "" {
		return h, errors.New(diff)
	}
	return found, before.hold(s, found)
}

// hold checks that a store, opened after a history, continues above the numbers
// before.
func (n *numbers) hold(s *store.Store, h history) error {
	if node := s.Node(); node == 0 || n.node != 0 && node != n.node {
		return fmt.Errorf("node %x became %x", n.node, node)
	}
	if slices.Contains(n.epochs, s.Epoch()) {
		return fmt.Errorf("epoch %x was used before", s.Epoch())
	}
	if newest := h.position(); s.Position() <= newest {
		return fmt.Errorf("position %d, but %d was used before", s.Position(), newest)
	}
	if index := s.Clock().Next(0); index <= n.index {
		return fmt.Errorf("the clock gives %d after %d", index, n.index)
	}
	if now := s.Now(); now < n.now {
		return fmt.Errorf("the time is %d after %d", now, n.now)
	}
	return nil
}

// position returns the newest position of everything that h has put on disk.
func (h history) position() registry.Position {
	newest := registry.Position(0)
	for _, o := range h.ops {
		if len(o.marked) > 0 {
			newest = max(newest, o.at)
		}
		for _, e := range o.put {
			newest = max(newest, e.AsOf())
		}
		for i := range o.confirm {
			newest = max(newest, o.confirm[i].AsOf())
		}
		for i := range o.changes {
			newest = max(newest, o.changes[i].applied.PositionTaken())
		}
	}
	return newest
}
