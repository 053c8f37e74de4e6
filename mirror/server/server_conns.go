package server

import "sync"

// stripes is among how many sets the connections with HTTP/2 divide their streams, so that
// a stream takes no lock of the whole server.
const stripes = 64

// A connSet has connections or streams that a stop must end.
type connSet struct {
	mu      sync.Mutex // protects the field below
	members map[*conn]struct{}
	_       [48]byte // fills a line of the processor's cache
}

func (set *connSet) size() int {
	set.mu.Lock()
	defer set.mu.Unlock()
	return len(set.members)
}

func (set *connSet) each(visit func(*conn)) {
	set.mu.Lock()
	defer set.mu.Unlock()
	for c := range set.members {
		visit(c)
	}
}

func (s *Server) setOf(c *conn) *connSet {
	if c.isStream {
		return &s.streams[c.stripe]
	}
	return &s.conns
}

// add takes a connection until remove is called, unless the server is closed.
func (s *Server) add(c *conn) bool {
	set := s.setOf(c)
	set.mu.Lock()
	defer set.mu.Unlock()
	if s.closed.Load() {
		return false
	}
	if set.members == nil {
		set.members = map[*conn]struct{}{}
	}
	set.members[c] = struct{}{}
	s.running.Add(1)
	return true
}

func (s *Server) remove(c *conn) {
	set := s.setOf(c)
	set.mu.Lock()
	defer set.mu.Unlock()
	delete(set.members, c)
	s.running.Done()
}

// eachConn visits the connections and the streams, each under the lock of its set.
func (s *Server) eachConn(visit func(*conn)) {
	s.conns.each(visit)
	for i := range s.streams {
		s.streams[i].each(visit)
	}
}

func (s *Server) busy() (busy bool) {
	s.eachConn(func(c *conn) { busy = busy || !c.idle.Load() && !c.endless.Load() })
	return busy || s.lingering.Load() > 0
}

func (s *Server) closeConns(busyToo bool) {
	s.eachConn(func(c *conn) {
		if busyToo || c.idle.Load() {
			_ = c.raw.Close() // its goroutine notices that
		}
	})
}
