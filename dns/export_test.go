package dns

import (
	"net"
	"net/netip"
	"time"
)

// SetIdle sets how long clients may be idle over TCP, before the server is open.
func SetIdle(s *Server, idle, crowded time.Duration) { s.idle, s.crowded = idle, crowded }

// AddSocket gives an open server one more socket, which it reads after a call of serve.
func AddSocket(s *Server, udp *net.UDPConn) (serve func(batches bool), err error) {
	s.closers = append(s.closers, udp)
	c, err := newSocket(udp)
	return func(batches bool) {
		if batches {
			s.running.Go(func() { s.serveBatches(c) })
		} else {
			s.running.Go(func() { s.serveSingly(c) })
		}
	}, err
}

// MostStreams is how many connections over TCP there may be.
const MostStreams = mostStreams

// TakePlaces takes all places for queries that wait for registries, or else for
// resolvers, as a silent one does.
func TakePlaces(s *Server, registries bool) {
	places := s.resolvers.places
	if registries {
		places = s.slow
	}
	for range cap(places) {
		places <- struct{}{}
	}
}

// ExpireLists makes the server read its lists of services and machines again.
func ExpireLists(s *Server) {
	for _, v := range *s.views.Load() {
		if old := v.spellings.list.Load(); old != nil {
			list := *old
			list.until = time.Time{}
			v.spellings.list.Store(&list)
		}
		v.nodes.last.Store(nil)
	}
}

// InDoubt reports whether a stale answer gets the short TTL.
var InDoubt = inDoubt

// A Worker answers single queries, for tests.
type Worker struct{ w *worker }

// NewWorker returns a worker of the server.
func NewWorker(s *Server) Worker { return Worker{s.newWorker()} }

// Answer returns the reply to a query, as long as no registry must be asked.
func (w Worker) Answer(dst, query []byte) []byte {
	return w.AnswerTo(netip.AddrFrom4([4]byte{127, 0, 0, 1}), dst, query)
}

// AnswerTo is Answer for a client with another address. Nothing is sent.
func (w Worker) AnswerTo(client netip.Addr, dst, query []byte) []byte {
	reply, what := w.w.answer(dst, query, client, 0, false)
	if what != answered {
		return nil
	}
	return reply
}
