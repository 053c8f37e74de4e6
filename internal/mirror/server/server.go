package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"hash/maphash"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/workers"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/internal/netio/door"
	"github.com/edgecache/edgecache/registry"
)

const (
	grace       = time.Second           // how long requests may go on after Close
	acceptPause = 50 * time.Millisecond // after the system has refused a connection
	finishPause = 20 * time.Millisecond // between two looks at the requests under way
)

// An Upstream takes the requests that pass.
type Upstream interface {
	// Send sends a request to the origin once. The response has no hop-by-hop headers,
	// and its body ends with ctx.
	Send(ctx context.Context, r mirror.Passed) (*http.Response, error)
}

// A Setup is what a reload may change.
type Setup struct {
	Options  *mirror.Options // valid ones
	Key      []byte          // for [mirror.NewSigner]
	Upstream Upstream
	Bodies   *bodies.Store // that of the cache
	Pending  mirror.PendingWrites
	TLS      *tls.Config   // for new connections; nil: none
	Timeout  time.Duration // of a lookup; 0: that of Options
	Leaf     bool          // the cache asks a parent, and not the origin

	LogsAccess bool // the log gets a line for each request
}

// A setup is a [Setup] in use. A request keeps the one with which it began.
type setup struct {
	mirror.Options
	upstream     Upstream
	bodies       *bodies.Store
	pending      mirror.PendingWrites
	tls          *tls.Config
	signer       *mirror.Signer
	hosts        mirror.Hosts
	links        []mirror.Link
	leaf         bool
	logsAccess   bool
	own          bool           // the node logs in to the origin for all clients
	demandsToken bool           // even if the node has no tokens
	heads        registry.Owner // keeps a head with each record
}

// A Server is the port of one mirror.
type Server struct {
	name     string
	door     door.Mirror
	log      *slog.Logger
	setup    atomic.Pointer[setup]
	counts   counts
	headers  headerNotes
	draining atomic.Bool

	ofMembers mirror.Refusal // only on a leaf

	base    context.Context // ends a while after Close has begun
	stop    context.CancelFunc
	serving context.Context // ends when Close begins
	quit    context.CancelFunc
	running sync.WaitGroup
	workers *workers.Pool // serve the connections

	mu       sync.Mutex // protects the fields below
	listener net.Listener
	conns    map[*conn]struct{}
}

// New returns the server for the registry with this name. It does nothing until
// [Server.Serve] is called.
func New(name string, d door.Mirror, to Setup, log *slog.Logger) *Server {
	s := &Server{name: name, door: d, log: log, conns: map[*conn]struct{}{}}
	s.headers.seed = maphash.MakeSeed()
	s.base, s.stop = context.WithCancel(context.Background())
	s.serving, s.quit = context.WithCancel(s.base)
	s.workers = workers.New(&s.running, s.serving.Done())
	s.Move(to)
	return s
}

// Move applies a new configuration to the requests that come from now on.
func (s *Server) Move(to Setup) {
	next := &setup{Options: to.Options.WithDefaults(), upstream: to.Upstream, pending: to.Pending, tls: to.TLS, leaf: to.Leaf, signer: mirror.NewSigner(to.Key)}
	next.Name, next.Timeout, next.own = s.name, cmp.Or(to.Timeout, next.Timeout), next.OwnCredential()
	next.logsAccess, next.bodies = to.LogsAccess, to.Bodies
	next.hosts, next.links = mirror.ParseHosts(next.Hosts), next.Links()
	next.demandsToken = next.TokenFile != "" || next.Guarded || next.RequireToken
	if old := s.setup.Swap(next); old != nil {
		old.heads.Retire()
		s.headers.forgetMended(&next.Options)
	}
}

// Respelled is [mirror.Options.Respelled] with the present rules.
func (s *Server) Respelled(of registry.Selector) (registry.Selector, bool) {
	return s.setup.Load().Respelled(of)
}

// Serve answers the clients of a listener in the background, until [Server.Close] closes it.
func (s *Server) Serve(l net.Listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listener = l
	s.running.Go(func() { s.accept(l) })
}

// Addr returns the address of the listener, or "" before Serve.
func (s *Server) Addr() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listener == nil {
		return ""
	}
	return s.listener.Addr().String()
}

func (s *Server) accept(l net.Listener) {
	for failing := false; ; {
		raw, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if failing != (err != nil) {
			failing = !failing
			s.log.Warn("accepting connections", "mirror", s.name, "failing", failing, "error", err)
		}
		if err == nil {
			s.take(raw)
		} else if retry.Sleep(s.base, acceptPause) != nil {
			return
		}
	}
}

// take serves a connection, or refuses it for its number.
func (s *Server) take(raw net.Conn) {
	c := newConn(s, raw)
	if c.guest == nil {
		c.turnAway()
		c.recycle()
		return
	}
	s.mu.Lock()
	s.conns[c] = struct{}{}
	s.mu.Unlock()
	s.workers.Go(func() {
		c.serve()
		c.recycle()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, c)
	})
}

// Drain makes each connection end after its next answer, so that clients go to other nodes.
func (s *Server) Drain() { s.draining.Store(true) }

// Finish stops listening, and waits until the requests under way have ended, or ctx has. It does
// not wait for event streams and WebSockets, which have no end.
func (s *Server) Finish(ctx context.Context) {
	s.stopListening()
	for s.busy() && retry.Sleep(ctx, finishPause) == nil {
	}
}

func (s *Server) busy() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if !c.idle.Load() && !c.endless.Load() {
			return true
		}
	}
	return false
}

// stopListening also closes the idle connections.
func (s *Server) stopListening() {
	s.Drain()
	s.quit()
	s.mu.Lock()
	if s.listener != nil {
		_ = s.listener.Close() // it may be closed already
	}
	s.mu.Unlock()
	s.closeConns(false)
}

// Close stops listening, gives requests a second to finish, and waits for everything that
// the server has started.
func (s *Server) Close() {
	s.stopListening()
	late := time.AfterFunc(grace, func() {
		s.stop()
		s.closeConns(true)
	})
	s.running.Wait()
	late.Stop()
	s.stop()
	s.setup.Load().heads.Retire()
}

func (s *Server) closeConns(busyToo bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if busyToo || c.idle.Load() {
			_ = c.raw.Close() // its goroutine notices that
		}
	}
}
