package outbound

import (
	"math"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// setUserTimeout ignores errors: if the kernel refuses the option, keepalives
// still end a dead idle connection.
func setUserTimeout(conn syscall.RawConn, timeout time.Duration) error {
	return conn.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(min(timeout.Milliseconds(), math.MaxInt32)))
	})
}
