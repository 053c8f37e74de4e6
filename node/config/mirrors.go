package config

import (
	"fmt"
	"net"
	"net/url"
	"reflect"
	"slices"
	"strings"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A LeafMirror is one entry of the list `mirrors`.
type LeafMirror struct {
	Name      string           `yaml:"name"` // of the parent's registry
	Listen    string           `yaml:"listen"`
	ListenTLS access.TLS       `yaml:"listen_tls,omitempty"`
	HTTP2     bool             `yaml:"http2,omitempty"`
	Address   registry.Strings `yaml:"address,omitempty"` // of the origin, or of a member's mirror; empty: no request passes
	Balance   bool             `yaml:"balance,omitempty"`
	TokenFile string           `yaml:"token_file,omitempty"`
	TLS       outbound.TLS     `yaml:"tls,omitempty"`
	MaxUpload registry.Size    `yaml:"max_upload,omitempty"`
	ErrorPage string           `yaml:"error_page,omitempty"`

	RequireToken bool             `yaml:"require_token,omitempty"`
	ServerNames  registry.Strings `yaml:"server_names,omitempty"` // besides those of the parent
	PurgeFrom    registry.Strings `yaml:"purge_from,omitempty"`

	Domains        registry.Strings `yaml:"domains,omitempty"`
	ListenRedirect string           `yaml:"listen_redirect,omitempty"`

	Handlers []MirrorHandler `yaml:"handlers,omitempty"`
}

// Options returns those of the mirror, without what the leaf learns from its parent.
func (l *LeafMirror) Options() mirror.Options {
	return mirror.Options{Name: l.Name, Listen: l.Listen, ListenTLS: l.ListenTLS, Addresses: l.Address, Balance: l.Balance, TokenFile: l.TokenFile,
		TLS: l.TLS, MaxUpload: l.MaxUpload, ErrorPage: l.ErrorPage, RequireToken: l.RequireToken, ServerNames: l.ServerNames, HTTP2: l.HTTP2,
		Domains: l.Domains, ListenRedirect: l.ListenRedirect, PurgeFrom: l.PurgeFrom,
		ParentSeparates: true, // only the port learns better, and decides there whose Authorization goes on
	}.WithDefaults()
}

func (l *LeafMirror) fields() []strictyaml.Field { return strictyaml.Fields(reflect.ValueOf(l).Elem()) }

// SettingsDigest returns a digest of all that the way to the origin is opened with.
func (l *LeafMirror) SettingsDigest() string { return settingsOf(l.fields()) }

// MirrorPorts returns the options of each mirror that the node listens for, by the key of
// its entry. Those of a leaf lack what it learns from its parent.
func (c *Config) MirrorPorts(yield func(key string, o *mirror.Options) bool) {
	for i := range c.Registries {
		if o := c.Registries[i].Mirror(); o != nil && !yield("registries."+o.Name, o) {
			return
		}
	}
	for i := range c.Mirrors {
		if o := c.Mirrors[i].Options(); !yield("mirrors."+o.Name, &o) {
			return
		}
	}
}

func (c *Config) isMirror(name string) bool {
	return slices.ContainsFunc(c.Registries, func(r Registry) bool { return r.Name == name && r.Kind == registry.KindResponse })
}

// notForMirrors has the keys of other registries that mean nothing for a mirror, and
// says why, or what takes their place.
var notForMirrors = map[string]string{
	"kind":         "it holds responses of any kind",
	"services":     "it takes every path; to deny some, use a filter",
	"ask":          "put a base path into address",
	"warm":         "it holds only what clients have asked for",
	"warm_rate":    "it holds only what clients have asked for",
	"watch":        "an origin reports no changes; use a feed, or edgecache invalidate",
	"idle":         "it watches nothing",
	"on_down":      "no other registry answers on its port",
	"documents":    "it always keeps the bodies",
	"negative_ttl": `the origin says how long a 404 is fresh, or a rule, as in rules: [{path: "/*", status_ttl: {404: 1m}}]`,
	"verify":       "a request waits for the origin unless stale_while_revalidate or the origin allows a stale response",
	"jitter":       "its TTLs are exact",
	"empty":        "it believes every response",
}

func (c *Config) validateMirrors(m *strictyaml.Mistakes) {
	usual := defaultRegistry("http", mirrorType(), "")
	for i := range c.Registries {
		r, at := &c.Registries[i], fmt.Sprintf("registries[%d]", i)
		o := r.Mirror()
		if o == nil {
			continue
		}
		for j, f := range r.fields() {
			if why := notForMirrors[f.Key]; why != "" && !reflect.DeepEqual(plainOrNil(f.Value), plainOrNil(usual.fields()[j].Value)) {
				m.Add(at+"."+f.Key, "a mirror does not have this key: %s", why)
			}
		}
		c.checkMirrorPort(m, at, o)
		if o.Service != nil {
			c.checkService(m, at+".address", o.Service)
		}
		if o.OwnCredential() && !c.HTTP.Guarded() && !o.IsBackend() {
			key, otherwise := keyOfLogin(o), ""
			if key == "tls.cert" {
				otherwise = "; if the certificate gives no rights at the origin, set credentials: separate"
			}
			m.Add(at+"."+key, "%s", needsTokens+otherwise)
		}
	}
	c.validateLeafMirrors(m)
	c.validateMirrorFilters(m)
}

// validateMirrorFilters refuses the globs that look like the paths of rules. They match
// no name, so the filter would guard nothing.
func (c *Config) validateMirrorFilters(m *strictyaml.Mistakes) {
	for i, f := range c.Filters {
		at := slices.IndexFunc(f.Services, func(glob string) bool { return strings.HasPrefix(glob, "/") })
		for _, o := range c.MirrorPorts {
			if at >= 0 && registry.MatchAny(f.Registries, o.Name) {
				m.Add(fmt.Sprintf("filters[%d].services", i), "%q matches no request to the mirror %s; a path without the first / expected, as in %q",
					f.Services[at], o.Name, strings.TrimLeft(f.Services[at], "/"))
				break
			}
		}
	}
}

const needsTokens = "all clients would use the node's credential, so each needs a token of the node; set http.tokens (edgecache token new makes one), or give --client-token-file beside --origin"

// keyOfLogin returns the key that gives a mirror a credential of its own.
func keyOfLogin(o *mirror.Options) string {
	switch {
	case o.Token != "":
		return "token"
	case o.TokenFile != "":
		return "token_file"
	case o.Auth != nil:
		return "auth"
	case o.RequireToken:
		return "require_token"
	case o.TLS.Cert != "":
		return "tls.cert"
	}
	return "headers"
}

func (c *Config) checkMirrorPort(m *strictyaml.Mistakes, at string, o *mirror.Options) {
	if o.IsBackend() && !c.grants(o.Name) {
		m.Add(at+".listen", "missing; a mirror needs a port, like 127.0.0.1:8081, unless a handler has it in allow or bindings; delete the mirror if nothing uses it")
	}
	if o.IsBackend() && o.RequireToken {
		m.Add(at+".require_token", "a mirror without a port has no clients; give the key to the mirror of its handler")
	}
	m.Section(at+".listen_tls", validateCertificate(httpd.TLSOptions(o.ListenTLS)))
	c.checkDomains(m, at, o)
	for _, l := range c.listeners() {
		if Collide(l.address, o.Listen) {
			m.Add(at+".listen", "%s collides with %s (%s); a mirror can share its port only with other mirrors", o.Listen, l.key, l.address)
		}
	}
	for key, earlier := range c.MirrorPorts {
		if earlier.Name == o.Name {
			break
		}
		if Collide(earlier.Listen, o.Listen) {
			c.checkSharedPort(m, at, o, key, earlier)
		}
	}
	if slices.ContainsFunc(o.Servers(), func(address string) bool { return leadsTo(address, o.Listen) }) {
		m.Add(at+".address", "it is the mirror's own port, %s; the URL of the origin expected", o.Listen)
	}
}

// checkSharedPort checks a mirror against another one that needs the same socket, and has this key.
func (c *Config) checkSharedPort(m *strictyaml.Mistakes, at string, o *mirror.Options, key string, other *mirror.Options) {
	if o.Listen != other.Listen {
		m.Add(at+".listen", "%s collides with %s.listen (%s); to share the port, write both alike", o.Listen, key, other.Listen)
		return
	}
	if o.HasTLS() != other.HasTLS() {
		m.Add(at+".listen_tls", "%s has the same port, and only one of the two has TLS; domains or listen_tls for both or for neither expected", key)
	}
	lacksName := func(o *mirror.Options) bool { return o.Website && len(o.Names()) == 0 }
	for i, site := range o.Sites() {
		j := slices.Index(other.Sites(), site)
		// Two mirrors may have one address, because the path can choose between them. A site is chosen only
		// by Host, so it needs another name, which a leaf learns later.
		ofAddresses := i+j == 0 && o.Address != "" && other.Address != ""
		reachable := c.IsLeaf() || !lacksName(o) && !lacksName(other)
		if j < 0 || site.Root != "" || ofAddresses && reachable {
			continue
		}
		m.Add(at+".server_names", "%s answers to %s on the same port too; give each mirror server_names of its own, or another port", key, site.Host)
	}
}

func plainOrNil(v reflect.Value) any {
	if v.Kind() == reflect.Pointer && v.IsNil() {
		return nil
	}
	return plain(v)
}

type listener struct{ key, address string }

// listeners returns the addresses of the node's own TCP ports.
func (c *Config) listeners() []listener {
	list := []listener{{"http.listen", c.HTTP.Listen}, {"admin.listen", c.Admin.Listen}, {"dns.listen", c.DNS.Listen}, {"leaves.listen", c.Leaves.Listen}}
	for _, address := range c.Nacos.Addresses() {
		list = append(list, listener{"nacos.listen", address})
	}
	if c.Clustered() {
		list = append(list, listener{"gossip.peer_listen", c.Gossip.PeerListen}, listener{"gossip.listen", c.Gossip.Listen})
	}
	return list
}

// Collide reports whether two listen addresses need the same socket.
func Collide(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	everywhere := func(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }
	plain := strings.NewReplacer("localhost", "127.0.0.1").Replace
	return errA == nil && errB == nil && portA == portB && portA != "0" && (plain(hostA) == plain(hostB) || everywhere(hostA) || everywhere(hostB))
}

// leadsTo reports whether a URL names a port of this node on the loopback.
func leadsTo(address, listen string) bool {
	u, err := url.Parse(address)
	return err == nil && onLoopback(u.Host) && Collide(u.Host, listen)
}

// locksVisitorsOut reports whether a web site needs tokens only for a login that may just prove the way through the node.
func locksVisitorsOut(o *mirror.Options) bool {
	for name := range o.Headers {
		if strings.EqualFold(name, "Authorization") || strings.EqualFold(name, "Cookie") { // these replace a visitor's own
			return false
		}
	}
	key := keyOfLogin(o)
	return o.Website && !o.IsBackend() && o.OwnCredential() && (key == "tls.cert" || key == "headers")
}

// mirrorWarnings say where strangers can use an origin through the node, and where the visitors of a site cannot.
func (c *Config) mirrorWarnings() (warnings []string) {
	for _, o := range c.MirrorPorts {
		if locksVisitorsOut(o) {
			warnings = append(warnings, fmt.Sprintf("registry %s: the node logs in with %s, so visitors without one of http.tokens get 401; "+
				"if that login gives no rights at the origin, set credentials: separate, and otherwise require_token", o.Name, keyOfLogin(o)))
		}
		guarded := o.OwnCredential() || o.ListenTLS.ClientCA != ""
		if o.Address == "" || o.IsBackend() || guarded || !offLoopback(o.Listen) || o.AdmitsAnyPage() {
			continue
		}
		warnings = append(warnings, fmt.Sprintf("registry %s: whoever reaches %s can read and write at the origin from this node's address, and needs none of http.tokens; "+
			"listen on the loopback, or set require_token or listen_tls.client_ca", o.Name, o.Listen))
	}
	return warnings
}

func (c *Config) validateLeafMirrors(m *strictyaml.Mistakes) {
	if !c.IsLeaf() && len(c.Mirrors) > 0 {
		m.Add("mirrors", "only a leaf has this list; on other nodes, a mirror is one of registries, with type: http")
		return
	}
	for i := range c.Mirrors {
		o, at := c.Mirrors[i].Options(), fmt.Sprintf("mirrors[%d]", i)
		if err := registry.CheckLabel(c.Mirrors[i].Name); err != nil {
			m.Add(at+".name", "%v; it is the name of the parent's registry", err)
		} else if slices.ContainsFunc(c.Mirrors[:i], func(l LeafMirror) bool { return l.Name == o.Name }) {
			m.Add(at+".name", "%q is taken by an earlier mirror", o.Name)
		}
		c.checkMirrorPort(m, at, &o)
		switch {
		case o.Address == "" && (o.TokenFile != "" || o.TLS != outbound.TLS{}):
			m.Add(at+".address", "missing; token_file and tls are for the requests that bypass the cache")
		case o.IsBackend():
		case o.TokenFile != "" && !c.HTTP.Guarded():
			m.Add(at+".token_file", needsTokens)
		case o.RequireToken && len(c.HTTP.Tokens) == 0 && c.HTTP.Issued == nil:
			m.Add(at+".require_token", needsTokens)
		}
		if o.Address == "" && len(o.Addresses) < 2 {
			o.Addresses = registry.Strings{"http://localhost"} // any will do, as none is needed
		}
		m.Section(at, o.Validate())
	}
}
