package etcd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/internal/inuse"
)

// A client calls the members of one etcd cluster. The official client connects
// and logs in, and renews its token when that ends. The calls are made directly
// on its connection, because its own methods wait for a connection until the
// caller's time is over, instead of saying what is wrong.
type client struct {
	options   Options
	endpoints []string
	secure    []grpc.DialOption // none: the endpoints have no TLS

	ctx  context.Context // ends with close
	stop context.CancelFunc
	turn chan struct{} // holds one value while somebody connects

	names    outbound.Names
	draining sync.WaitGroup // the connections from before a move

	mu   sync.Mutex // protects conn
	conn *connection
}

// A connection is shared by all calls, until it fails or the name of a member moves.
type connection struct {
	*clientv3.Client
	calls inuse.Calls
	moves uint64 // of the members' names, before it was opened
}

func newClient(o Options) (*client, error) {
	endpoints, encrypted, err := o.endpoints()
	if err != nil {
		return nil, err
	}
	c := &client{options: o, endpoints: endpoints, turn: make(chan struct{}, 1)}
	if encrypted {
		settings, err := o.TLS.Load(o.Logger)
		if err != nil {
			return nil, err
		}
		c.secure = []grpc.DialOption{grpc.WithTransportCredentials(renewedTLS{credentials.NewTLS(settings.Config()), settings})}
	}
	c.ctx, c.stop = context.WithCancel(context.Background())
	return c, nil
}

var errClosed = errors.New("the source is closed")

// close ends the connection and all calls.
func (c *client) close() {
	c.stop()
	c.turn <- struct{}{} // who connects stops now
	c.forget(c.current())
	<-c.turn
	c.draining.Wait()
}

// followNames makes the next call open another connection if the name of a member has moved.
// It returns the number of moves.
func (c *client) followNames(ctx context.Context) uint64 {
	moves := c.names.Moves(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.conn; old != nil && moves > old.moves {
		c.conn = nil
		c.draining.Go(func() {
			select {
			case <-old.calls.Retire():
			case <-c.ctx.Done():
			}
			_ = old.Close() // it says only that its context has ended
		})
	}
	return moves
}

func (c *client) current() *connection {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.conn
}

// forget closes a connection, so that the next call opens another and logs in
// anew. conn may be nil.
func (c *client) forget(conn *connection) {
	c.mu.Lock()
	mine := conn != nil && c.conn == conn
	if mine {
		c.conn = nil
	}
	c.mu.Unlock()
	if mine {
		_ = conn.Close() // it says only that its context has ended
	}
}

// connect returns the connection for one call, which the caller must end with calls.End.
func (c *client) connect(ctx context.Context) (*connection, error) {
	for {
		conn, err := c.open(ctx)
		if err != nil || conn.calls.Begin() {
			return conn, err
		}
	}
}

// open returns the connection. If there is none, it makes one and logs in.
func (c *client) open(ctx context.Context) (*connection, error) {
	moves := c.followNames(ctx)
	if conn := c.current(); conn != nil {
		return conn, nil
	}
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if conn := c.current(); conn != nil {
		return conn, nil
	}
	if c.ctx.Err() != nil {
		return nil, errClosed
	}
	official, err := c.login(ctx)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conn = &connection{Client: official, moves: moves}
	return c.conn, nil
}

// login makes a connection. Without a user, it does not wait for that.
func (c *client) login(ctx context.Context) (*clientv3.Client, error) {
	password, err := c.options.password().Get()
	if err != nil {
		return nil, err
	}
	var members []string
	for _, endpoint := range c.endpoints {
		_, member, _ := strings.Cut(endpoint, "://")
		members = append(members, member)
	}
	lifetime, end := context.WithCancel(context.Background())
	stopped := context.AfterFunc(ctx, end)
	conn, err := clientv3.New(clientv3.Config{
		Endpoints: c.endpoints, Username: c.options.Username, Password: password, Context: lifetime, Logger: zap.NewNop(),
		DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: 5 * time.Second,
		DialOptions: append([]grpc.DialOption{grpc.WithChainUnaryInterceptor(paceCall), grpc.WithChainStreamInterceptor(paceStream), grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: 5 * time.Second,
		}), grpc.WithContextDialer(c.names.GRPCDialer(members...)), grpc.WithAuthority(c.options.TLS.ServerName)}, c.secure...), // otherwise the client replaces the name by the member's host
	})
	if err == nil && !stopped() {
		_ = conn.Close()
		err = ctx.Err()
	}
	if err != nil {
		end()
		return nil, err
	}
	return conn, nil
}

// renewedTLS gives each handshake the current files, because gRPC reconnects by itself.
type renewedTLS struct {
	credentials.TransportCredentials
	settings certs.Client
}

func (r renewedTLS) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return credentials.NewTLS(r.settings.Config()).ClientHandshake(ctx, authority, conn)
}

func (r renewedTLS) Clone() credentials.TransportCredentials { return r }

// everything lets an answer be as large as etcd sends it.
func everything() grpc.CallOption { return grpc.MaxCallRecvMsgSize(math.MaxInt32) }

// get reads keys.
func (c *client) get(ctx context.Context, r *etcdserverpb.RangeRequest) (*etcdserverpb.RangeResponse, error) {
	conn, err := c.connect(ctx)
	if err != nil {
		return nil, c.upstream(ctx, conn, err, r.Key)
	}
	defer conn.calls.End()
	resp, err := etcdserverpb.NewKVClient(conn.ActiveConnection()).Range(clientv3.WithRequireLeader(ctx), r, everything())
	return resp, c.upstream(ctx, conn, err, r.Key)
}

// limit ends a call with the client, and after the configured time.
func (c *client) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.ctx, cancel)
	if c.options.Timeout > 0 {
		var timeout context.CancelFunc
		ctx, timeout = context.WithTimeout(ctx, c.options.Timeout)
		return ctx, func() { timeout(); stop(); cancel() }
	}
	return ctx, func() { stop(); cancel() }
}

// upstream wraps the reason why etcd has not answered a call with the context
// ctx, which asked for keys that begin with prefix. If etcd refuses the user,
// the next call logs in anew.
func (c *client) upstream(ctx context.Context, conn *connection, err error, prefix []byte) error {
	if err == nil {
		return nil
	}
	if _, wrapped := errors.AsType[*registry.UpstreamError](err); wrapped {
		return err
	}
	known := rpctypes.Error(err)
	up := &registry.UpstreamError{Registry: c.options.Name, Err: errors.New(said(err))}
	switch {
	case c.ctx.Err() != nil:
		up.Harmless, up.Err = true, errClosed
	case errors.Is(ctx.Err(), context.Canceled):
		up.Harmless, up.Err = true, ctx.Err()
	case errors.Is(ctx.Err(), context.DeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		up.Timeout = true
	case errors.Is(known, rpctypes.ErrPermissionDenied):
		return c.denied(prefix)
	case errors.Is(known, rpctypes.ErrCompacted):
		up.Err = errAgain
	case errors.Is(known, rpctypes.ErrUserEmpty):
		up.Err = fault.Mark(fault.Credential, errors.New("etcd asks who this is: username and password expected"))
	case errors.Is(known, rpctypes.ErrAuthFailed), errors.Is(known, rpctypes.ErrInvalidAuthToken):
		up.Err = fault.Mark(fault.Credential, fmt.Errorf("etcd refuses the user %q or the password", c.options.Username))
		c.forget(conn)
	}
	return up
}

// denied is the error of a user who may not read some keys. Etcd has answered,
// and may allow others.
func (c *client) denied(prefix []byte) error {
	return &registry.UpstreamError{Registry: c.options.Name, NameOnly: true, Err: fault.Mark(fault.Credential, fmt.Errorf(
		"the user %q may not read all keys that begin with %q: grant a role of this user the right to read this prefix", c.options.Username, prefix))}
}

// said returns what went wrong, without what gRPC writes around it.
func said(err error) string {
	text := status.Convert(err).Message()
	for _, frame := range []string{"latest balancer error: ", "connection error: desc = ", "transport: ", "Error while dialing: "} {
		if _, inner, found := strings.Cut(text, frame); found {
			text = strings.Trim(inner, `"`)
		}
	}
	return strings.TrimPrefix(text, "etcdserver: ")
}
