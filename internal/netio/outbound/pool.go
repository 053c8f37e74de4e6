package outbound

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/netio/certs"
)

// A Pool is a transport that repeats a read at most once, and a write never (RFC 9110, section 9.2.2).
//
// If a connection that was idle ends without a response, an [http.Transport] tries the next one, so a request
// that kills its server's worker kills one for each idle connection. A Pool repeats the request on a new
// connection instead, because the other idle ones may be dead too. It also keeps the answer to an upload that was not read,
// and follows renewed certificates and authorities, and host names that move.
type Pool struct {
	*http.Transport
	renewing    *renewing
	dial        func(ctx context.Context, network, host string) (net.Conn, error)
	multiplexed *multiplexed // see [NewRelayPool]; nil: each server chooses the protocol
}

type sentKey struct{}

var errSent = errors.New("the request was sent before")

// NewPool takes over a result of [Transport] that is unused so far. Its DialContext must not change afterwards,
// nor its Proxy, which is the only hook which can refuse an attempt.
func NewPool(t *http.Transport, secure certs.Client) *Pool {
	proxy := t.Proxy
	if proxy == nil {
		proxy = http.ProxyURL(nil)
	}
	t.Proxy = func(req *http.Request) (*url.URL, error) {
		if sent, ok := req.Context().Value(sentKey{}).(*atomic.Bool); ok && sent.Load() {
			return nil, errSent
		}
		return proxy(req)
	}
	p := &Pool{Transport: t, renewing: newRenewing(t, secure)}
	dial := t.DialContext
	p.dial = func(ctx context.Context, network, host string) (net.Conn, error) {
		return dial(withNames(ctx, p.Names()), network, host)
	}
	t.DialContext = p.dialForUploads
	return p
}

// RoundTrip implements [http.RoundTripper].
func (p *Pool) RoundTrip(req *http.Request) (*http.Response, error) {
	if p.multiplexed != nil {
		return p.multiplexed.ifNeeded(req, p.send)
	}
	return p.send(req)
}

// CloseIdleConnections closes the connections that are not in use.
func (p *Pool) CloseIdleConnections() {
	if p.renewing.closeIdle(); p.multiplexed != nil {
		p.multiplexed.CloseIdleConnections()
	}
}

func (p *Pool) send(req *http.Request) (*http.Response, error) {
	switch req.Method {
	case "", http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
	default:
		return p.renewing.roundTrip(unrepeatable(req))
	}
	sent := new(atomic.Bool)
	trace := &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }}
	resp, err := p.renewing.roundTrip(req.WithContext(httptrace.WithClientTrace(context.WithValue(req.Context(), sentKey{}, sent), trace)))
	switch err {
	case errSent:
		return p.repeat(req)
	case nil:
		resp.Request = req // a request made from the copy would count as sent
	}
	return resp, err
}

// repeat sends a request on a connection of its own. net/http repeats nothing that fails on a new connection.
func (p *Pool) repeat(req *http.Request) (_ *http.Response, err error) {
	// The transport of another Pool may have handed the request on, with its own mark.
	if req = req.WithContext(context.WithValue(req.Context(), sentKey{}, nil)); req.GetBody != nil {
		if req.Body, err = req.GetBody(); err != nil {
			return nil, err
		}
	}
	single := p.renewing.transport(req, renewalCheck).Clone()
	single.DisableKeepAlives = true
	return single.RoundTrip(req)
}

// unrepeatable spells in lower case the headers for which net/http would repeat a write. The server still gets them.
func unrepeatable(req *http.Request) *http.Request {
	for _, name := range []string{"Idempotency-Key", "X-Idempotency-Key"} {
		if lines, ok := req.Header[name]; ok {
			req = req.Clone(req.Context())
			delete(req.Header, name)
			req.Header[strings.ToLower(name)] = lines
		}
	}
	return req
}
