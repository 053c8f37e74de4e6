package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"github.com/edgecache/edgecache/internal/netio/framecodec"
)

// Dial opens a stream to a peer. It returns after Opened, or with the reason
// why there is no stream, which the caller logs. When it has returned, ctx has no
// effect on the stream.
func (t *Transport) Dial(ctx context.Context, address string) error {
	if err := t.dial(ctx, address); err != nil {
		return fmt.Errorf("peer %s: %w", address, err)
	}
	return nil
}

func (t *Transport) dial(ctx context.Context, address string) error {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		return ErrClosed
	}
	t.wg.Add(1) // under the lock, so that Close waits for it
	t.mu.Unlock()
	result := make(chan error, 1)
	go func() {
		defer t.wg.Done()
		if err := t.run(ctx, address, result); err != nil {
			result <- err
		}
	}()
	return <-result
}

// run opens a stream and serves it until it ends. It returns an error if the
// stream cannot be opened, and sends nil on opened if it can.
func (t *Transport) run(ctx context.Context, address string, opened chan<- error) error {
	raw, err := t.connect(ctx, address)
	if err != nil {
		return err
	}
	defer raw.Close()
	t.countOpening(address, 1)
	settled := sync.OnceFunc(func() { t.countOpening(address, -1) })
	defer settled()
	conn, err := t.handshake(ctx, raw, true)
	if err != nil {
		return err
	}
	client, err := newClient(raw, conn)
	if err != nil {
		return err
	}
	defer client.Close()
	life, cancel := context.WithCancel(context.Background())
	defer cancel()
	s := t.newStream(raw.RemoteAddr(), address, func() { cancel(); raw.Close() })
	s.keys, s.certified, s.local = conn.keys, conn.certified(), raw.LocalAddr()
	if err := t.add(s); err != nil {
		return err
	}
	defer t.remove(s)
	stop := context.AfterFunc(ctx, func() { s.fail(context.Cause(ctx)) })
	defer stop()
	late := time.AfterFunc(setupTimeout, func() { s.fail(errNoHello) })
	defer late.Stop()
	desc := &service.Streams[0]
	if s.link, err = client.NewStream(life, desc, method); err != nil {
		return s.because(err)
	}
	if err := s.open(); err != nil {
		return err
	}
	late.Stop()
	stop()
	settled()
	opened <- nil
	s.serve()
	return nil
}

// Opening reports whether a call of [Transport.Dial] has connected to an address,
// and still waits for the handshake or the hello.
func (t *Transport) Opening(address string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.opening[address] > 0
}

func (t *Transport) countOpening(address string, by int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.opening[address] += by; t.opening[address] == 0 {
		delete(t.opening, address)
	}
}

// Probe finds out whether there is a peer at an address, and whether both ends
// would let each other in. It opens no stream, so the peer does not take this
// node for a member.
func (t *Transport) Probe(ctx context.Context, address string) error {
	raw, err := t.connect(ctx, address)
	if err == nil {
		var conn *proven
		if conn, err = t.handshake(ctx, raw, true); err == nil {
			return conn.Close()
		}
	}
	return fmt.Errorf("peer %s: %w", address, err)
}

// connect connects to a peer. If the address resolves to one where nothing
// would protect the connection, it fails before it connects.
func (t *Transport) connect(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	dialer := net.Dialer{
		Timeout: setupTimeout,
		Control: func(_, resolved string, _ syscall.RawConn) error { return t.options.permits(resolved) },
	}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil && t.ctx.Err() != nil {
		return nil, ErrClosed
	}
	return conn, err
}

// newClient returns a client that uses this one connection and never dials
// again.
func newClient(raw, conn net.Conn) (*grpc.ClientConn, error) {
	var used atomic.Bool
	return grpc.NewClient("passthrough:///"+raw.RemoteAddr().String(),
		grpc.WithTransportCredentials(credential{dialed: conn}),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			if used.Swap(true) {
				return nil, io.EOF
			}
			return raw, nil
		}),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(framecodec.Codec{MaxFrames: maxQueue}), grpc.MaxCallRecvMsgSize(maxMessage)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingAfter, Timeout: 2 * time.Second}),
		grpc.WithAuthority("edgecache"),
		grpc.WithIdleTimeout(0),
		grpc.WithDisableRetry(),
		grpc.WithDisableServiceConfig(),
	)
}

var errNoHello = fmt.Errorf("%w: no hello within %v", ErrNotAPeer, setupTimeout)

var errSlow = errors.New("closed before the peer took all that was sent")
