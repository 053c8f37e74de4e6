package outbound

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"syscall"
	"time"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/certs"
)

const (
	connectTimeout = 5 * time.Second
	// userTimeout is how long a peer may acknowledge nothing before the
	// connection ends. Without this limit, a long poll on a half-open
	// connection would wait for ever.
	userTimeout       = 30 * time.Second
	idleTimeout       = 90 * time.Second
	maxIdlePerAddress = 512 // one connection for each long poll
	maxHeaderBytes    = 64 << 10
)

// TransportOptions configure a [Transport].
type TransportOptions struct {
	Conns    int           // the most connections to one host, whether in use or idle; 0: unlimited
	Idle     int           // the most idle connections to all hosts together; 0: unlimited
	Resolver *net.Resolver // nil: the system's
	Pause    time.Duration // how long a peer may take nothing of a request, if that is more than usual

	// Admit is called right before each connection, which is made only if it
	// returns nil. So a name that resolves to another address the next time cannot
	// get past it. It gets the host of the request and the address to which that
	// resolved, both with a port. nil admits all.
	Admit func(host, address string) error

	// Tunnel chooses an HTTP proxy for each connection, which leads to an address that
	// Admit has seen. It needs Admit. nil: none.
	Tunnel Proxy

	// Names follows the connections of [Dial]. A [Pool] has its own. nil: nobody follows them.
	Names *Names
}

// Transport returns a transport that shares nothing. The caller must close its
// idle connections. It takes proxies from the environment, except with Admit,
// because a proxy would resolve the host itself. A [Pool] gives it its TLS settings.
func Transport(o TransportOptions) *http.Transport {
	t := &http.Transport{
		DialContext:            o.dial,
		TLSHandshakeTimeout:    connectTimeout,
		ForceAttemptHTTP2:      true,
		HTTP2:                  &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: 15 * time.Second},
		MaxConnsPerHost:        o.Conns,
		MaxIdleConns:           o.Idle,
		MaxIdleConnsPerHost:    maxIdlePerAddress,
		IdleConnTimeout:        idleTimeout,
		MaxResponseHeaderBytes: maxHeaderBytes,
	}
	if o.Admit == nil {
		t.Proxy = http.ProxyFromEnvironment
	}
	return t
}

type callerKey struct{}

// WithDials returns a context for a request whose dials end with ctx. Otherwise a
// transport goes on dialing in a goroutine that nobody waits for.
func WithDials(ctx context.Context) context.Context {
	return context.WithValue(ctx, callerKey{}, ctx)
}

// Dial opens a TCP connection as a [Transport] with these options would, without TLS.
func Dial(ctx context.Context, o TransportOptions, host string) (net.Conn, error) {
	return o.dial(ctx, "tcp", host)
}

func (o TransportOptions) dial(ctx context.Context, _, host string) (net.Conn, error) {
	if caller, ok := ctx.Value(callerKey{}).(context.Context); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(caller, cancel)()
	}
	if names, ok := ctx.Value(namesKey{}).(*Names); ok {
		o.Names = names
	} else if o.Names == nil {
		o.Names = new(Names)
	}
	var proxy *url.URL
	if o.Tunnel != nil {
		proxy = o.Tunnel(host)
	}
	d := net.Dialer{
		Timeout:         connectTimeout,
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 4},
		Resolver:        o.Resolver,
		Control: func(_, address string, conn syscall.RawConn) error {
			if o.Admit != nil && proxy == nil { // the operator chose the proxy, and tunnel checks what lies behind it
				if err := o.Admit(host, address); err != nil {
					return err
				}
			}
			return setUserTimeout(conn, max(userTimeout, o.Pause))
		},
	}
	if proxy != nil {
		return o.tunnel(ctx, &d, proxy, host)
	}
	return o.Names.Dial(ctx, &d, host)
}

// A ThirdParty is the transport for URLs that somebody else than the operator
// wrote, such as those in a catalogue.
//
// The client certificate and the server name apply only to origins that the
// operator has granted. Otherwise whoever writes the catalogue could learn who the
// node is, and could have it log in wherever its certificate is accepted.
type ThirdParty struct {
	grants          []allowlist.Grant
	granted, others *Pool
}

// NewThirdParty returns a transport for the grants of the key `allow`. o must have Admit.
func NewThirdParty(o TransportOptions, secure certs.Client, grants []allowlist.Grant) *ThirdParty {
	anonymous := certs.Client{Authorities: secure.Authorities}
	t := &ThirdParty{grants: grants, granted: NewPool(Transport(o), secure), others: NewPool(Transport(o), anonymous)}
	t.others.UseNames(t.Names())
	return t
}

// Names returns those of all its connections.
func (t *ThirdParty) Names() *Names { return t.granted.Names() }

// RoundTrip implements [http.RoundTripper].
func (t *ThirdParty) RoundTrip(req *http.Request) (*http.Response, error) {
	if allowlist.Covered(t.grants, req.URL) {
		return t.granted.RoundTrip(req)
	}
	return t.others.RoundTrip(req)
}

// CloseIdleConnections closes the connections that are not in use.
func (t *ThirdParty) CloseIdleConnections() {
	t.granted.CloseIdleConnections()
	t.others.CloseIdleConnections()
}
