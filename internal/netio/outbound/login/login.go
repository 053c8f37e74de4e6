package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// A Registry is what a login needs to know of its registry.
type Registry struct {
	Origins []allowlist.Grant // get the credentials, unless the options name some
	TLS     outbound.TLS
	// Connect has the proxy for the servers that issue credentials.
	Connect outbound.TransportOptions
	Logger  *slog.Logger // nil: discard
}

// A method is one way to log in.
type method interface {
	// obtain returns new credentials. Its errors contain no secret.
	obtain(ctx context.Context, via clients) (*credential, error)
	authorize(r *http.Request, c *credential) error
	// refuses reports whether other credentials might get another answer.
	refuses(answer *http.Response) bool
}

// clients reach the servers that issue credentials.
type clients struct {
	remote *http.Client
	local  *http.Client // for a server on this machine, which no proxy could reach
}

func newClient(o outbound.TransportOptions, secure certs.Client) *http.Client {
	transport := outbound.NewPool(outbound.Transport(o), secure)
	transport.DisableKeepAlives = true // logins are rare
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// A Login has the credentials of one registry. It is safe for concurrent use.
type Login struct {
	to     []allowlist.Grant
	method method
	keeper *keeper
}

// Unused returns the origins that get the credentials, and that no request has gone to.
func (l *Login) Unused() []string { return allowlist.Unused(l.to) }

// New returns a login for options that are given. It opens no connection: the first
// request logs in. The caller closes it.
func New(o Options, r Registry) (*Login, error) {
	if err := o.Validate(r.TLS); err != nil {
		return nil, err
	}
	l := &Login{to: r.Origins, method: o.SigV4}
	var err error
	if len(o.To) > 0 {
		l.to, _ = allowlist.ParseList("auth.to", o.To) // Validate has read them
	}
	var secure certs.Client
	if given(o.OAuth2) {
		l.method, r.TLS.ServerName = o.OAuth2, "" // that is the registry's name
		if secure, err = cmp.Or(o.OAuth2.TLS, r.TLS).Load(outbound.CAReplace, r.Logger); err != nil {
			return nil, err
		}
	}
	via := clients{remote: newClient(r.Connect, secure), local: newClient(outbound.TransportOptions{Admit: AdmitAll}, secure)}
	l.keeper = newKeeper(cmp.Or(r.Logger, slog.New(slog.DiscardHandler)), func(ctx context.Context) (*credential, error) {
		return l.method.obtain(outbound.WithDials(ctx), via)
	})
	return l, nil
}

// AdmitAll is the Admit of [Registry.Connect] that takes no proxy from the environment.
// The operator has written the addresses, so they need no check.
func AdmitAll(_, _ string) error { return nil }

// Close ends a login under way.
func (l *Login) Close() { l.keeper.close() }

// Over returns a transport that adds the credentials to the requests for the login's
// origins, and sends all requests through inner.
func (l *Login) Over(inner http.RoundTripper) http.RoundTripper { return &transport{l, inner} }

type transport struct {
	*Login
	inner http.RoundTripper
}

// CloseIdleConnections passes the call on.
func (t *transport) CloseIdleConnections() {
	(&http.Client{Transport: t.inner}).CloseIdleConnections()
}

// Without credentials, the registry might say that a name does not exist.
var errRedirect = errors.New("auth: the registry redirects, and credentials follow no redirect; its final URL expected in the configuration")

// RoundTrip implements [http.RoundTripper]. If the registry refuses the credentials, it
// repeats the request once with new ones, unless it has a body without GetBody.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if !allowlist.Covered(t.to, r.URL) {
		return t.inner.RoundTrip(r)
	}
	if r.Body != nil && !streams(r) {
		defer r.Body.Close() // each try reads a copy
	}
	if r.Response != nil {
		return nil, errRedirect
	}
	c, err := t.keeper.get(r.Context())
	if err != nil {
		return nil, fmt.Errorf("auth: %w", err)
	}
	expired := c.expired(time.Now())
	answer, err := t.send(r, c)
	if err != nil {
		return nil, err
	}
	// A registry may treat an expired credential like none, and so hide what only the login may see.
	mayHide := expired && (answer.StatusCode == http.StatusForbidden || answer.StatusCode == http.StatusNotFound)
	if !mayHide && !t.method.refuses(answer) {
		return answer, nil
	}
	next, err := t.keeper.replace(r.Context(), c)
	if streams(r) || err == nil && next.same(c) {
		return answer, nil
	}
	_ = answer.Body.Close()
	if err != nil {
		return nil, fmt.Errorf("auth: after status %d of the registry: %w", answer.StatusCode, err)
	}
	registry.Pace(r.Context(), 0)
	return t.send(r, next)
}

// streams reports whether the body of a request can be read only once.
func streams(r *http.Request) bool { return r.Body != nil && r.Body != http.NoBody && r.GetBody == nil }

// send makes the request with these credentials. They get neither into r nor into the
// answer, where the caller could show them.
func (t *transport) send(r *http.Request, c *credential) (answer *http.Response, err error) {
	out := r.Clone(r.Context())
	if err := t.method.authorize(out, c); err != nil {
		return nil, fmt.Errorf("auth: %w", err)
	}
	if r.GetBody != nil {
		if out.Body, err = r.GetBody(); err != nil {
			return nil, err
		}
	}
	if answer, err = t.inner.RoundTrip(out); err != nil {
		return nil, err
	}
	answer.Request = r
	mask(answer, c.spellings)
	return answer, nil
}
