package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// A Client asks one registry. It is safe for concurrent use.
type Client struct {
	options   Options
	addresses []address
	transport *transport // nil: that of the options makes the requests
	http      http.Client
	open      atomic.Int32 // number of the transport's connections
}

// New returns a client, or an error that names all mistakes in o. It opens no
// connection.
func New(o Options) (*Client, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	addresses, err := parseAddresses(o.Address)
	if err != nil {
		return nil, err
	}
	o.Servers = cmp.Or(o.Servers, outbound.NewServers(len(addresses)))
	if o.Transport != nil {
		o.Servers.CheckThrough(o.Transport, urlsOf(addresses))
		return &Client{options: o, addresses: addresses, http: http.Client{Transport: o.Transport, CheckRedirect: checkAnyRedirect}}, nil
	}
	var secure certs.Client
	if o.Config != nil {
		secure = *o.Config
	} else if secure, err = o.TLS.Load(o.Logger); err != nil {
		return nil, err
	}
	t := outbound.Transport(outbound.TransportOptions{Conns: o.MaxConns})
	if o.Proxy != nil {
		t.Proxy = o.Proxy
	}
	if o.Plain != nil {
		t.RegisterProtocol("http", o.Plain)
	}
	c := new(Client)
	t.DialContext = counted(t.DialContext, &c.open)
	own := newTransport(outbound.NewPool(t, secure), &o, addresses)
	c.options, c.addresses, c.transport, c.http = o, addresses, own, http.Client{Transport: own, CheckRedirect: checkRedirect}
	if o.Wrap != nil {
		c.http.Transport = o.Wrap(own)
	}
	o.Servers.CheckThrough(own.pool, urlsOf(addresses))
	return c, nil
}

func urlsOf(addresses []address) (urls []*url.URL) {
	for _, a := range addresses {
		urls = append(urls, a.url)
	}
	return urls
}

// busyFor is how long Close waits for connections in use.
const busyFor = 50 * time.Millisecond

// Close closes idle connections. A connection in use closes when its Get
// returns. If it speaks HTTP/2 and a request on it was just cancelled, it is in
// use for a moment longer, for which Close waits.
func (c *Client) Close() {
	if c.transport == nil {
		return
	}
	c.transport.CloseIdleConnections()
	for end := time.Now().Add(busyFor); c.open.Load() > 0 && time.Now().Before(end); time.Sleep(time.Millisecond) {
		c.transport.CloseIdleConnections()
	}
}

// Address returns the base URL that the next Get tries first, without
// credentials.
func (c *Client) Address() string { return c.addresses[c.Servers().First()].url.String() }

// Servers returns what chooses among the addresses, for others who ask the same servers.
func (c *Client) Servers() *outbound.Servers { return c.options.Servers }

// Get asks the addresses in turn until one answers, and begins with the last
// one that worked. It goes on to the next address after a connection error, a
// timeout, a body that is cut short, a 429, or a status from 500 on. If the
// answer came from a cache in between, Get attests its age to the caller of the
// adapter, see [registry.Attest]. If a node of edgecache has nothing as young as
// the request's Cache-Control demands, Get takes what that node holds.
// Get counts its requests, so the caller needs no [registry.Pace].
//
// The error matches [registry.ErrNotModified] for a 304 and
// [registry.ErrNotFound] for a 404 or 410. With these errors Get also returns a
// Response, which has the status and the headers. Every other error is a
// [*registry.UpstreamError] without a Response: an outage, a timeout, or a body
// that is too large, cut short or wrongly compressed. That error is Harmless if
// ctx was cancelled.
func (c *Client) Get(ctx context.Context, r Request) (*Response, error) {
	key := registry.Key{Registry: c.options.Registry, Name: r.Name}
	ctx, end := c.options.Trace.Start(ctx, "upstream", key)
	resp, err := c.getOrHeld(ctx, &r)
	attest(ctx, resp)
	if resp != nil {
		end(nil)
	} else {
		end(err)
	}
	return resp, err
}

func (c *Client) get(ctx context.Context, r *Request) (*Response, error) {
	outbound.Pace(ctx)
	if r.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.Timeout)
		defer cancel()
	}
	only, err := c.absolute(r.Path)
	if err != nil {
		return nil, c.failed(err)
	}
	if only >= 0 {
		resp, err := c.attempt(ctx, r, only)
		if movesOn(err) {
			c.Servers().Leave(only)
		}
		return resp, err
	}
	var resp *Response
	var errs []error
	c.Servers().Try(ctx, func(share context.Context, at int) bool {
		if r.LongPoll {
			share = ctx
		}
		if len(errs) > 0 {
			outbound.Pace(share)
		}
		if resp, err = c.attempt(share, r, at); resp == nil && movesOn(err) {
			errs = append(errs, err)
			err = united(errs)
			return false
		}
		if len(errs) > 0 && at != c.Servers().First() && ctx.Err() == nil {
			c.options.Logger.Info("registry answers at another address",
				"registry", c.options.Registry, "address", c.addresses[at].url.String())
		}
		return true
	})
	return resp, err
}

// attempt asks one address.
func (c *Client) attempt(ctx context.Context, r *Request, at int) (*Response, error) {
	resp, err := c.ask(ctx, r, c.addresses[at])
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return nil, &registry.UpstreamError{Registry: c.options.Registry, Harmless: true, Err: ctx.Err()}
	}
	return resp, err
}

// absolute returns the position of the address that has the same origin as an
// absolute URL, or -1 if the path is relative.
func (c *Client) absolute(path string) (int, error) {
	if strings.HasPrefix(path, "/") && !strings.HasPrefix(path, "//") {
		return -1, nil
	}
	u, err := url.Parse(path)
	if err != nil || u.Host == "" || u.Scheme == "" {
		return 0, fmt.Errorf("path %q: a path with one leading slash or an absolute URL expected", excerpt([]byte(path)))
	}
	for i, a := range c.addresses {
		if sameOrigin(u, a.url) {
			return i, nil
		}
	}
	return 0, fmt.Errorf("URL on %s: that is not the origin of an address of this registry", origin(u))
}

// request builds the request for one address.
func (c *Client) request(ctx context.Context, r *Request, a address) (*http.Request, error) {
	full := r.Path
	if strings.HasPrefix(full, "/") {
		full = a.url.String() + full
	}
	u, err := url.Parse(full)
	if err != nil {
		return nil, fmt.Errorf("path %q: %w", excerpt([]byte(r.Path)), errors.Unwrap(err))
	}
	u.User, u.Fragment = nil, ""
	outbound.KeepEscapes(u)
	if len(r.Query) > 0 {
		u.RawQuery = strings.TrimPrefix(u.RawQuery+"&"+r.Query.Encode(), "&")
	}
	method, body := http.MethodGet, io.Reader(nil)
	if r.Form != nil {
		method, body = http.MethodPost, strings.NewReader(r.Form.Encode())
	}
	req, err := http.NewRequestWithContext(outbound.WithDials(ctx), method, u.String(), body)
	if err != nil {
		return nil, err
	}
	if r.Form != nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for k, v := range r.Header {
		req.Header[http.CanonicalHeaderKey(k)] = append([]string(nil), v...)
	}
	if r.ETag != "" {
		req.Header.Set("If-None-Match", r.ETag)
	}
	if r.LastModified != "" {
		req.Header.Set("If-Modified-Since", r.LastModified)
	}
	if a.user != nil {
		password, _ := a.user.Password()
		req.SetBasicAuth(a.user.Username(), password)
	}
	if c.options.Header != nil {
		c.options.Header(req.Header)
	}
	if c.options.Inject != nil {
		c.options.Inject(ctx, req.Header)
	}
	return req, nil
}
