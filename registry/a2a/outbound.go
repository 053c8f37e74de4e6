package a2a

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/edgecache/edgecache/internal/outbound"
	"github.com/edgecache/edgecache/origin"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
	"github.com/edgecache/edgecache/textfile"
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
	rules   *origin.Rules
	direct  *http.Transport
	guarded *outbound.ThirdParty
}

func newTransports(o *Options) (*transports, error) {
	granted, err := origin.ParseList("allow", o.Allow)
	if err != nil {
		return nil, err
	}
	cfg, err := o.TLS.load()
	if err != nil {
		return nil, err
	}
	rules := origin.Public(granted)
	return &transports{
		rules:   rules,
		direct:  outbound.Transport(outbound.TransportOptions{TLS: cfg, Conns: maxConns}),
		guarded: outbound.NewThirdParty(outbound.TransportOptions{TLS: cfg, Conns: maxConns, Resolver: o.Resolver, Admit: rules.AllowAddress}, granted),
	}, nil
}

func (t *transports) close() {
	t.direct.CloseIdleConnections()
	t.guarded.CloseIdleConnections()
}

// A route sends one request and the redirects that follow it.
type route struct {
	*transports
	from place
}

// RoundTrip implements [http.RoundTripper].
func (r route) RoundTrip(req *http.Request) (*http.Response, error) {
	if r.from.ours && origin.Same(req.URL, r.from.url) {
		return r.direct.RoundTrip(req)
	}
	u := *req.URL
	if err := r.rules.AllowRequest(&u); err != nil {
		return nil, err
	}
	checked := req.Clone(req.Context())
	checked.URL, checked.Host = &u, u.Host
	return r.guarded.RoundTrip(checked)
}

// get asks for the document at a place.
func (s *Source) get(ctx context.Context, at place, limit int64, r fetch.Request) (*fetch.Response, error) {
	base := url.URL{Scheme: at.url.Scheme, User: at.url.User, Host: at.url.Host}
	c, err := fetch.New(fetch.Options{
		Registry: s.options.Name, Address: []string{base.String()}, MaxBytes: limit, Transport: route{s.transports, at},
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
