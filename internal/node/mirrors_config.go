package node

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/upstream"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/strictyaml"
)

const (
	// OriginListen is where the mirror of [Source.Origin] listens by default.
	OriginListen = "127.0.0.1:7480"
	// originName is the name of that mirror.
	originName = "origin"
)

func mirrorType() registryType {
	return registryType{
		options: func() any { return new(mirror.Defaults()) }, open: openMirror, kinds: []registry.Kind{registry.KindResponse},
		adjust: func(r *RegistryConfig) {
			// The origin gets no more calls than the clients would have made without the
			// mirror, so a rate would only slow them down.
			r.Warm, r.Watch, r.Timeout, r.Retries, r.Rate = nil, false, 30*time.Second, 0, 0
			r.RefreshAhead = new(registry.Share)
		},
	}
}

func openMirror(r *RegistryConfig, p parts) (Adapter, error) {
	o := *r.Mirror()
	o.Logger, o.Trace, o.Inject = p.log, p.trace, p.inject
	return upstream.New(o)
}

// Mirror returns a copy of the options of a registry of type http, or nil for any other.
func (r *RegistryConfig) Mirror() *mirror.Options {
	given, ok := r.options.(*mirror.Options)
	if !ok {
		return nil
	}
	o := *given
	o.Name, o.Timeout = r.Name, r.Timeout
	return new(o.WithDefaults())
}

// addOrigin adds the mirror that the flags ask for.
func (s Source) addOrigin(m *strictyaml.Mistakes, c *Config) {
	if s.Origin == "" {
		return
	}
	r := defaultRegistry("http", mirrorType(), "")
	r.Name = originName
	o, at := r.options.(*mirror.Options), fmt.Sprintf("registries[%d]", len(c.Registries))
	strictyaml.SetText(m, at+".address", reflect.ValueOf(&o.Address).Elem(), "--origin", s.Origin)
	strictyaml.SetText(m, at+".listen", reflect.ValueOf(&o.Listen).Elem(), "--listen", cmp.Or(s.Listen, OriginListen))
	c.Registries = append(c.Registries, r)
}

// notForMirrors has the keys of other registries that mean nothing for a mirror, and
// says why, or what takes their place.
var notForMirrors = map[string]string{
	"kind":                   "it holds responses of any kind",
	"services":               "it takes every path; to deny some, use a filter",
	"ask":                    "put a base path into address",
	"warm":                   "it holds only what clients have asked for",
	"watch":                  "an origin reports no changes; use a feed, or purge",
	"idle":                   "it watches nothing",
	"on_down":                "no other registry answers on its port",
	"documents":              "it always keeps the bodies",
	"ttl":                    `use a rule, as in rules: [{path: "/*", ttl: 10s}]`,
	"negative_ttl":           "the origin's Cache-Control says how long a 404 is fresh",
	"stale_while_revalidate": "only the origin's Cache-Control can allow that",
	"verify":                 "a request waits for the origin unless that allows stale-while-revalidate",
	"jitter":                 "its TTLs are exact",
	"empty":                  "it believes every response",
}

// usedFields returns the keys that have an effect for the entry's type.
func (r *RegistryConfig) usedFields() (used []strictyaml.Field) {
	for _, f := range r.fields() {
		if r.Type != "http" || notForMirrors[f.Key] == "" {
			used = append(used, f)
		}
	}
	return used
}

func (c *Config) validateMirrors(m *strictyaml.Mistakes) {
	taken := c.listeners()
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
		checkMirrorPort(m, at, o, taken)
		taken = append(taken, listener{"registries." + r.Name + ".listen", o.Listen})
		if o.OwnCredential() && len(c.HTTP.Tokens) == 0 && c.HTTP.Issued == nil {
			key := "headers"
			if o.TokenFile != "" {
				key = "token_file"
			}
			m.Add(at+"."+key, needsTokens)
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

const needsTokens = "all clients would use the node's credential, so each needs a token of the node; set http.tokens (edgecache token new makes one)"

func checkMirrorPort(m *strictyaml.Mistakes, at string, o *mirror.Options, taken []listener) {
	m.Section(at+".listen_tls", validateCertificate(httpd.TLSOptions(o.ListenTLS)))
	for _, l := range taken {
		if collide(l.address, o.Listen) {
			m.Add(at+".listen", "%s collides with %s (%s); a mirror needs a port of its own", o.Listen, l.key, l.address)
		}
	}
	if asksItself(o) {
		m.Add(at+".address", "it is the mirror's own port, %s; the URL of the origin expected", o.Listen)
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

// collide reports whether two listen addresses need the same socket.
func collide(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	everywhere := func(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }
	plain := strings.NewReplacer("localhost", "127.0.0.1").Replace
	return errA == nil && errB == nil && portA == portB && portA != "0" && (plain(hostA) == plain(hostB) || everywhere(hostA) || everywhere(hostB))
}

// asksItself reports whether a mirror's origin is its own port on the loopback.
func asksItself(o *mirror.Options) bool {
	u, err := url.Parse(o.Address)
	return err == nil && onLoopback(u.Host) && collide(u.Host, o.Listen)
}

// mirrorWarnings say where other machines can use an origin through the node.
func (c *Config) mirrorWarnings() (warnings []string) {
	for _, o := range c.MirrorPorts {
		if o.Address == "" || !offLoopback(o.Listen) || o.OwnCredential() || o.ListenTLS.ClientCA != "" {
			continue
		}
		how := "from this node's address"
		if o.TLS.Cert != "" {
			how = "with this node's certificate"
		}
		warnings = append(warnings, fmt.Sprintf("registry %s: whoever reaches %s can read and write at the origin %s, and needs none of http.tokens; "+
			"listen on the loopback, or set listen_tls.client_ca", o.Name, o.Listen, how))
	}
	return warnings
}
