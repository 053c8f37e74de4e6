package http

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/internal/base/lowprio"
)

// peerGone reports whether the other side closed or reset a connection,
// whatever it sent before that was not read yet.
func peerGone(c net.Conn) bool {
	raw := rawOf(c)
	if raw == nil {
		return false
	}
	gone := false
	err := raw.Control(func(fd uintptr) {
		polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		n, err := unix.Poll(polled, 0)
		gone = err == nil && n > 0
	})
	return gone || err != nil
}

// rawOf returns nil for what is no socket.
func rawOf(c net.Conn) syscall.RawConn {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil
	}
	return raw
}

// unsentBytes is how much of an answer the kernel keeps of what the network has not
// taken yet. By itself it takes megabytes for each client that does not read.
const unsentBytes = 128 << 10

// limitUnsent holds a socket to unsentBytes.
func limitUnsent(c net.Conn) {
	if raw := rawOf(c); raw != nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, unsentBytes)
		})
	}
}

// writeAtOnce writes what the socket takes without waiting, and returns how much that was.
// The deadline of an earlier write does not matter.
func writeAtOnce(c net.Conn, b []byte) (n int) {
	if raw := rawOf(c); raw != nil {
		_ = raw.Control(func(fd uintptr) {
			n, _ = unix.Write(int(fd), b) // whoever writes the rest gets the error, too
		})
	}
	return max(n, 0)
}

// writeInTurn writes b to a socket. Each time that the socket takes bytes it
// waits for its turn, so that thousands of long answers do not stand before a
// short one in the queue of the scheduler. Waiting for the client needs no turn.
func writeInTurn(c net.Conn, b []byte, turns *turns) (n int, err error) {
	raw := rawOf(c)
	if raw == nil {
		return c.Write(b)
	}
	failed := raw.Write(func(fd uintptr) bool {
		turns.places <- struct{}{}
		defer turns.end(time.Now())
		defer lowprio.Begin()()
		for n < len(b) {
			var wrote int
			wrote, err = unix.Write(int(fd), b[n:])
			switch {
			case err == unix.EINTR:
			case err == unix.EAGAIN:
				err = nil
				return false
			case err != nil:
				return true
			default:
				n += wrote
			}
		}
		return true
	})
	if failed != nil {
		return n, failed
	}
	return n, err
}
