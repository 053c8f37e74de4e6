package nacos

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/stall"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

const (
	sendTimeout = 30 * time.Second // for which a client may take nothing before it loses its connection
	resetTime   = 3 * time.Second  // for a client to open a new connection before it loses the old one

	queuedBytes = 128 << 10 // that gRPC holds for a connection before a message has to wait
)

var errEnded = refuse(codeUnregistered, "the connection has ended")

// abilities tell clients what they may ask for.
var abilities = map[string]bool{"agent": true, "mcp": true, "supportPersistentInstanceByGrpc": true, "fuzzyWatch": false, "lock": false}

// A client is one connection over gRPC.
type client struct {
	net.Conn
	server *Server
	id     string
	from   netip.Addr
	ctx    context.Context // ends with the connection
	cancel context.CancelFunc

	streams atomic.Int32
	setup   atomic.Pointer[rpc.Payload] // how it has introduced itself; nil: not yet
	pushes  atomic.Uint64
	leaving atomic.Bool // it has to connect anew
	goSDK   goSDK
	waits   *rate.Limiter // of the writes whose answers wait for their invalidation

	sending sync.Mutex // protects stream, its sending side, and stalls
	stream  grpc.ServerStream
	stalls  *stall.Client

	follower follower

	holding sync.Mutex        // protects rights
	rights  map[string]*right // by purpose

	linking  sync.Once
	linked   chan struct{}        // closed when the attempt has set the fields below
	link     atomic.Pointer[link] // nil: it has needed none, or got none
	unlinked error                // why it got none
}

// A listener makes a client of each connection.
type listener struct {
	net.Listener
	server *Server
}

func (l *listener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	s, from := l.server, raw.RemoteAddr().String()
	cl := &client{Conn: raw, server: s, from: addrOf(from), id: fmt.Sprintf("%d_%s", time.Now().UnixMilli(), from)}
	cl.rights, cl.follower = map[string]*right{}, follower{client: cl, wake: make(chan struct{}, 1), subs: map[service]*subscription{}}
	cl.waits, cl.linked = rate.NewLimiter(rate.Every(waitsEvery), waitsInARow), make(chan struct{})
	cl.ctx, cl.cancel = context.WithCancel(s.base)
	cl.stalls = s.control.Limits().Stalls.Client(cl)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clients[ends(raw.LocalAddr(), raw.RemoteAddr())] = cl
	return cl, nil
}

func ends(local, remote net.Addr) string { return local.String() + " " + remote.String() }

// Close ends the connection. Whatever waits for the client returns.
func (cl *client) Close() error {
	s, key := cl.server, ends(cl.LocalAddr(), cl.RemoteAddr())
	s.mu.Lock()
	if s.clients[key] == cl {
		delete(s.clients, key)
	}
	s.mu.Unlock()
	cl.cancel()
	return cl.Conn.Close()
}

func (cl *client) end() { _ = cl.Close() } // it may have ended already

func (s *Server) clientOf(ctx context.Context) (*client, error) {
	p, _ := peer.FromContext(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if cl := s.clients[ends(p.LocalAddr, p.Addr)]; cl != nil {
		return cl, nil
	}
	return nil, status.Error(codes.Unavailable, "the connection has ended")
}

func (s *Server) request(_ any, ctx context.Context, read func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
	var p rpc.Payload
	if err := read(&p); err != nil {
		return nil, err
	}
	cl, err := s.clientOf(ctx)
	if err != nil {
		return nil, err
	}
	return queuedAnswer{cl.answer(ctx, &p), cl}, nil
}

// stream serves the stream on which the node asks and the client answers. The
// connection ends with it.
func (s *Server) stream(_ any, stream grpc.ServerStream) error {
	cl, err := s.clientOf(stream.Context())
	if err != nil {
		return err
	}
	if cl.streams.Add(1) > 1 {
		return status.Error(codes.AlreadyExists, "a connection has one stream")
	}
	cl.sending.Lock()
	cl.stream = stream
	cl.sending.Unlock()
	defer cl.releaseAll()
	defer cl.end()
	mute := time.AfterFunc(silence, cl.end)
	defer mute.Stop()
	for {
		p := &rpc.Payload{}
		if stream.RecvMsg(p) != nil {
			return nil
		}
		switch l := cl.link.Load(); p.Kind {
		case "ConnectionSetupRequest":
			if cl.setup.CompareAndSwap(nil, p) {
				mute.Stop()
				s.running.Go(cl.follower.run)
				cl.push("SetupAckRequest", fields{"abilityTable": abilities})
			}
		case "SetupAckResponse", "NotifySubscriberResponse", "ConnectResetResponse": // the stream loses nothing
		default:
			if l != nil && strings.HasSuffix(p.Kind, "Response") { // to what Nacos has asked
				l.send(forNacos(p, ""))
			}
		}
	}
}

// reconnect makes the client connect anew, and returns when its connection has ended.
// The Java client obeys the request, the Go client only if its next health check fails,
// and the Python client waits for the end.
func (cl *client) reconnect() {
	cl.leaving.Store(true)
	// A Java client that is asked and finds no node counts the end as a second request. It later connects
	// twice in a row, and can take what it has repeated on the first connection for done on the second.
	if cl.setup.Load() != nil && !cl.server.draining.Load() {
		cl.push("ConnectResetRequest", fields{"module": "internal"})
	}
	_ = retry.Sleep(cl.ctx, resetTime) // the connection ends either way
	cl.end()
}

// push sends a request of the node.
func (cl *client) push(kind string, f fields) {
	f["requestId"] = strconv.FormatUint(cl.pushes.Add(1), 10)
	cl.send(payload(kind, f))
}

// send sends a message on the stream, or else ends the connection.
func (cl *client) send(p *rpc.Payload) {
	cl.sending.Lock()
	defer cl.sending.Unlock()
	defer time.AfterFunc(sendTimeout, cl.end).Stop()
	cl.stalls.Restart()
	cl.stalls.WaitLong(func() int { return queuedBytes + mostLooks*2*len(p.Body) }) // each look that waits has its instances, and their message
	defer cl.stalls.Done(0)
	if cl.ctx.Err() == nil && cl.stream.SendMsg(p) != nil {
		cl.end()
	}
}
