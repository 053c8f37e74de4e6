package server

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/mirror"
)

// mirrorsPath begins the paths that choose a mirror by its name.
const mirrorsPath = "/_mirrors/"

// A route says how a request has chosen its mirror.
type route struct {
	host       access.HostMatch
	prefix     string   // what the client must put before a path of the mirror to come here again
	proxy      bool     // the client takes the port for a forward proxy
	secondHost bool     // the target stands for a URL on one
	namespace  string   // the value of the parameter ns that was taken off the target, still escaped
	refusal    *refusal // nil: it has chosen one
}

// chooseMirror gives the connection to the mirror that its request names, and makes the target a path
// of that mirror. It does not allocate for a request that has a mirror.
func (c *conn) chooseMirror() {
	mirrors := *c.port.mirrors.Load()
	to, why := c.find(mirrors)
	if why == nil {
		why = c.moveTo(to)
	}
	if why != nil {
		c.route = route{host: access.HostConfigured, refusal: why} // no entry in http.hosts would help
		if why == errUnknownMirror {                               // its answer has names, which no foreign page may read
			c.route.host = access.HostShared
		}
		if len(mirrors) > 1 {
			_ = c.moveTo(c.port.unrouted) // otherwise the refusal counts for the last mirror
		}
	}
	c.setup = c.server.setup.Load()
}

func (t *transaction) find(mirrors []*Server) (*Server, *refusal) {
	r := &t.request
	if !strings.HasPrefix(r.target, "/") {
		return t.findAsProxy(mirrors)
	}
	host, lone := r.get("Host"), len(mirrors) == 1
	ofHost := named(mirrors, host, true)
	if ofHost != nil && ofHost.setup.Load().Website { // no link may take the site's cookies to another origin
		t.cutName([]*Server{ofHost})
		t.route.host = access.HostConfigured
		return ofHost, nil
	}
	to := t.cutName(mirrors)
	// Docker takes no base URL, so the path of a pull decides where a name does not.
	registries := appendRegistries(make([]*Server, 0, usualRegistries), mirrors, r.target)
	if ofHost == nil && to == nil {
		ofHost = named(registries, host, true)
	}
	if rest, ns := mirror.CutNamespace(r.target); ns != "" {
		t.scratch = appendUnescaped(t.scratch[:0], ns)
		switch meant := cmp.Or(named(mirrors, asString(t.scratch), false), named(registries, asString(t.scratch), false)); {
		case meant != nil && (to == nil || to == meant):
			to, r.target, t.route.namespace = meant, rest, ns
		case to == nil && !lone: // the mirror of Host would answer with the image of another registry
			return nil, refuse(http.StatusMisdirectedRequest, "ns %.100q names no single mirror of this port; add it to the server_names of one", t.scratch)
		}
	}
	switch {
	case ofHost != nil && (to == nil || to == ofHost):
		t.route.host = access.HostConfigured
		return ofHost, nil
	case lone:
		return mirrors[0], nil
	case to != nil:
		t.route.host, t.route.prefix = access.HostShared, to.path
		return to, nil
	case len(registries) == 1:
		t.route.host = access.HostShared
		return registries[0], nil
	case strings.HasPrefix(r.target, mirrorsPath):
		return nil, errUnknownMirror
	}
	return nil, refuse(http.StatusMisdirectedRequest,
		"Host %.100q names no single mirror of this port; add it to the server_names of one, or begin the path with %sNAME", host, mirrorsPath)
}

// usualRegistries is how many container registries a port may have before a pull allocates.
const usualRegistries = 16

// appendRegistries appends the mirrors for which a target is a path of a container registry.
func appendRegistries(dst, mirrors []*Server, target string) []*Server {
	if !strings.HasPrefix(target, registryRoot) {
		return dst
	}
	for _, s := range mirrors {
		if s.setup.Load().IsOfRegistry(target) {
			dst = append(dst, s)
		}
	}
	return dst
}

// cutName returns the mirror with whose [Server.path] the target begins, and takes that off.
func (t *transaction) cutName(mirrors []*Server) *Server {
	for _, s := range mirrors {
		if rest, ok := mirror.CutBase(t.request.target, s.path); ok {
			t.route.prefix = s.path
			t.setTarget("", rest)
			return s
		}
	}
	return nil
}

// named returns the only mirror whose origin has this name, or nil. With anyPort, a name without a port
// counts for each port that no other name has.
func named(mirrors []*Server, host string, anyPort bool) (found *Server) {
	host = mirror.WithoutUsualPort(host)
	for _, s := range mirrors {
		for _, site := range s.setup.Load().sites {
			if site.Root != "" || !sameName(site.Host, host) {
				continue
			}
			if found != nil && found != s {
				return nil
			}
			found = s
		}
	}
	if name := withoutPort(host); found == nil && anyPort && name != host {
		return named(mirrors, name, false)
	}
	return found
}

// findAsProxy is find for an absolute target, which counts in place of Host (RFC 9112, section 3.2.2).
func (t *transaction) findAsProxy(mirrors []*Server) (*Server, *refusal) {
	r := &t.request
	host, target, ok := cutURL(r.target)
	if !ok {
		return nil, malformed("a path expected, or a URL with http:// and without a user")
	}
	to, site := having(mirrors, mirror.WithoutUsualPort(host), target)
	if to == nil && r.method == mirror.MethodPurge { // MediaWiki sends the URL that visitors use, whose host the mirror need not know
		t.setTarget("", target)
		r.replace("Host", host)
		return t.find(mirrors)
	}
	if to == nil {
		return nil, refuse(http.StatusBadRequest, "no single mirror of this port has this URL of %.100s, and a mirror is no proxy for others; "+
			"a URL below address, server_names or hosts expected", host)
	}
	if site.Root == "" {
		t.setTarget("", target[len(site.Path):])
	} else { // links to the mirror's paths must lead to the origin's host
		t.setTarget(site.Root, target)
		if sites := to.setup.Load().sites; len(sites) > 0 {
			site, host = sites[0], sites[0].Host
		}
	}
	r.replace("Host", host)
	t.route = route{host: access.HostConfigured, prefix: site.Path, proxy: true}
	return to, nil
}

// cutURL takes an absolute URL of HTTP apart, unless it has a user or a host that is not plain.
func cutURL(url string) (host, rest string, ok bool) {
	scheme, host, _ := strings.Cut(url, "://")
	if end := strings.IndexAny(host, "/?"); end >= 0 {
		host, rest = host[:end], host[end:]
	}
	return host, rest, (sameName(scheme, "http") || sameName(scheme, "https")) && isPlainHost(host)
}

// having returns the only mirror whose origin has a URL below the longest base path, or else the
// first that has it on a second host.
func having(mirrors []*Server, host, target string) (found *Server, at mirror.Site) {
	best := -1
	for _, s := range mirrors {
		for _, site := range s.setup.Load().sites {
			if _, below := mirror.CutBase(target, site.Path); !below || !sameName(site.Host, host) {
				continue
			}
			rank := 0
			if site.Root == "" {
				rank = 1 + len(site.Path)
			}
			if rank > best {
				found, at, best = s, site, rank
			} else if rank == best && rank > 0 {
				found = nil
			}
		}
	}
	return found, at
}

func (t *transaction) setTarget(root, rest string) {
	t.target = append(append(append(t.target[:0], root...), '/'), strings.TrimPrefix(rest, "/")...)
	t.request.target = asString(t.target)
}

func appendUnescaped(dst []byte, text string) []byte {
	for i := 0; i < len(text); i++ {
		b := text[i]
		if b == '%' && i+2 < len(text) {
			if decoded, err := strconv.ParseUint(text[i+1:i+3], 16, 8); err == nil {
				b, i = byte(decoded), i+2
			}
		}
		dst = append(dst, b)
	}
	return dst
}

const alphanumeric = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

// isPlainHost reports whether a host needs no escapes in JSON, HTML and YAML.
func isPlainHost(host string) bool {
	for _, b := range []byte(host) {
		isLetter, isDigit := 'a' <= b|0x20 && b|0x20 <= 'z', '0' <= b && b <= '9'
		if !isLetter && !isDigit && strings.IndexByte("_-.:[]", b) < 0 {
			return false
		}
	}
	return host != ""
}

// moveTo makes the connection one of another server. If that fails, it ends after the answer.
func (c *conn) moveTo(to *Server) (why *refusal) {
	switch {
	case to == c.server:
		return nil
	case to != c.port.unrouted && to.setup.Load().security() != c.listenTLS:
		why = refuse(http.StatusMisdirectedRequest, "this connection began with another listen_tls than the mirror has; connect again, with the mirror's name")
	case c.needsHTTP1(to):
		why = refuse(http.StatusMisdirectedRequest, "this connection has HTTP/2, and the mirror lacks http2; connect again, with the mirror's name")
	case !to.add(c):
		why = refuse(http.StatusServiceUnavailable, "the mirror %s has stopped", to.name)
	case !c.guest.Move(to.control):
		to.remove(c)
		why = tooManyConnections()
	default:
		c.server.remove(c)
		c.server = to
		return nil
	}
	c.counted.Source = cmp.Or(c.counted.Source, to.name)
	c.closing = true
	return why
}
