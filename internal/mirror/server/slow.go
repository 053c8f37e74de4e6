package server

import (
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	// A body stays in memory while a client reads it, even if the cache has evicted it.
	// mostForSlow bounds the different bodies of the clients that are slow.
	mostForSlow = 256 << 20
	slowAfter   = time.Second
)

// A sending says which stored body a connection sends.
type sending struct {
	record atomic.Pointer[registry.Record] // nil: none
	number atomic.Uint64                   // rises with each

	// These fields belong to boundSlow.
	seen, kept uint64 // the numbers that it has last seen, and last let go on
}

func (s *sending) begin(rec *registry.Record) {
	s.number.Add(1)
	s.record.Store(rec)
}

func (s *sending) end() { s.record.Store(nil) }

func (s *Server) watchSlow() {
	for retry.Sleep(s.serving, slowAfter) == nil {
		s.boundSlow()
	}
}

// boundSlow closes the connections that have become slow since the last call, as far as
// there is no room for their bodies.
func (s *Server) boundSlow() {
	s.mu.Lock()
	defer s.mu.Unlock()
	bodies, size := map[*registry.Record]bool{}, 0
	keep := func(rec *registry.Record) bool {
		if !bodies[rec] && size+len(rec.Document) <= mostForSlow {
			bodies[rec], size = true, size+len(rec.Document)
		}
		return bodies[rec]
	}
	newly := map[*conn]*registry.Record{}
	for c := range s.conns {
		rec, number := c.sending.record.Load(), c.sending.number.Load()
		switch {
		case rec == nil:
		case number == c.sending.kept:
			keep(rec)
		case number == c.sending.seen:
			newly[c] = rec
		default:
			c.sending.seen = number
		}
	}
	closed := 0
	for c, rec := range newly {
		if keep(rec) {
			c.sending.kept = c.sending.seen
		} else {
			closed++
			_ = c.raw.Close() // its goroutine notices that
		}
	}
	if closed > 0 {
		s.log.Warn("slow clients were cut off, because the bodies of the others take 256 MiB", "mirror", s.name, "clients", closed)
	}
}
