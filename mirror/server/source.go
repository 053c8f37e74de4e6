package server

import (
	"errors"
	"net"

	"github.com/edgecache/edgecache/internal/netio/socket"
	"github.com/edgecache/edgecache/internal/netio/stall"
)

// mostHandshake is the size of the largest message in a handshake of TLS.
const mostHandshake = 64 << 10

// A source is a connection's socket. It does not wait for a request if the connection can be parked. While it
// waits for the rest of one, the client counts against the budget for stalls. It belongs to whoever reads.
type source struct {
	net.Conn
	of *conn

	owed     owed
	received int           // bytes of that
	account  *stall.Client // nil: it has never been needed
}

// owed says what the node holds while it waits for a part of a request. The zero value stands for no such part.
type owed struct {
	buffers int  // their bytes
	keeps   int  // how many of the bytes that come stay in memory
	usual   bool // healthy clients take their time for it too
}

// expect begins another part.
func (s *source) expect(o owed) {
	s.owed, s.received = o, 0
	s.account.Restart()
}

func (s *source) Read(b []byte) (n int, err error) {
	switch {
	case s.of.socket != nil && s.of.awaiting:
		return s.of.socket.TryRead(b)
	case s.owed == owed{}:
		return s.Conn.Read(b)
	}
	n, err = s.readOwed(b)
	s.received += n
	return n, err
}

func (s *source) readOwed(b []byte) (n int, err error) {
	if s.of.socket != nil {
		if n, err := s.of.socket.TryRead(b); !errors.Is(err, socket.ErrWouldBlock) {
			return n, err
		}
	}
	if s.account == nil {
		s.account = s.of.limits.Stalls.Client(s.Conn)
	}
	bytes := s.owed.buffers + 2*min(s.received, s.owed.keeps) // buffers grow by doubling
	if s.owed.usual {
		s.account.WaitLong(func() int { return bytes })
	} else {
		s.account.Wait(bytes)
	}
	defer func() { s.account.Done(n) }()
	return s.Conn.Read(b)
}
