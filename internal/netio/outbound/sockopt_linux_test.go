package outbound_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
)

// full returns the address of a listener whose backlog is full. A connection to
// it hangs, as if the host were unplugged.
func full(t *testing.T) string {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	if err := errors.Join(unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), unix.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	bound, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	addr := fmt.Sprintf("127.0.0.1:%d", bound.(*unix.SockaddrInet4).Port)
	timeout := testkit.Patience // the backlog has room for the first connection
	for range 8 {
		conn, err := net.DialTimeout("tcp", addr, timeout)
		if err != nil {
			return addr
		}
		timeout = 200 * time.Millisecond
		t.Cleanup(func() { conn.Close() })
	}
	t.Skip("this kernel accepts connections beyond a full backlog")
	return ""
}

// A dial that ended by its own time limit would not report a cancellation.
func TestADialThatHangsEndsWithItsCaller(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	transport := outbound.Transport(outbound.TransportOptions{Admit: func(string, string) error { cancel(); return nil }})
	ended := make(chan error, 1)
	under := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := under(ctx, network, addr)
		ended <- err
		return conn, err
	}
	req, err := http.NewRequestWithContext(outbound.WithDials(ctx), http.MethodGet, "http://"+full(t), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := transport.RoundTrip(req); !errors.Is(err, context.Canceled) {
		t.Fatalf("the request ended with %v", err)
	}
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("the dial ended with %v, and not with its caller", err)
	}
}

// The kernel counts a peer that takes nothing of an upload as one that acknowledges nothing.
func TestConnectionsHaveAUserTimeoutThatAllowsTheirPause(t *testing.T) {
	for pause, want := range map[time.Duration]int{0: 30_000, time.Second: 30_000, 2 * time.Minute: 120_000} {
		if got := userTimeoutWith(t, pause); got != want {
			t.Errorf("a pause of %s: got a user timeout of %d ms, want %d", pause, got, want)
		}
	}
}

func userTimeoutWith(t *testing.T, pause time.Duration) int {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := outbound.Transport(outbound.TransportOptions{Pause: pause}).DialContext(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var got int
	if ctlErr := raw.Control(func(fd uintptr) {
		got, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
	}); ctlErr != nil || err != nil {
		t.Skipf("this kernel does not tell the user timeout: %v %v", ctlErr, err)
	}
	return got
}
