package allowlist

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
)

// Any in a manifest asks for everything that the operator allows.
const Any = "*"

// A Grant is an origin that requests may reach, with the networks to which its
// host may resolve.
type Grant struct {
	text   string
	scheme string
	host   string         // a name in lower case, which may begin with "*.", or an address
	port   string         // never empty
	nets   []netip.Prefix // where the host's address must be; none: it must be public
	route  route          // only [ParseAllow] sets it
	used   *atomic.Bool   // a request has matched it; copies share that
}

// Parse reads an origin, which may be followed by networks. Examples are
// "https://registry.example.com" and "http://*.internal:8761 10.0.0.0/8".
func Parse(text string) (g Grant, err error) {
	fields := strings.Fields(text)
	if len(fields) == 0 {
		return g, errors.New(`empty; an origin as in "https://registry.example.com" expected`)
	}
	u, err := url.Parse(fields[0])
	switch {
	case err != nil:
		withoutUser := fields[0][strings.LastIndex(fields[0], "@")+1:]
		return g, fmt.Errorf("%q: %w; an origin as in https://registry.example.com expected", withoutUser, errors.Unwrap(err))
	case u.User != nil:
		return g, fmt.Errorf("%q: no more than scheme, host and port expected", u.Redacted())
	case u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return g, fmt.Errorf("%q: scheme, host and port as in https://registry.example.com expected", fields[0])
	case u.Path != "" && u.Path != "/" || u.RawQuery != "" || u.Fragment != "":
		return g, fmt.Errorf("%q: no more than scheme, host and port expected", fields[0])
	case strings.Contains(strings.TrimPrefix(u.Hostname(), "*."), "*"):
		return g, fmt.Errorf("%q: a * stands for names at the beginning only, as in *.example.com", fields[0])
	}
	if addr, ok := shorthand(hostOf(u)); ok {
		return g, fmt.Errorf("%q: an address in its usual form, which is %s, expected", fields[0], addr)
	}
	g = Grant{text: text, scheme: u.Scheme, host: hostOf(u), port: portOf(u), used: new(atomic.Bool)}
	for _, text := range fields[1:] {
		network, err := netip.ParsePrefix(text)
		if err != nil {
			return g, fmt.Errorf("%q: a network as in 10.0.0.0/8 expected", text)
		}
		g.nets = append(g.nets, network.Masked())
	}
	if addr, err := netip.ParseAddr(g.host); err == nil && len(g.nets) == 0 {
		g.nets = []netip.Prefix{netip.PrefixFrom(addr, addr.BitLen())}
	}
	return g, nil
}

// ParseList reads the list under a key of the configuration. The error names
// all mistakes.
func ParseList(key string, list []string) (grants []Grant, err error) {
	var errs []error
	for i, text := range list {
		g, err := Parse(text)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s[%d]: %w", key, i, err))
			continue
		}
		grants = append(grants, g)
	}
	return grants, errors.Join(errs...)
}

// Covered reports whether one of the grants covers the origin of a URL.
func Covered(grants []Grant, u *url.URL) (covered bool) {
	scheme, host, port := u.Scheme, hostOf(u), portOf(u)
	for i := range grants {
		if g := &grants[i]; g.covers(scheme, host, port) {
			covered = true
			g.noteOrigin()
		}
	}
	return covered
}

// noteOrigin notes a request to the grant's origin. That is no match yet for a grant with a route.
func (g *Grant) noteOrigin() {
	if g.route.method == "" && !g.used.Load() {
		g.used.Store(true)
	}
}

// Unused returns the texts of the grants that no request has matched.
func Unused(grants []Grant) (texts []string) {
	for _, g := range grants {
		if !g.used.Load() {
			texts = append(texts, g.text)
		}
	}
	return texts
}

// Same reports whether two URLs have the same origin.
func Same(a, b *url.URL) bool {
	return a.Scheme == b.Scheme && hostOf(a) == hostOf(b) && portOf(a) == portOf(b)
}

// covers reports whether the grant covers an origin.
func (g *Grant) covers(scheme, host, port string) bool {
	return g.scheme == scheme && g.reaches(host, port)
}

func (g *Grant) reaches(host, port string) bool {
	if g.port != port {
		return false
	}
	suffix, wild := strings.CutPrefix(g.host, "*")
	return g.host == host || wild && len(host) > len(suffix) && strings.HasSuffix(host, suffix)
}
