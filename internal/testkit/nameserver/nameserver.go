// Package nameserver gives a test a DNS server on the loopback, and a host name that moves.
package nameserver

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// Host is the only name that the server knows.
const Host = "upstream.test"

// A Server answers for [Host].
type Server struct {
	mu        sync.Mutex // protects the fields below
	addresses []string   // none: the name does not exist
	failing   bool
	hanging   chan struct{} // closed when the server answers again; nil: it does
	questions int
}

// current has the address of the server that the process asks. nil: the system's.
var current = divertResolver()

// divertResolver replaces the resolver before any test starts, because each dial reads that variable without a lock.
func divertResolver() *atomic.Pointer[string] {
	server, system := new(atomic.Pointer[string]), net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if own := server.Load(); own != nil {
			network, address = "udp", *own
		}
		return (&net.Dialer{Resolver: system}).DialContext(ctx, network, address)
	}}
	return server
}

// Start makes a server the resolver of the whole process until the test ends. So the test must not be parallel.
func Start(t testing.TB, addresses ...string) *Server {
	t.Helper()
	t.Setenv("NO_PROXY", Host) // it also refuses a parallel test
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{addresses: addresses}
	var serving sync.WaitGroup
	serving.Go(func() { s.serve(socket) })
	former := current.Swap(new(socket.LocalAddr().String()))
	t.Cleanup(func() {
		current.Store(former)
		s.Set()
		_ = socket.Close() // that only ends serve
		serving.Wait()
	})
	return s
}

// Set gives the name these IPv4 addresses, and ends a failure or a hang. Without any, the name does not exist.
func (s *Server) Set(addresses ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addresses, s.failing = addresses, false
	if s.hanging != nil {
		close(s.hanging)
		s.hanging = nil
	}
}

// Hang holds back all answers until the next Set.
func (s *Server) Hang() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hanging = make(chan struct{})
}

// await counts a question, and returns when the server answers.
func (s *Server) await() {
	s.mu.Lock()
	s.questions++
	hanging := s.hanging
	s.mu.Unlock()
	if hanging != nil {
		<-hanging
	}
}

// Fail answers each question with SERVFAIL.
func (s *Server) Fail() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failing = true
}

// Questions returns how many the server has got.
func (s *Server) Questions() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.questions
}

func (s *Server) serve(socket net.PacketConn) {
	for buffer := make([]byte, 1500); ; {
		n, client, err := socket.ReadFrom(buffer)
		if err != nil {
			return
		}
		var query dnsmessage.Message
		if query.Unpack(buffer[:n]) != nil || len(query.Questions) != 1 {
			continue
		}
		s.await()
		if packed, err := s.answer(&query).Pack(); err == nil {
			_, _ = socket.WriteTo(packed, client) // the client may have left
		}
	}
}

func (s *Server) answer(query *dnsmessage.Message) *dnsmessage.Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := &dnsmessage.Message{Header: dnsmessage.Header{ID: query.ID, Response: true, RecursionAvailable: true}, Questions: query.Questions}
	switch q := query.Questions[0]; {
	case s.failing:
		m.RCode = dnsmessage.RCodeServerFailure
	case q.Name.String() != Host+"." || len(s.addresses) == 0:
		m.RCode = dnsmessage.RCodeNameError
	case q.Type == dnsmessage.TypeA:
		for _, address := range s.addresses {
			m.Answers = append(m.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
				Body:   &dnsmessage.AResource{A: netip.MustParseAddr(address).As4()},
			})
		}
	}
	return m
}
