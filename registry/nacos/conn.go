package nacos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry/internal/inuse"
	"github.com/edgecache/edgecache/registry/internal/stall"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

const (
	// beat is the time between two signs of life that a connection asks for.
	// Nacos allows gRPC's own pings only every 5 min.
	beat = 1500 * time.Millisecond

	// beatTimeout is how long a server may take for a sign of life. So a silent
	// server is noticed within 5 s, which leaves time to hand the work to another node.
	beatTimeout = 3500 * time.Millisecond

	// pollTime is how long a poll may take, beside the pause before it.
	pollTime = 10 * time.Second

	registerPause = 5 * time.Millisecond // between two questions whether the connection is registered
	maxAnswer     = 32 << 20
)

// A conn is one connection to one server. Everything of a source shares it, and
// the server forgets its subscriptions when it ends.
type conn struct {
	server  server
	channel *grpc.ClientConn
	stream  grpc.ClientStream
	pushed  func(*conn, *rpc.Payload)
	cancel  context.CancelFunc
	running sync.WaitGroup

	hasMoved func() bool // the server's name has left the connection's address
	calls    inuse.Calls

	sending sync.Mutex // protects the stream's sending side

	stalled atomic.Bool // the server owes a sign of life
	checked bell        // rings after stalled was written

	lost  chan struct{} // closed when the connection takes no more calls
	found sync.Map      // has the names of the MCP servers or agents that the server has described

	mu     sync.Mutex // protects the fields below
	reason error      // why the connection ended; nil: it is open
	moveTo string     // the host and port to which the server sends its clients
}

func (c *client) newChannel(s server) (*grpc.ClientConn, error) {
	secure := insecure.NewCredentials()
	if s.tls {
		secure = credentials.NewTLS(c.secure.Config())
	}
	return grpc.NewClient("passthrough:///"+s.rpc, grpc.WithTransportCredentials(secure), grpc.WithContextDialer(c.names.GRPCDialer(s.rpc)),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(rpc.Codec{}), grpc.MaxCallRecvMsgSize(maxAnswer)))
}

// openConn connects to a server. The context limits only the opening.
func (c *client) openConn(ctx context.Context, s server) (*conn, error) {
	channel, err := c.newChannel(s)
	if err != nil {
		return nil, err
	}
	life, cancel := context.WithCancel(context.Background())
	cn := &conn{server: s, channel: channel, pushed: c.pushed, cancel: cancel, lost: make(chan struct{})}
	host, _, _ := net.SplitHostPort(s.rpc)
	moves := c.names.Moves(ctx)
	cn.hasMoved = func() bool { return c.names.LastMove(life, host) > moves }
	defer context.AfterFunc(ctx, cancel)()
	if err := cn.open(ctx, life, c.options.Namespace); err != nil {
		cancel()
		_ = channel.Close() // nothing uses it yet
		return nil, fmt.Errorf("gRPC at %s: %w", s.rpc, err)
	}
	cn.running.Go(cn.receive)
	cn.running.Go(func() {
		cn.stayAlive(life, c.probe, c.options.PingFailed)
		cn.cancel()
		_ = channel.Close() // calls are left only if the connection has failed, and [client.call] repeats those
		if c.ctx.Err() == nil && !cn.hasRetired() {
			c.options.PingFailed()
		}
	})
	return cn, nil
}

// open introduces the client to the server.
func (cn *conn) open(ctx, life context.Context, namespace string) error {
	if err := cn.ask(ctx, &rpc.Payload{Kind: "ServerCheckRequest", Body: []byte("{}")}, nil); err != nil {
		return err
	}
	stream, err := cn.channel.NewStream(life, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, rpc.MethodStream)
	if err != nil {
		return plain(err)
	}
	cn.stream = stream
	setup := map[string]any{
		"clientVersion": "edgecache", "tenant": namespace,
		"labels":       map[string]string{"source": "sdk", "module": "naming", "AppName": "edgecache"},
		"abilityTable": map[string]bool{"fuzzyWatch": true},
	}
	if err := cn.send("ConnectionSetupRequest", setup); err != nil {
		return err
	}
	for {
		err := cn.ask(ctx, &rpc.Payload{Kind: "HealthCheckRequest", Body: []byte("{}")}, nil)
		if r, refused := errors.AsType[*refusal](err); !refused || r.code != codeUnregistered {
			return err
		}
		if err := retry.Sleep(ctx, registerPause); err != nil { // the server reads the setup beside other requests
			return err
		}
	}
}

// ask sends one request and reads the answer into response, which may be nil.
func (cn *conn) ask(ctx context.Context, p *rpc.Payload, response any) error {
	var a rpc.Payload
	if err := cn.channel.Invoke(ctx, rpc.MethodRequest, p, &a); err != nil {
		if status.Code(err) == codes.Unavailable { // a call may learn of the end before the stream does
			cn.end(plain(err))
		}
		return plain(err)
	}
	err := readAnswer(&a, response)
	if r, refused := errors.AsType[*refusal](err); refused && r.code == codeUnregistered && cn.stream != nil && p.Kind != "HealthCheckRequest" {
		cn.end(err)
	}
	return err
}

// plain returns an error of gRPC without the words that say nothing. It quotes
// the cause of a failed connection behind several of them.
func plain(err error) error {
	s, ok := status.FromError(err)
	switch {
	case !ok:
		return err
	case s.Code() == codes.DeadlineExceeded:
		return fmt.Errorf("no answer in time: %w", context.DeadlineExceeded)
	}
	if _, quoted, found := strings.Cut(s.Message(), "desc = "); found {
		if cause, err := strconv.Unquote(quoted); err == nil {
			return errors.New(excerpt(strings.TrimPrefix(cause, "transport: Error while dialing: ")))
		}
	}
	return fmt.Errorf("%s: %s", s.Code(), excerpt(s.Message()))
}

func (cn *conn) send(kind string, body any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	cn.sending.Lock()
	defer cn.sending.Unlock()
	return cn.stream.SendMsg(&rpc.Payload{Kind: kind, Body: data})
}

// receive handles what the server sends by itself, and confirms it.
func (cn *conn) receive() {
	for {
		p := &rpc.Payload{}
		err := cn.stream.RecvMsg(p)
		if errors.Is(err, io.EOF) {
			err = errors.New("the server has ended the connection")
		}
		var request struct{ RequestID, ServerIP, ServerPort string }
		if err == nil {
			err = json.Unmarshal(p.Body, &request)
		}
		if err != nil {
			cn.end(plain(err))
			return
		}
		name, isRequest := strings.CutSuffix(p.Kind, "Request")
		if !isRequest {
			continue
		}
		cn.pushed(cn, p)
		err = cn.send(name+"Response", map[string]any{"resultCode": codeSuccess, "requestId": request.RequestID})
		if p.Kind == "ConnectResetRequest" {
			cn.mu.Lock()
			cn.moveTo = net.JoinHostPort(request.ServerIP, request.ServerPort)
			cn.mu.Unlock()
			err = errors.New("the server sends its clients to another one")
		}
		if err != nil {
			cn.end(err)
		}
	}
}

var errSilent = errors.New("no sign of life")

// stayAlive asks the server for a sign of life at regular times. It waits while all servers
// stand still, because a new connection has to subscribe to every service again. It returns when the connection has ended,
// or has retired and finished its calls.
func (cn *conn) stayAlive(ctx context.Context, probe func(context.Context) error, overdue func()) {
	ping := stall.Ping{
		Timeout: beatTimeout,
		Ask: func(ctx context.Context) error {
			return cn.ask(ctx, &rpc.Payload{Kind: "HealthCheckRequest", Body: []byte("{}")}, nil)
		},
		Probe: probe,
		Overdue: func() {
			cn.setStalled(true)
			overdue()
		},
	}
	tick := time.NewTicker(beat)
	defer tick.Stop()
	lost := cn.lost
	var drained <-chan struct{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-drained:
			return
		case <-lost:
			lost, drained = nil, cn.calls.Retire()
			continue
		case <-tick.C:
		}
		cn.followName()
		err := ping.Run(ctx)
		if err != nil {
			cn.end(fmt.Errorf("%w: %w", errSilent, err))
			return
		}
		cn.setStalled(false)
	}
}

func (cn *conn) setStalled(stalled bool) {
	cn.stalled.Store(stalled)
	cn.checked.ring()
}

// followName retires the connection if the server's name has moved. Watches and new calls then
// go to the next connection. The stream stays open, because Nacos refuses the calls of a client without one.
func (cn *conn) followName() {
	if cn.hasMoved() {
		cn.markLost(outbound.ErrMoved)
		cn.calls.Retire()
	}
}

func (cn *conn) hasRetired() bool { return errors.Is(cn.why(), outbound.ErrMoved) }

// end marks the connection as lost, and ends its stream.
func (cn *conn) end(reason error) {
	cn.markLost(reason)
	cn.cancel()
}

// markLost keeps the first of all reasons.
func (cn *conn) markLost(reason error) {
	cn.mu.Lock()
	defer cn.mu.Unlock()
	if cn.reason == nil {
		cn.reason = fmt.Errorf("connection to %s lost: %w", cn.server.rpc, reason)
		close(cn.lost)
	}
}

func (cn *conn) isLost() bool { return cn.why() != nil }

// why returns the reason why the connection was lost, or nil.
func (cn *conn) why() error {
	cn.mu.Lock()
	defer cn.mu.Unlock()
	return cn.reason
}

// close ends the connection and waits for its goroutines.
func (cn *conn) close(reason error) {
	cn.end(reason)
	_ = cn.channel.Close() // it ends all calls, and there is nothing to lose
	cn.running.Wait()
}
