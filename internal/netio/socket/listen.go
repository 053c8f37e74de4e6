package socket

import (
	"context"
	"net"
	"runtime"
)

// ErrWouldBlock says that nothing has come that could be read. It is a timeout, so a TLS
// connection passes it on, and can be read again later.
var ErrWouldBlock error = wouldBlock{}

type wouldBlock struct{}

func (wouldBlock) Error() string   { return "nothing to read yet" }
func (wouldBlock) Timeout() bool   { return true }
func (wouldBlock) Temporary() bool { return true }

// Listen is [net.Listen] for TCP. On Linux it accepts each connection as a [*Conn], unless standard is set.
func Listen(address string, standard bool) (net.Listener, error) {
	config := listenConfig()
	l, err := config.Listen(context.Background(), "tcp", address)
	if err != nil || standard {
		return l, err
	}
	return adopt(l.(*net.TCPListener))
}

// WriteBuffers is [net.Buffers.WriteTo], which by itself needs a call for each buffer unless the
// connection is one of package net.
func WriteBuffers(to net.Conn, buffers *net.Buffers) (int64, error) {
	if c, ok := to.(*Conn); ok {
		return c.writeBuffers(*buffers)
	}
	return buffers.WriteTo(to)
}

// Discard drops what has come on a [*Conn] so far. Closing a socket with unread bytes resets it, and
// the peer may then lose what was written.
func Discard(from net.Conn) {
	if c, ok := from.(*Conn); ok {
		var unread [4 << 10]byte
		_, _ = c.TryRead(unread[:])
	}
}

// Shards returns into how many parts a port should divide whatever each request locks, so that
// no lock and no poller bounds many cores.
func Shards() int { return max(1, runtime.GOMAXPROCS(0)/2) }
