package transport

import (
	"net"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A clearing listener notes when the deadline of one of its connections is cleared.
type clearing struct {
	net.Listener
	cleared atomic.Bool
}

type clearingConn struct {
	net.Conn
	listener *clearing
}

func (l *clearing) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return clearingConn{c, l}, err
}

func (c clearingConn) SetDeadline(t time.Time) error {
	c.listener.cleared.Store(t.IsZero())
	return c.Conn.SetDeadline(t)
}

// handshake leaves a deadline on an accepted connection. If it stayed, every stream
// would end after three seconds.
func TestGRPCClearsTheDeadlineOfAnAcceptedConnectionAfterItsGreeting(t *testing.T) {
	t.Parallel()
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, server := &clearing{Listener: tcp}, grpc.NewServer()
	go server.Serve(l)
	defer server.Stop()
	client, err := grpc.NewClient("passthrough:///"+tcp.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	client.Connect()
	testkit.Until(t, "the deadline is cleared", l.cleared.Load)
}
