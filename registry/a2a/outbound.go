package a2a

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// maxConns is how many connections to one host may be open.
const maxConns = 16

// A place is where a document may be.
type place struct {
	url  *url.URL
	ours bool // the operator named it, and not a catalogue
}

// asked returns the URL without its user, whom requests send in a header.
func (p place) asked() string {
	u := *p.url
	u.User = nil
	return u.String()
}

// shown returns the URL for others than the operator. The query that somebody
// publishes in a catalogue is no secret.
func (p place) shown() string {
	if p.ours {
		return textfile.WithoutCredentials(p.asked())
	}
	return p.asked()
}

// transports make all requests of a source. Those to an origin that the
// operator named go there directly. All others are checked, also those that
// follow a redirect.
type transports struct {
	rules   *allowlist.Rules
	direct  *outbound.Pool
	guarded *outbound.ThirdParty
}

func newTransports(o *Options) (*transports, error) {
	granted, err := allowlist.ParseList("allow", o.Allow)
	if err != nil {
		return nil, err
	}
	secure, err := o.TLS.load(o.Logger)
	if err != nil {
		return nil, err
	}
	rules := allowlist.Public(granted)
	return &transports{
		rules:   rules,
		direct:  outbound.NewPool(outbound.Transport(outbound.TransportOptions{Conns: maxConns}), secure),
		guarded: outbound.NewThirdParty(outbound.TransportOptions{Conns: maxConns, Resolver: o.Resolver, Admit: rules.AllowAddress}, secure, granted),
	}, nil
}

func (t *transports) close() {
	t.direct.CloseIdleConnections()
	t.guarded.CloseIdleConnections()
}

// A route sends one request and the redirects that follow it.
type route struct {
	*transports
	from   place
	secret http.Header // the credentials for the origin of from
	left   bool        // a redirect has led to another origin, which may lead back to any path
}

// RoundTrip implements [http.RoundTripper].
func (r *route) RoundTrip(req *http.Request) (*http.Response, error) {
	home := allowlist.Same(req.URL, r.from.url)
	req = req.Clone(req.Context())
	if r.left = r.left || !home; r.left {
		req.Header.Del("Authorization")
		for name := range r.secret {
			req.Header.Del(name)
		}
	}
	if r.from.ours && home {
		return r.direct.RoundTrip(req)
	}
	if err := r.rules.AllowRequest(req.URL); err != nil {
		return nil, err
	}
	req.Host = req.URL.Host
	return r.guarded.RoundTrip(req)
}

// get asks for the document at a place.
func (s *Source) get(ctx context.Context, at place, credentials outbound.Credentials, limit int64, r fetch.Request) (*fetch.Response, error) {
	secret, err := credentials.Header()
	if err != nil {
		return nil, err
	}
	base := url.URL{Scheme: at.url.Scheme, User: at.url.User, Host: at.url.Host}
	c, err := fetch.New(fetch.Options{
		Registry: s.options.Name, Address: []string{base.String()}, MaxBytes: limit,
		Transport: &route{transports: s.transports, from: at, secret: secret}, Header: func(h http.Header) { maps.Copy(h, secret) },
		Trace: s.options.Trace, Inject: s.options.Inject, Logger: s.options.Logger,
	})
	if err != nil {
		return nil, err
	}
	r.Path = at.asked()
	if registry.IsReadThrough(ctx) {
		r.Header.Set("Cache-Control", "no-cache")
	}
	return c.Get(ctx, r)
}

// ofOne returns the error of a request as one that concerns a single agent or
// catalogue, because they have nothing to do with each other.
func (s *Source) ofOne(at place, err error) *registry.UpstreamError {
	out := registry.UpstreamError{Registry: s.options.Name, Err: err}
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok {
		out = *up
	} else if errors.Is(err, registry.ErrNotFound) {
		out.Status, out.Err = http.StatusNotFound, fmt.Errorf("there is nothing at %s", at.shown())
	}
	out.NameOnly = true
	return &out
}
