package socket_test

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/internal/netio/socket"
	"github.com/edgecache/edgecache/internal/testkit"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func listen(t *testing.T) net.Listener {
	l := must(socket.Listen("127.0.0.1:0", false))
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// dial sends one byte, without which Accept would wait for a second.
func dial(t *testing.T, l net.Listener) *net.TCPConn {
	client := must(net.Dial("tcp", l.Addr().String())).(*net.TCPConn)
	t.Cleanup(func() { _ = client.Close() })
	_ = client.SetDeadline(time.Now().Add(testkit.Patience))
	must(client.Write([]byte{0}))
	return client
}

// connect returns both ends of a connection on which nothing is left to read.
func connect(t *testing.T, l net.Listener) (*socket.Conn, *net.TCPConn) {
	client := dial(t, l)
	server := must(l.Accept()).(*socket.Conn)
	t.Cleanup(func() { _ = server.Close() })
	_ = server.SetDeadline(time.Now().Add(testkit.Patience))
	must(server.Read(make([]byte, 2)))
	return server, client
}

func TestConnectionsInheritTheirOptions(t *testing.T) {
	for _, standard := range []bool{false, true} {
		l := must(socket.Listen("127.0.0.1:0", standard))
		defer l.Close()
		client := dial(t, l)
		accepted := must(l.Accept())
		defer accepted.Close()
		if _, is := accepted.(*net.TCPConn); is != standard {
			t.Errorf("standard is %t, and the connection is a %T", standard, accepted)
		}
		if accepted.RemoteAddr().String() != client.LocalAddr().String() || accepted.LocalAddr().String() != l.Addr().String() {
			t.Errorf("%s to %s, want %s to %s", accepted.RemoteAddr(), accepted.LocalAddr(), client.LocalAddr(), l.Addr())
		}
		var got [5]int
		err := must(accepted.(syscall.Conn).SyscallConn()).Control(func(fd uintptr) {
			got[0] = must(unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_KEEPALIVE))
			for i, option := range []int{unix.TCP_KEEPIDLE, unix.TCP_KEEPINTVL, unix.TCP_KEEPCNT, unix.TCP_NODELAY} {
				got[i+1] = must(unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, option))
			}
		})
		if want := [5]int{1, 15, 15, 9, 1}; got != want || err != nil {
			t.Errorf("keep-alive, its idle time, interval and probes, and no-delay are %v, want %v: %v", got, want, err)
		}
	}
}

func TestAServerMaySpeakFirst(t *testing.T) {
	t.Parallel()
	l := listen(t)
	defer must(net.Dial("tcp", l.Addr().String())).Close()
	defer time.AfterFunc(testkit.Patience, func() { _ = l.Close() }).Stop()
	accepted, err := l.Accept()
	if err != nil {
		t.Fatalf("a silent client is not accepted: %v", err)
	}
	_ = accepted.Close()
}

func TestConnectionsOutliveTheirListener(t *testing.T) {
	l := listen(t)
	server, client := connect(t, l)
	accepted := make(chan error)
	go func() {
		_, err := l.Accept()
		accepted <- err
	}()
	_ = l.Close()
	if err := <-accepted; !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept: %v, want %v", err, net.ErrClosed)
	}
	woken := park(server)
	must(client.Write([]byte("late")))
	await(t, woken)
	if got := must(io.ReadAll(io.LimitReader(server, 4))); string(got) != "late" {
		t.Errorf("read %q", got)
	}
	_ = server.Close()
	await(t, park(server)) // although the poller has ended
}

func TestAcceptGoesOnAfterTheDescriptorsRanOut(t *testing.T) {
	l := listen(t)
	old, oldClient := connect(t, l)
	dial(t, l)
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	restore := func() { _ = syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit) }
	defer restore()
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Accept(); !errors.Is(err, syscall.EMFILE) {
		t.Errorf("Accept: %v, want %v", err, syscall.EMFILE)
	}
	woken := park(old)
	must(oldClient.Write([]byte("x")))
	await(t, woken)
	restore()
	_ = must(l.Accept()).Close() // no new event tells of this one
}
