package tools

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// A reach has the HTTP clients. Servers that the operator names are asked
// wherever they are. Those of a registry are somebody else's choice, so each
// URL and each address is checked.
type reach struct {
	named  *http.Client
	listed *http.Client
	names  map[*http.Client]*outbound.Names
	grants []allowlist.Grant
	rules  *allowlist.Rules // of the same grants
}

const maxRedirects = 3

func newReach(o *Options) (*reach, error) {
	r := &reach{}
	var err error
	if r.grants, err = allowlist.ParseList("allow", o.Allow); err != nil {
		return nil, err
	}
	if r.rules, err = allowlist.NewRules(nil, r.grants); err != nil {
		return nil, err
	}
	secure, err := o.TLS.load()
	if err != nil {
		return nil, err
	}
	options := outbound.TransportOptions{Idle: o.Connections} // there may be thousands of servers
	named := outbound.NewPool(outbound.Transport(options), secure)
	r.named = &http.Client{Transport: named, CheckRedirect: checkRedirect}
	options.Admit = r.checkAddress
	listed := outbound.NewThirdParty(options, secure, r.grants)
	r.listed = &http.Client{Transport: listed, CheckRedirect: checkRedirect}
	r.names = map[*http.Client]*outbound.Names{r.named: named.Names(), r.listed: listed.Names()}
	return r, nil
}

// client returns the client for a server, or an error if the server must not be
// asked at this URL.
func (r *reach) client(u *url.URL, listed bool) (*http.Client, error) {
	switch {
	case !listed:
		return r.named, nil
	case u.Scheme != "https" && !allowlist.Covered(r.grants, u):
		return nil, allowlist.Denial(fmt.Sprintf("a registry names %s, which is not https; allow: [%q] would let it be asked", allowlist.Of(u), allowlist.Of(u)))
	}
	return r.listed, nil
}

// lastMove is [outbound.Names.LastMove] for the server of a talk.
func (r *reach) lastMove(ctx context.Context, t *talk) uint64 {
	u, err := url.Parse(t.remote.URL)
	if err != nil {
		return 0
	}
	return r.names[t.http].LastMove(ctx, u.Hostname())
}

// checkAddress returns an error unless a server of a registry may be reached at
// this address. Both arguments include a port.
func (r *reach) checkAddress(dialled, at string) error {
	addr, err := netip.ParseAddrPort(at)
	if err != nil {
		return allowlist.Denial(fmt.Sprintf("address %s is not understood", at))
	}
	if allowlist.IsPublic(addr.Addr()) || r.rules.AllowAddress(dialled, at) == nil {
		return nil
	}
	return allowlist.Denial(fmt.Sprintf("a registry names %s, which is at the address %s that is not public; an entry of allow with this network would let it be asked", dialled, addr.Addr()))
}

// close closes idle connections.
func (r *reach) close() {
	r.named.CloseIdleConnections()
	r.listed.CloseIdleConnections()
}

var errRedirect = errors.New("redirect refused")

// checkRedirect allows a few redirects within the same origin, so that
// credentials never reach another one.
func checkRedirect(req *http.Request, via []*http.Request) error {
	first := via[0]
	switch {
	case len(via) > maxRedirects:
		return fmt.Errorf("%w: more than %d in a row", errRedirect, maxRedirects)
	case allowlist.Of(req.URL) != allowlist.Of(first.URL):
		return fmt.Errorf("%w: it leads from %s to %s; give the server's new URL", errRedirect, allowlist.Of(first.URL), allowlist.Of(req.URL))
	case req.Method != first.Method:
		return fmt.Errorf("%w: it turns %s into %s; give the URL that it leads to", errRedirect, first.Method, req.Method)
	}
	return nil
}
