package http

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
)

// A browserGate protects a port against web pages of other sites, which a
// user's browser may run. On loopback, the port may need no token, so a page
// could read or change everything. An attacker can make the host name of a page
// resolve to this address, so the gate checks the header Host. A page can also
// send simple requests to other origins. So on the admin port, the gate checks
// Origin and Sec-Fetch-Site, too.
type browserGate struct {
	admin bool
	hosts map[string]bool          // in lower case, with or without a port
	own   func(name string) bool   // whether the admin port's certificate is for a name; nil on other ports
	try   func(host string)        // is told which of hosts a request has named
	known atomic.Pointer[[]string] // some values of Host that were accepted before
}

func newBrowserGate(hosts []string, try func(host string)) *browserGate {
	g := &browserGate{admin: true, try: try, hosts: make(map[string]bool, len(hosts))}
	g.known.Store(new([]string))
	for _, h := range hosts {
		g.hosts[strings.ToLower(h)] = true
	}
	return g
}

// setAdminGate gives the admin port its gate.
func (p *port) setAdminGate(a AdminOptions) {
	g := newBrowserGate(a.Hosts, p.server.tryAdminHost)
	g.own = p.hasCertificateFor
	p.gate.Store(g)
}

// newDataGate returns the gate of the data port, or nil if it needs none. If
// http.hosts is set, there always is a gate. Otherwise, none is needed if other
// machines can reach the port anyway, or if the configuration lets every page
// read it. Nor is one needed if the certificate does not have the page's name.
func (s *Server) newDataGate(o Options) *browserGate {
	private := isLoopback(o.Listen) && o.TLS.Cert == "" && !slices.Contains(o.CORS, "*")
	if len(o.Hosts) == 0 && !private {
		return nil
	}
	g := newBrowserGate(o.Hosts, s.tryHost)
	g.admin = false
	return g
}

// setDataGates gives the data port its gate. A page has no token. So on a port with
// tokens the gate is only for the faces that need none, unless http.hosts is set.
func (p *port) setDataGates(o Options) {
	gate := p.server.newDataGate(o)
	p.anonymousGate.Store(gate)
	if p.tokens.Guarded() && len(o.Hosts) == 0 {
		gate = nil
	}
	p.gate.Store(gate)
}

// check returns an error if the gate refuses a request. g may be nil.
func (g *browserGate) check(ctx *fasthttp.RequestCtx) error {
	if g == nil {
		return nil
	}
	if why := g.refuse(ctx); why != "" {
		return problem.Forbidden.Because("%s", why)
	}
	return nil
}

const unknownHost = "Host %.100q is not known to be this node's, and a web page may have made it up; to serve it, add it to http.hosts"

// refuse returns why a request is refused, or "" if it is not.
func (g *browserGate) refuse(ctx *fasthttp.RequestCtx) string {
	host := asString(ctx.Request.Header.Host())
	if !g.admin {
		if g.knows(host) {
			return ""
		}
		return fmt.Sprintf(unknownHost, host)
	}
	if !g.serves(host) && (g.own == nil || !g.own(hostName(host))) {
		return "Host is neither a loopback name, nor in the port's certificate, nor in admin.hosts"
	}
	if origin := ctx.Request.Header.Peek(fasthttp.HeaderOrigin); len(origin) > 0 && !sameHost(string(origin), host) {
		return "Origin is another site; the admin port serves no cross-origin requests"
	}
	if site := asString(ctx.Request.Header.Peek("Sec-Fetch-Site")); (site == "cross-site" || site == "same-site") && !followsLink(ctx) {
		return "the request comes from another site's page; the admin port serves no cross-origin requests"
	}
	return ""
}

// followsLink reports whether a user has followed a link to this node. That is
// harmless: the page with the link cannot read the answer, and a GET changes
// nothing.
func followsLink(ctx *fasthttp.RequestCtx) bool {
	h := &ctx.Request.Header
	return ctx.IsGet() && asString(h.Peek("Sec-Fetch-Mode")) == "navigate" && asString(h.Peek("Sec-Fetch-Dest")) == "document"
}

// mostKnown is how many values of Host a gate remembers. Clients use few
// different ones.
const mostKnown = 8

// knows is like serves, but takes only some nanoseconds if the same Host came
// before.
func (g *browserGate) knows(host string) bool {
	if slices.Contains(*g.known.Load(), host) {
		return true
	}
	if !g.serves(host) {
		return false
	}
	if known := *g.known.Load(); len(known) < mostKnown {
		g.remember(known, strings.Clone(host))
	}
	return true
}

// remember remembers a value of Host. If two requests do this at the same time,
// one value may be lost, which does no harm.
func (g *browserGate) remember(known []string, host string) {
	known = append(slices.Clip(known), host)
	g.known.Store(&known)
}

// serves reports whether a value of Host can be the name of this node.
func (g *browserGate) serves(host string) bool {
	host = strings.ToLower(host)
	name := hostName(host)
	if g.hosts[host] || g.hosts[name] {
		g.try(host)
		g.try(name)
		return true
	}
	if name == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(name)
	if g.admin {
		return err == nil && ip.Unmap().IsLoopback()
	}
	// An attacker can make a name resolve to this node, but not an address.
	return err == nil || len(g.hosts) == 0 && !registrable(name)
}

// hostName returns the value of Host without the port, brackets and the dot at
// the end.
func hostName(host string) string {
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	return strings.TrimSuffix(strings.TrimSuffix(strings.TrimPrefix(host, "["), "]"), ".")
}

// registrable reports whether anybody could register a name in the public DNS,
// and let it resolve to this node. The names of containers, clusters and hosts
// files usually cannot be registered.
func registrable(name string) bool {
	dot := strings.LastIndexByte(name, '.')
	return dot >= 0 && !slices.Contains([]string{"localhost", "local", "internal"}, name[dot+1:])
}

// sameHost reports whether an Origin has the host that the request names.
func sameHost(origin, host string) bool {
	_, authority, ok := strings.Cut(origin, "://")
	return ok && strings.EqualFold(authority, host)
}

// pageSchemes are those by which a browser loads a page that a stranger has written.
var pageSchemes = []string{"http", "https", "file", "ftp", "ipfs", "ipns"}

// isProgram reports whether an Origin is that of an installed program, which has a scheme of its own. No web
// page can choose its scheme, and one without an origin sends null.
func isProgram(origin string) bool {
	scheme, _, ok := strings.Cut(origin, "://")
	return ok && !slices.ContainsFunc(pageSchemes, func(s string) bool { return strings.EqualFold(s, scheme) })
}

// isJSON reports whether the Content-Type of the request is JSON.
func isJSON(ctx *fasthttp.RequestCtx) bool {
	media, _, _ := strings.Cut(asString(ctx.Request.Header.ContentType()), ";")
	return strings.EqualFold(strings.TrimSpace(media), "application/json")
}
