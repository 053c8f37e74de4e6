package transport

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"time"
)

// guestTimeout is the limit for the first bytes. A guest may be far away, behind a proxy that is near.
const guestTimeout = 10 * time.Second

// errMute is no refusal, because the health check of a balancer for guests ends that way.
var errMute = errors.New("the client has sent nothing")

// Guests are the clients of another protocol on the port for streams. The transport
// hands their connections over before it has said anything, so they get none of its
// certificates, labels or streams.
type Guests struct {
	Protocol string // what they ask for in the TLS handshake
	// Serve takes a connection of which nothing seems to have been read, and must not
	// wait. Deadlines that it sets at once may be removed.
	Serve func(net.Conn)
}

// asksFor reports whether a client begins a TLS handshake for a protocol. Reading from
// the returned connection begins with the first byte again.
func asksFor(raw net.Conn, protocol string) (_ *replaying, asks bool) {
	peek := &peeking{Conn: raw}
	_ = tls.Server(peek, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		asks = slices.Contains(hello.SupportedProtos, protocol)
		return nil, io.EOF
	}}).Handshake() // the real handshake meets any other error again
	return &replaying{raw, peek.read}, asks
}

// A peeking connection keeps what was read, and writes nothing.
type peeking struct {
	net.Conn
	read []byte
}

func (p *peeking) Read(b []byte) (int, error) {
	n, err := p.Conn.Read(b)
	p.read = append(p.read, b[:n]...)
	return n, err
}

func (p *peeking) Write(b []byte) (int, error) { return len(b), nil }

type replaying struct {
	net.Conn
	first []byte
}

func (r *replaying) Read(b []byte) (int, error) {
	if len(r.first) == 0 {
		r.first = nil
		return r.Conn.Read(b)
	}
	n := copy(b, r.first)
	r.first = r.first[n:]
	return n, nil
}
