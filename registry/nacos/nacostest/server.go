// Package nacostest has a Nacos in memory, for what tests cannot do with a real
// one: answer garbage, hang, be of an older version, or forget its logins.
package nacostest

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// A Host is an instance in Nacos's JSON.
type Host struct {
	IP          string            `json:"ip"`
	Port        int               `json:"port"`
	Weight      float64           `json:"weight"`
	Healthy     bool              `json:"healthy"`
	Enabled     bool              `json:"enabled"`
	Ephemeral   bool              `json:"ephemeral"`
	ClusterName string            `json:"clusterName"`
	ServiceName string            `json:"serviceName"`
	Metadata    map[string]string `json:"metadata"`
}

// A Service is the name of a service in a group.
type Service struct{ Group, Name string }

// A Fault makes the server answer wrongly.
type Fault int

// These are the faults. Refuse ends the connections and accepts no new ones.
const (
	None Fault = iota
	Refuse
	Garble
	Truncate
	Hang
)

// Options configure a Server.
type Options struct {
	Major    int    // 3, 2 or 1; it decides which HTTP APIs there are, and version 1 has no gRPC
	User     string // "": the server needs no login
	Password string
	Writer   string // a second user with the same password, who alone may register instances
	Guest    string // a third one, who may read all services but Closed
	Closed   string
	TLS      *tls.Config // of both ports; nil: plain
}

// A Server is a Nacos in memory. It has one namespace.
type Server struct {
	options Options
	port    int // of the HTTP API

	mu        sync.Mutex // protects the fields below
	services  map[Service][]Host
	clock     int64 // of lastRefTime
	fault     Fault
	repaired  chan struct{} // closed when the fault ends
	requested time.Time
	token     string // "": nobody has logged in
	logins    int
	heard     []string
	conns     map[string]*conn // by the address of the client
	web       *http.Server
	grpc      *grpc.Server
	running   sync.WaitGroup
}

// Start returns a running server without services.
func Start(o Options) (*Server, error) {
	s := &Server{
		options: o, services: map[Service][]Host{}, clock: time.Now().UnixMilli(), repaired: make(chan struct{}),
	}
	return s, s.serve()
}

// Address returns the address of the HTTP API, without its path.
func (s *Server) Address() string {
	scheme := "http"
	if s.options.TLS != nil {
		scheme = "https"
	}
	return fmt.Sprintf("%s://127.0.0.1:%d", scheme, s.port)
}

// listen opens the port of the HTTP API and, 1000 above, that of gRPC. When the
// server returns, it has the same ports as before.
func (s *Server) listen() (web, rpc net.Listener, err error) {
	for end := time.Now().Add(5 * time.Second); ; {
		port := s.port
		if port == 0 {
			if port, err = testkit.FreePortWith(1000); err != nil {
				return nil, nil, err
			}
		}
		if web, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			if rpc, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port+1000)); err == nil {
				s.port = port
				return web, rpc, nil
			}
			_ = web.Close() // nobody has connected to it
		}
		if time.Now().After(end) {
			return nil, nil, err
		}
	}
}

func (s *Server) serve() error {
	web, in, err := s.listen()
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns = map[string]*conn{}
	s.web = &http.Server{Handler: http.HandlerFunc(s.answerHTTP), ErrorLog: log.New(io.Discard, "", 0)}
	options := []grpc.ServerOption{grpc.ForceServerCodec(rpc.Codec{})}
	if cfg := s.options.TLS; cfg != nil {
		web = tls.NewListener(web, cfg)
		options = append(options, grpc.Creds(credentials.NewTLS(cfg)))
	}
	s.grpc = grpc.NewServer(options...)
	s.grpc.RegisterService(&requests, s)
	s.grpc.RegisterService(&streams, s)
	one, two := s.web, s.grpc
	s.running.Go(func() { _ = one.Serve(web) }) // it returns when stop closes it
	if s.options.Major == 1 {
		return in.Close()
	}
	s.running.Go(func() { _ = two.Serve(in) })
	return nil
}

func (s *Server) stop() {
	s.mu.Lock()
	web, in := s.web, s.grpc
	s.mu.Unlock()
	_ = web.Close() // it cuts the connections
	in.Stop()
	s.running.Wait()
}

// Close ends the server.
func (s *Server) Close() {
	_ = s.Break(None) // if the server cannot return, it has ended
	s.stop()
}

// Break begins a fault, and ends the one before. With None, the server works
// again.
func (s *Server) Break(f Fault) error {
	s.mu.Lock()
	was := s.fault
	s.fault = f
	close(s.repaired)
	s.repaired = make(chan struct{})
	s.mu.Unlock()
	switch {
	case f == Refuse && was != Refuse:
		s.stop()
	case f != Refuse && was == Refuse:
		return s.serve()
	}
	return nil
}

// wrong applies the present fault to an answer. It returns false if there is
// none, because the server hung until the caller gave up.
func (s *Server) wrong(body []byte, gone <-chan struct{}) ([]byte, bool) {
	for {
		s.mu.Lock()
		fault, repaired := s.fault, s.repaired
		s.requested = time.Now()
		s.mu.Unlock()
		switch fault {
		case Garble:
			return []byte("<html>It works!</html>"), true
		case Truncate:
			return body[:len(body)/2], true
		case Hang:
			select {
			case <-repaired:
				continue
			case <-gone:
				return nil, false
			}
		}
		return body, true
	}
}

// LastRequest returns when the server last had an answer to a request ready.
func (s *Server) LastRequest() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requested
}

// Upgrade restarts the server as another version, with the services that it has.
func (s *Server) Upgrade(major int) error {
	s.stop()
	s.mu.Lock()
	s.options.Major = major
	s.mu.Unlock()
	return s.serve()
}

// Put gives a service these instances. It may have none.
func (s *Server) Put(name Service, hosts ...Host) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, old := s.services[name]
	s.services[name] = slices.Clone(hosts)
	s.pushLocked(name, !old)
}

// Remove deletes a service. Like Nacos, the server pushes that it has no
// instances.
func (s *Server) Remove(name Service) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.services, name)
	s.pushLocked(name, true)
}

// Logout makes the server forget all tokens.
func (s *Server) Logout() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.token = ""
}

// Logins returns how many logins have succeeded.
func (s *Server) Logins() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.logins
}

// namesLocked returns the services of a group, or of all groups for "".
func (s *Server) namesLocked(group string) []Service {
	var names []Service
	for name := range maps.Keys(s.services) {
		if group == "" || name.Group == group {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b Service) int { return strings.Compare(a.Group+a.Name, b.Group+b.Name) })
	return names
}
