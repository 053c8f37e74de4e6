package http

import (
	"crypto/tls"
	"errors"
	"net"

	"github.com/edgecache/edgecache/internal/netio/socket"
)

// A secureConn is the TLS connection within a conn. It keeps a pause from TLS, for which the end
// of input and Close would be final.
type secureConn struct {
	*tls.Conn
	under   *conn
	carrier struct{ net.Conn } // of TLS: under, or with HTTP/2 its socket
}

func newSecureConn(under *conn, config *tls.Config) *secureConn {
	s := &secureConn{under: under}
	s.carrier.Conn = under
	s.Conn = tls.Server(&s.carrier, config)
	return s
}

func (s *secureConn) Read(b []byte) (int, error) {
	s.under.awaited = len(b)
	n, err := s.Conn.Read(b)
	switch {
	case !errors.Is(err, socket.ErrWouldBlock):
		return n, err
	case n > 0:
		return n, nil
	}
	return 0, s.under.pause()
}

func (s *secureConn) Close() error {
	if s.under.paused {
		return nil
	}
	return s.Conn.Close()
}
