package nacos

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"

	"github.com/edgecache/edgecache/http/nacos/kept"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/certs"
)

const (
	// silence is after how long a silent client gets a ping, and how long it has to
	// answer. Its ephemeral instances end with its connection.
	silence = 10 * time.Second

	longestAnswer = 90 * time.Second // over HTTP, where clients wait 30 s for a configuration to change

	mostStreams = 100      // requests of one connection at the same time
	mostMessage = 10 << 20 // as in Nacos
)

// A Server has the two ports.
type Server struct {
	options  Options
	control  access.Control
	log      *slog.Logger
	webTLS   *tls.Config // nil: the ports have no TLS, or are not open
	places   atomic.Pointer[Places]
	draining atomic.Bool
	counts   counts
	turn     atomic.Uint32 // chooses the server of the next link
	kept     *kept.Store   // nil: no configurations are kept
	renewing atomic.Int32

	addr    string
	web     *http.Server
	rpc     *grpc.Server
	base    context.Context // ends with Close
	stop    context.CancelFunc
	running sync.WaitGroup
	links   sync.WaitGroup // may outlast Close, see Drain

	mu      sync.Mutex               // protects the fields below
	clients map[string]*client       // by the addresses of both ends
	refused map[netip.Addr]time.Time // when a draining node last refused a connection
}

// New returns a server. It does nothing until [Server.Open] is called. store may be nil.
func New(o Options, d access.Control, p *Places, store *kept.Store, log *slog.Logger) *Server {
	s := &Server{options: o, control: d, log: log, clients: map[string]*client{}, kept: store, refused: map[netip.Addr]time.Time{}}
	s.base, s.stop = context.WithCancel(context.Background())
	s.places.Store(p)
	return s
}

// Open listens on both ports, or on neither. Its error begins with a key of the
// configuration.
func (s *Server) Open() error {
	var webTLS, rpcTLS *tls.Config
	if o := s.options.TLS; o.Cert != "" {
		var err error
		if webTLS, err = s.control.TLS(o, "http/1.1"); err == nil {
			rpcTLS, err = s.control.TLS(o, "h2")
		}
		if err != nil {
			return fmt.Errorf("nacos.tls: %w", err)
		}
	}
	web, calls, err := listen(s.options.Listen)
	if err != nil {
		return fmt.Errorf("nacos.listen: %w", err)
	}
	s.addr, s.webTLS, s.web, s.rpc = web.Addr().String(), webTLS, s.newWeb(), s.newRPC(rpcTLS)
	web = s.control.Limits().Stalls.Listen(s.control.Limit(web), s.web)
	if webTLS != nil {
		web = tls.NewListener(web, webTLS)
	}
	// Both return an error only when they are closed, or the system takes their socket.
	s.running.Go(func() { _ = s.web.Serve(web) })
	s.running.Go(func() { _ = s.rpc.Serve(&listener{s.control.Limit(calls), s}) })
	return nil
}

// CertificateEnd returns when the certificate of the ports ends. It is zero without TLS.
func (s *Server) CertificateEnd() time.Time { return certs.End(s.webTLS) }

// listen opens both ports. For the port 0 it looks for two that are free.
func listen(address string) (web, calls net.Listener, err error) {
	host, wanted, _ := splitListen(address)
	for range 100 {
		if web, err = net.Listen("tcp", address); err != nil {
			return nil, nil, err
		}
		port := web.Addr().(*net.TCPAddr).Port + rpcOffset
		if calls, err = net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port))); err == nil {
			return web, calls, nil
		}
		if err = errors.Join(fmt.Errorf("gRPC is on the port plus %d: %w", rpcOffset, err), web.Close()); wanted != 0 {
			break
		}
	}
	return nil, nil, err
}

func (s *Server) newWeb() *http.Server {
	l := s.control.Limits()
	return &http.Server{
		Handler: s, MaxHeaderBytes: l.Header, ReadTimeout: l.Read, IdleTimeout: l.Idle,
		WriteTimeout: longestAnswer + sendTimeout,
		BaseContext:  func(net.Listener) context.Context { return s.base },
		ErrorLog:     slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
	}
}

func (s *Server) newRPC(secure *tls.Config) *grpc.Server {
	l := s.control.Limits()
	creds := insecure.NewCredentials()
	if secure != nil {
		creds = credentials.NewTLS(secure)
	}
	g := grpc.NewServer(
		grpc.Creds(budgeted{creds}), grpc.ForceServerCodecV2(codec{}), grpc.WaitForHandlers(true), grpc.ConnectionTimeout(silence),
		grpc.MaxConcurrentStreams(mostStreams), grpc.MaxRecvMsgSize(s.mostBody()), grpc.MaxHeaderListSize(uint32(l.Header)),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: silence, Timeout: silence, MaxConnectionIdle: cmp.Or(l.Idle, math.MaxInt64)}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
	)
	g.RegisterService(&grpc.ServiceDesc{ServiceName: "Request", Methods: []grpc.MethodDesc{{MethodName: "request", Handler: s.request}}}, nil)
	g.RegisterService(&grpc.ServiceDesc{ServiceName: "BiRequestStream", Streams: []grpc.StreamDesc{{
		StreamName: "requestBiStream", ClientStreams: true, ServerStreams: true, Handler: s.stream,
	}}}, nil)
	return g
}

// mostBody returns the size of the greatest request.
func (s *Server) mostBody() int { return cmp.Or(s.control.Limits().Body, mostMessage) }

// Addr returns the address of HTTP, or "" before Open.
func (s *Server) Addr() string { return s.addr }

// Move applies the places of a new configuration.
func (s *Server) Move(p *Places) {
	s.places.Swap(p).Proxy.closeIdle()
	if s.kept != nil && p.Proxy != nil {
		s.kept.SetMaxAge(p.Proxy.KeepFor)
	}
	for _, cl := range s.allClients() {
		cl.follower.lookAtAll()
		if l := cl.link.Load(); l != nil && (p.Proxy == nil || !slices.Equal(l.to.Servers, p.Proxy.Servers)) {
			l.cancel()
		}
	}
}

// spawn runs work that outlasts its request, unless the server is closed. Close does not
// wait for the handlers of HTTP, so the lock orders this before its wait.
func (s *Server) spawn(work func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.base.Err() == nil {
		s.running.Go(work)
	}
}

func (s *Server) allClients() []*client {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.clients))
}

// Close ends all connections, and waits for everything that they have started.
func (s *Server) Close() {
	s.stop()
	if s.web != nil {
		_ = s.web.Close() // the error is that of a listener which is closed anyway
		for _, cl := range s.allClients() {
			_ = cl.Close() // or Stop would wait for those that are in their handshake
		}
		s.rpc.Stop()
	}
	s.running.Wait()
	if !s.draining.Load() {
		s.links.Wait()
	}
	s.places.Load().Proxy.closeIdle()
}
