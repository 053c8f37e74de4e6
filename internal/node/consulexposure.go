package node

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	face "github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/registry/consul"
)

// consulWarnings say where the node lets other machines past Consul's own guards.
func (c *Config) consulWarnings() (warnings []string) {
	if c.Consul.Proxy != face.ProxyOff && len(c.Filters) > 0 {
		warnings = append(warnings, "consul.proxy: filters do not see what Consul itself answers")
	}
	if c.DNS.Listen != "" && len(c.DNS.Consul) > 0 && len(c.Filters) > 0 {
		warnings = append(warnings, "dns.consul: filters do not see what Consul itself answers")
	}
	reached := offLoopback(c.HTTP.Listen) && c.HTTP.TLS.ClientCA == ""
	open := c.openToAll()
	if open && c.Consul.Proxy != face.ProxyOff && slices.Contains(c.HTTP.Faces, "consul") {
		warnings = append(warnings, fmt.Sprintf("consul.proxy: whoever reaches %s can read and write in Consul from this node's address, "+
			"which defeats allow_write_http_from and firewalls; set http.tokens, or listen on the loopback", c.HTTP.Listen))
	}
	var ways []string
	if open {
		ways = append(ways, c.HTTP.Listen+" (set http.tokens)")
	} else if reached && (slices.Contains(c.HTTP.Anonymous, "consul") || slices.Contains(c.HTTP.Anonymous, "prometheus")) {
		ways = append(ways, c.HTTP.Listen+" (take consul and prometheus out of http.anonymous)")
	}
	if open || reached && slices.Contains(c.HTTP.Anonymous, "consul") {
		for _, s := range c.keyStores() {
			warnings = append(warnings, fmt.Sprintf("registry %s: kv: everybody can read these keys and their values without a token at %s", s.Consul, ways[0]))
		}
	}
	if c.DNS.Listen != "" && offLoopback(c.DNS.Listen) {
		ways = append(ways, c.DNS.Listen+" (DNS has no tokens; limit who reaches dns.listen)")
	}
	for i := range c.Registries {
		if o, ok := c.Registries[i].options.(*consul.Options); ok && len(ways) > 0 && o.Token+o.TokenFile != "" {
			warnings = append(warnings, fmt.Sprintf("registry %s: Consul's ACLs do not protect what the node reads with its token: "+
				"everybody can look up these services and their machines without a token at %s", c.Registries[i].Name, strings.Join(ways, " and ")))
		}
	}
	return warnings
}

// openToAll reports whether other machines can use the data port without credentials.
func (c *Config) openToAll() bool {
	return offLoopback(c.HTTP.Listen) && c.HTTP.TLS.ClientCA == "" && len(c.HTTP.Tokens) == 0 && c.HTTP.Issued == nil
}

// offLoopback reports whether other machines may reach a listen address.
func offLoopback(listen string) bool {
	host, _, _ := net.SplitHostPort(listen) // validation has checked the address
	at, err := netip.ParseAddr(host)
	return host != "localhost" && (err != nil || !at.IsLoopback())
}
