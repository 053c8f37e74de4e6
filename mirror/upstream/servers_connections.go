package upstream

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
)

// writesIdle is how long a connection for writes may be idle. Many servers close one after
// 2 to 5 s. A request that is sent at that moment fails, and only a read can be repeated.
const writesIdle = time.Second

// connections are the transport to one server of the origin.
type connections struct {
	base    *url.URL
	service string // the host that stands for the service of which the server is an instance; "": it is none
	mark    string // see [loopHeader]
	reads   *outbound.Inline
	writes  *outbound.Pool
}

func (s *Source) connect(base *url.URL, secure certs.Client, timeout time.Duration) *connections {
	c, admit, proxy := &connections{base: base}, s.hosts.unnamed.watchOrigin([]*url.URL{base}), http.ProxyFromEnvironment
	if s.options.Service != nil { // a proxy would connect to the name in Host
		c.service, c.mark, admit, proxy = s.base.Host, s.reads.service.mark, unlessLinkLocal(admit), nil
	}
	open := func() *http.Transport {
		t := outbound.Transport(outbound.TransportOptions{Admit: admit, Pause: timeout})
		t.Proxy = proxy
		t.DisableCompression = true // bodies are stored as they came
		t.ResponseHeaderTimeout = timeout
		return t
	}
	reads := outbound.NewRelayPool(open, secure)
	c.reads = outbound.NewInline(reads, base)
	c.writes = outbound.NewRelayPool(open, secure)
	c.writes.UseNames(reads.Names()) // so that reads leave a server as soon as a write has
	c.writes.IdleConnTimeout = writesIdle
	return c
}

// unlessLinkLocal keeps whoever can register an instance from publishing a cloud's metadata service.
func unlessLinkLocal(admit func(host, address string) error) func(host, address string) error {
	return func(host, address string) error {
		if to, err := netip.ParseAddrPort(address); err == nil && to.Addr().IsLinkLocalUnicast() {
			return fmt.Errorf("%s is a link-local address, which no instance may have", to.Addr())
		}
		return admit(host, address)
	}
}

// send is the last [step].
func (c *connections) send(req *request) (resp response, err error) {
	out := *req
	if c.service != "" {
		out.fields = append(slices.Clip(req.fields), mirror.Field{Name: loopHeader, Value: c.mark})
		out.url, out.host = moved(*req.url, c.base, c.base), cmp.Or(req.host, c.service)
	}
	var transport http.RoundTripper = c.writes
	if req.onlyReads() {
		transport = c.reads
	}
	if err = outbound.ErrDeclined; req.isPlainRead() && !req.closes {
		resp.Reply, err = c.reads.Relay(req.ctx, &outbound.Read{Method: out.method, Target: out.url.RequestURI(), Host: out.authority(), Fields: out.fields})
	}
	if err == outbound.ErrDeclined {
		resp.Reply, err = outbound.Replied(transport.RoundTrip(out.spelled()))
	}
	resp.to = req
	return resp, err
}

// RoundTrip implements [http.RoundTripper], for the checks of servers.
func (c *connections) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := c.send(requestOf(req, nil))
	return outbound.Responded(resp.Reply, err)
}

// CloseIdleConnections closes those that are not in use.
func (c *connections) CloseIdleConnections() {
	c.reads.CloseIdleConnections()
	c.writes.CloseIdleConnections()
}
