package dns

import (
	"context"
	"net"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// listen opens a socket for each processor. The kernel divides the clients among
// them.
func listen(address string) (sockets []*net.UDPConn, err error) {
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var set error
		err := c.Control(func(fd uintptr) { set = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) })
		if err == nil {
			err = set
		}
		return err
	}}
	for range runtime.GOMAXPROCS(0) {
		c, err := config.ListenPacket(context.Background(), "udp", address)
		if err != nil {
			return sockets, err
		}
		sockets = append(sockets, c.(*net.UDPConn))
	}
	return sockets, nil
}
