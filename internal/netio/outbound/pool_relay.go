package outbound

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"sync"

	"github.com/edgecache/edgecache/internal/netio/certs"
)

// A proxy reads a response only as fast as its client does. Over HTTP/1.1, TCP then slows the server down, and
// its window grows only for a client that is fast. Over HTTP/2, net/http holds a whole window for each stream,
// and that has a fixed size: a large one fills the memory, and a small one slows down a distant server.

// relayWindow is how much of a response may wait for its client if the server has only HTTP/2.
const relayWindow = 256 << 10

// NewRelayPool returns a pool for responses that go on to clients. It asks by HTTP/1.1, unless a server refuses that.
// open returns a new result of [Transport].
func NewRelayPool(open func() *http.Transport, secure certs.Client) *Pool {
	usual, other := open(), open()
	p := NewPool(usual, secure)
	usual.Protocols, usual.TLSClientConfig.NextProtos = new(http.Protocols), []string{"http/1.1"}
	usual.Protocols.SetHTTP1(true)
	other.HTTP2.MaxReceiveBufferPerStream = relayWindow
	p.multiplexed = &multiplexed{Pool: NewPool(other, secure)}
	p.multiplexed.UseNames(p.Names())
	return p
}

// multiplexed has the connections to the servers that have only HTTP/2.
type multiplexed struct {
	*Pool
	hosts sync.Map // the set of those that have refused HTTP/1.1
}

// ifNeeded sends a request with send, unless its server refuses HTTP/1.1. That happens before anything is sent.
// The body must still be readable after its Close.
func (m *multiplexed) ifNeeded(req *http.Request, send func(*http.Request) (*http.Response, error)) (*http.Response, error) {
	if _, known := m.hosts.Load(req.URL.Host); !known {
		if resp, err := send(req); !refusesProtocols(err) {
			return resp, err
		}
		m.hosts.Store(req.URL.Host, true)
	}
	return m.RoundTrip(req)
}

// refusesProtocols reports whether a handshake has ended with the alert no_application_protocol (RFC 7301).
func refusesProtocols(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error" && op.Err.Error() == tls.AlertError(120).Error()
}
