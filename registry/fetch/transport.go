package fetch

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const maxRedirects = 3

var errRedirect = errors.New("redirect refused")

// Plain returns a transport for Options.Plain. It has at most conns connections
// to one host, whether in use or idle. The caller must close its idle
// connections.
func Plain(conns int) *http.Transport {
	return outbound.Transport(outbound.TransportOptions{Conns: conns})
}

// Guarded returns a transport for Options.Transport that calls admit right
// before each connection, and connects only if that returns nil. admit gets the
// host of the request and the address to which it resolved, both with a port.
// The transport uses no proxy, because a proxy would resolve the host itself. A
// nil resolver is that of the system.
func Guarded(conns int, resolver *net.Resolver, admit func(host, address string) error) *http.Transport {
	return outbound.Transport(outbound.TransportOptions{Conns: conns, Resolver: resolver, Admit: admit})
}

// A transport has a client's own connections.
type transport struct {
	pool   *outbound.Pool
	inline map[server]*outbound.Inline
}

type server struct{ scheme, host string }

func newTransport(pool *outbound.Pool, o *Options, addresses []address) *transport {
	t := &transport{pool, map[server]*outbound.Inline{}}
	for _, a := range addresses {
		// Only net/http can share connections, bound them, and choose a proxy for each request.
		if shared := o.Plain != nil && a.url.Scheme == "http"; !shared && o.MaxConns == 0 && o.Proxy == nil {
			t.inline[server{a.url.Scheme, a.url.Host}] = outbound.NewInline(pool, a.url)
		}
	}
	return t
}

func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if inline := t.inline[server{req.URL.Scheme, req.URL.Host}]; inline != nil {
		return inline.RoundTrip(req)
	}
	return t.pool.RoundTrip(req)
}

func (t *transport) CloseIdleConnections() {
	t.pool.CloseIdleConnections()
	for _, inline := range t.inline {
		inline.CloseIdleConnections()
	}
}

// counted returns a dial function that keeps the number of open connections.
func counted(dial func(ctx context.Context, network, addr string) (net.Conn, error), open *atomic.Int32) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		open.Add(1)
		return &countedConn{conn, sync.OnceFunc(func() { open.Add(-1) })}, nil
	}
}

type countedConn struct {
	net.Conn
	closed func()
}

// SyscallConn lets an [outbound.Inline] check an idle connection.
func (c *countedConn) SyscallConn() (syscall.RawConn, error) {
	return c.Conn.(syscall.Conn).SyscallConn()
}

func (c *countedConn) Close() error {
	defer c.closed()
	return c.Conn.Close()
}

// checkRedirect allows a few redirects within the same origin, so that
// credentials never reach another one.
func checkRedirect(req *http.Request, via []*http.Request) error {
	if err := checkAnyRedirect(req, via); err != nil {
		return err
	}
	if !sameOrigin(req.URL, via[0].URL) {
		return fmt.Errorf("%w: it leads from %s to %s", errRedirect, origin(via[0].URL), origin(req.URL))
	}
	return nil
}

// checkAnyRedirect allows a few redirects to any origin. Another origin gets no
// credentials, and does not learn which URL led to it.
func checkAnyRedirect(req *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects {
		return fmt.Errorf("%w: more than %d in a row", errRedirect, maxRedirects)
	}
	if !sameOrigin(req.URL, via[0].URL) {
		req.Header.Del("Authorization")
		req.Header.Del("Referer")
	}
	return nil
}

func sameOrigin(a, b *url.URL) bool { return origin(a) == origin(b) }

func origin(u *url.URL) string {
	port := u.Port()
	if port == "" {
		port = "80"
		if u.Scheme == "https" {
			port = "443"
		}
	}
	return u.Scheme + "://" + net.JoinHostPort(strings.ToLower(u.Hostname()), port)
}
