package http

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/registry"
)

// patterns are the options that select among clients and their requests. Each list is
// tried where its option is used.
type patterns struct {
	hosts, adminHosts, origins unmatched.Patterns[string]
	zones, proxies             unmatched.Patterns[netip.Addr]
	roles                      unmatched.Patterns[map[string]any]
}

// newPatterns converts options, which must be valid, and keeps the matches of old.
func newPatterns(o Options, a AdminOptions, old patterns) (p patterns) {
	for _, host := range o.Hosts {
		p.hosts.Add("http.hosts", host, func(sent string) bool { return strings.EqualFold(sent, host) })
	}
	for _, host := range a.Hosts {
		p.adminHosts.Add("admin.hosts", host, func(sent string) bool { return strings.EqualFold(sent, host) })
	}
	for _, origin := range o.CORS {
		if origin != "*" && origin != corsNone {
			p.origins.Add("http.cors", origin, func(sent string) bool { return sent == origin })
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(o.Zones)) {
		addNetworks(&p.zones, "http.zones."+zone, o.Zones[zone])
	}
	addNetworks(&p.proxies, "http.trusted_proxies", o.TrustedProxies)
	p.roles = auth.RolePatterns(cmp.Or(o.Issued, a.Issued))

	p.hosts.Inherit(old.hosts)
	p.adminHosts.Inherit(old.adminHosts)
	p.origins.Inherit(old.origins)
	p.zones.Inherit(old.zones)
	p.proxies.Inherit(old.proxies)
	p.roles.Inherit(old.roles)
	return p
}

func addNetworks(to *unmatched.Patterns[netip.Addr], key string, networks []string) {
	for _, text := range networks {
		network, _ := addresses.ParseNetwork(text) // the options are valid
		to.Add(key, text, network.Contains)
	}
}

// Unmatched returns the host names, origins, networks and roles that no request has matched.
func (s *Server) Unmatched() []registry.Unmatched {
	p := &s.live.Load().patterns
	return slices.Concat(p.hosts.Unmatched(), p.origins.Unmatched(), p.zones.Unmatched(), p.proxies.Unmatched(),
		p.adminHosts.Unmatched(), p.roles.Unmatched())
}

func (s *Server) tryHost(host string) { s.live.Load().patterns.hosts.Try(host) }

func (s *Server) tryAdminHost(host string) { s.live.Load().patterns.adminHosts.Try(host) }

// verify is Deps.Verify, which only the first request with a token reaches.
func (s *Server) verify(token string) (claims map[string]any, expires time.Time, err error) {
	claims, expires, err = s.deps.Verify(token)
	if err == nil {
		s.live.Load().patterns.roles.Try(claims)
	}
	return claims, expires, err
}
