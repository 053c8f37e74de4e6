package allowlist

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
)

// Rules decide where requests may go. The operator must allow the origin, and
// the address to which its host resolves. For a plugin, its manifest must name
// the origin as well. Rules are safe for concurrent use.
type Rules struct {
	granted []Grant // the operator's entries
	wanted  []Grant // the manifest's origins
	any     bool    // everything that the operator grants is wanted
	public  bool    // https origins at public addresses need no grant
	routed  bool    // some grant is limited to a method and a path

	mu      sync.Mutex        // protects the field below
	allowed map[target]string // the targets that were allowed before, with the usual form of their host
}

// A target is the scheme and host of a URL, in the form in which the plugin
// wrote them.
type target struct{ scheme, host string }

// mostTargets is how many allowed targets are remembered.
const mostTargets = 64

// A Denial is the reason why a request is not made.
type Denial string

func (d Denial) Error() string { return string(d) }

// NewRules returns the rules for the origins in a manifest and the operator's
// grants. The error names the origins that the manifest asks for and the
// operator does not grant.
func NewRules(wanted []string, granted []Grant) (*Rules, error) {
	r := &Rules{granted: granted, allowed: map[target]string{}}
	r.routed = slices.ContainsFunc(granted, func(g Grant) bool { return g.route.method != "" })
	var errs []error
	add := func(origin, entry, more string) {
		errs = append(errs, fmt.Errorf("its manifest asks for http: %q, which the configuration does not grant: allow: [%q] would grant it%s", origin, entry, more))
	}
	for _, text := range wanted {
		if text == Any {
			r.any = true
			continue
		}
		w, err := Parse(text)
		if err != nil {
			return nil, err
		}
		r.wanted = append(r.wanted, w)
		if !slices.ContainsFunc(granted, func(g Grant) bool { return g.covers(w.scheme, w.host, w.port) }) {
			add(w.text, w.text, "")
		}
	}
	if r.any && len(granted) == 0 {
		add(Any, "https://registry.example.com:8443", `, with the origin of your registry; a script whose manifest has no http asks for "*", which means the origins in allow`)
	}
	return r, errors.Join(errs...)
}

// Public returns the rules for URLs that somebody else published. They may lead
// to any https origin at a public address, and to what the operator grants.
func Public(granted []Grant) *Rules {
	return &Rules{granted: granted, any: true, public: true, allowed: map[target]string{}}
}

// Unused returns the operator's entries that no request has matched.
func (r *Rules) Unused() []string { return Unused(r.granted) }

// AllowRequest returns a [Denial] if a request to this URL is not allowed. It
// rewrites the URL's host to its usual form. The request must use the rewritten
// URL, because that is the one that was checked.
func (r *Rules) AllowRequest(u *url.URL) error {
	written := target{u.Scheme, u.Host}
	r.mu.Lock()
	host, known := r.allowed[written]
	r.mu.Unlock()
	if known {
		u.Host = host
		return nil
	}
	u.Host = usual(u)
	origin := Of(u)
	switch {
	case r.public && u.Scheme == "https":
	case !Covered(r.granted, u):
		return Denial(origin + " is not among what the operator allows: allow: [\"" + origin + "\"] would grant it")
	case !r.any && !Covered(r.wanted, u):
		return Denial(origin + " is not among what its manifest wants: http: [\"" + origin + "\"] would ask for it")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.allowed) < mostTargets {
		r.allowed[written] = u.Host
	}
	return nil
}

// AllowAddress returns a [Denial] if the operator does not allow a connection
// to this address. dialled is the host that resolved to the address. Both
// include a port.
func (r *Rules) AllowAddress(dialled, address string) error {
	host, port, _ := net.SplitHostPort(dialled)
	host = normal(host)
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return Denial(fmt.Sprintf("address %s is not understood", address))
	}
	addr, entry := at.Addr().Unmap().WithZone(""), ""
	for i := range r.granted {
		g := &r.granted[i]
		if g.reaches(host, port) && g.admits(addr) {
			g.noteOrigin()
			return nil
		}
		if g.reaches(host, port) {
			entry = g.text
		}
	}
	if r.public && entry == "" {
		if (&Grant{}).admits(addr) {
			return nil
		}
		entry = Of(&url.URL{Scheme: "https", Host: strings.TrimSuffix(dialled, ":443")})
	}
	return Denial(fmt.Sprintf("%s is at %s, which no entry of allow grants: \"%s %s\" would grant it", host, addr, entry, netip.PrefixFrom(addr, addr.BitLen())))
}
