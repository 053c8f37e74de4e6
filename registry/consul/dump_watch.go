package consul

import (
	"bytes"
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	// Consul sends the whole dump after each change, and may spend one part in dumpShare
	// of its time on that. It needs about a second of a processor for dumpBytes.
	dumpShare = 10
	dumpBytes = 10 << 20

	// After a failure the followers run their own queries, for up to maxDumpPause.
	maxDumpPause = 5 * time.Minute
)

// A dumpWatch follows [dumpPath] with one blocking query, for all followers of a source
// that would otherwise have to take turns. It runs for as long as one of them uses it.
type dumpWatch struct {
	newest atomic.Pointer[dump]
	stop   context.CancelFunc
	done   chan struct{}
	users  int // protected by the mutex of the source
}

// A dump is what one answer says of all services. Nobody changes it once it is made.
type dump struct {
	rev      registry.Revision
	digests  map[string]uint64 // nil: there is no answer yet
	evidence registry.Evidence
	came     time.Time
	failed   bool          // the watch has ended
	replaced chan struct{} // closed when there is a newer dump
}

// agrees reports whether the dump shows a service as an answer about it did.
func (d *dump) agrees(name string, exists bool, digest uint64) bool {
	own, listed := d.digests[strings.ToLower(name)]
	return listed == exists && own == digest
}

// A dumpFailure says why the last watches of the dump have ended.
type dumpFailure struct {
	err   error
	count int
	until time.Time // no watch begins before
}

// joinDump returns the watch of the dump, which the caller must leave, or nil if it has
// failed lately.
func (s *Source) joinDump(ctx context.Context) *dumpWatch {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dump == nil {
		if time.Now().Before(s.dumpFailure.until) {
			return nil
		}
		ctx, stop := context.WithCancel(context.WithoutCancel(ctx)) // it has the registry's rate limiter
		w := &dumpWatch{stop: stop, done: make(chan struct{})}
		w.newest.Store(&dump{replaced: make(chan struct{})})
		s.dump = w
		go func() {
			defer close(w.done)
			if err := s.watchDump(ctx, w); ctx.Err() == nil {
				s.failDump(w, err)
			}
		}()
	}
	s.dump.users++
	return s.dump
}

// leaveDump ends the watch if the caller was its last user, and then waits for that.
func (s *Source) leaveDump(w *dumpWatch) {
	s.mu.Lock()
	w.users--
	last := w.users == 0
	if last && s.dump == w {
		s.dump = nil
	}
	s.mu.Unlock()
	if last {
		w.stop()
		<-w.done
	}
}

func (s *Source) failDump(w *dumpWatch, err error) {
	s.mu.Lock()
	if s.dump == w {
		count := s.dumpFailure.count + 1
		pause := retry.Backoff{Min: turnWait, Max: maxDumpPause}.After(count)
		s.dump, s.dumpFailure = nil, dumpFailure{err, count, time.Now().Add(pause)}
	}
	s.mu.Unlock()
	w.publish(dump{failed: true})
}

func (w *dumpWatch) publish(d dump) {
	d.replaced = make(chan struct{})
	close(w.newest.Swap(&d).replaced)
}

// watchDump publishes each answer, until one fails or ctx ends.
func (s *Source) watchDump(ctx context.Context, w *dumpWatch) error {
	s.want(1)
	defer s.want(-1)
	// Even the first query is a blocking one, which gives a long answer more time.
	r, limit := read{path: dumpPath, watch: true, block: true, wait: s.options.Wait / 2}, newLimit()
	var digests map[string]uint64
	// A blocking query does not tell work from waiting, so only the fastest one counts. More than a second is a stall.
	fastest := time.Second
	for {
		if err := limit.Wait(ctx); err != nil {
			return err
		}
		a, err := s.ask(ctx, r)
		if err != nil {
			return err
		}
		came := time.Now()
		if a.rev.Token != r.known.Token {
			if digests, _, err = s.options.digestDump(bytes.NewReader(a.body), (*checkState).hash); err != nil {
				return s.unreadable(err)
			}
		}
		s.mu.Lock()
		s.dumpFailure = dumpFailure{}
		s.mu.Unlock()
		w.publish(dump{rev: a.rev, digests: digests, evidence: a.evidence, came: came})
		r.known, fastest = a.rev, min(fastest, came.Sub(a.sent))
		cost := max(fastest, sendingTime(int64(len(a.body))))
		if err := retry.Sleep(ctx, time.Until(a.sent.Add(dumpShare*cost))); err != nil {
			return err
		}
	}
}

// sendingTime estimates how long Consul works on a dump.
func sendingTime(size int64) time.Duration {
	return time.Duration(size) * time.Second / dumpBytes
}

// dumpError returns why the dump cannot be followed, or nil.
func (s *Source) dumpError() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.dumpFailure.err
}
