package node

import (
	"net"
	"sync/atomic"
	"time"
)

// A lentSocket is a listener whose Close leaves the socket open. So a reload can hand
// a port to another mirror, and cannot lose it to another process on the way.
type lentSocket struct {
	*net.TCPListener
	closed atomic.Bool
}

// lend must wait until the last borrower's Accept has returned.
func lend(socket *net.TCPListener) net.Listener {
	_ = socket.SetDeadline(time.Time{}) // it fails only if the socket is closed, as Accept then does
	return &lentSocket{TCPListener: socket}
}

func (l *lentSocket) Accept() (net.Conn, error) {
	c, err := l.TCPListener.Accept()
	if err != nil && l.closed.Load() {
		return nil, net.ErrClosed
	}
	return c, err
}

func (l *lentSocket) Close() error {
	if l.closed.Swap(true) {
		return nil
	}
	return l.SetDeadline(time.Unix(1, 0))
}
