package config

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	face "github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
)

// HomeRegistry returns the name of the registry whose datacenter is the node's
// own. A registry that names a datacenter is likely to be for a remote one.
func (c *Config) HomeRegistry() (name string) {
	if r, _ := c.ProxiedConsul(); r != nil { // validation has reported the error
		return r.Name
	}
	for i := range c.Registries {
		switch o, ok := c.Registries[i].Options.(*consul.Options); {
		case ok && o.Datacenter == "":
			return c.Registries[i].Name
		case ok && name == "":
			name = c.Registries[i].Name
		}
	}
	return name
}

var errLeafProxy = errors.New("a leaf knows no address of a registry, so it cannot pass requests on; off expected")

// ProxiedConsul returns the registry whose Consul answers what the node does not. It
// returns nil if consul.proxy is off.
func (c *Config) ProxiedConsul() (*Registry, error) {
	name := c.Consul.Proxy
	if name == face.ProxyOff {
		return nil, nil //nolint:nilnil // there is none
	}
	if c.IsLeaf() {
		return nil, errLeafProxy
	}
	var names []string
	for i := range c.Registries {
		if r := &c.Registries[i]; r.Type == "consul" {
			names = append(names, r.Name)
		}
	}
	switch {
	case name != face.ProxyOn:
	case len(names) == 0:
		return nil, errors.New("on: there is no registry of type consul")
	case len(names) > 1:
		return nil, fmt.Errorf("on: there are %d registries of type consul; one of %s expected", len(names), strings.Join(names, ", "))
	default:
		name = names[0]
	}
	i := slices.IndexFunc(c.Registries, func(r Registry) bool { return r.Name == name })
	switch {
	case i < 0:
		return nil, fmt.Errorf("there is no registry %q; off, on, or the name of a registry of type consul expected", name)
	case c.Registries[i].Type == "":
		return nil, nil //nolint:nilnil // its type is wrong, and that was reported already
	case c.Registries[i].Type != "consul":
		return nil, fmt.Errorf("%q is of type %s; a registry of type consul expected", name, c.Registries[i].Type)
	}
	return &c.Registries[i], nil
}

func (c *Config) validateProxy(m *strictyaml.Mistakes) {
	r, err := c.ProxiedConsul()
	if err == nil && r != nil {
		err = needsNoCredentials(r)
	}
	if err != nil {
		m.Add("consul.proxy", "%s", err)
	}
}

// validateConsulAddresses refuses a registry that could only ask the node itself.
func (c *Config) validateConsulAddresses(m *strictyaml.Mistakes) {
	elsewhere := func(address string) bool { return !leadsTo(address, c.HTTP.Listen) }
	for i := range c.Registries {
		if o, ok := c.Registries[i].Options.(*consul.Options); ok && !slices.ContainsFunc(o.Addresses(), elsewhere) {
			m.Add(fmt.Sprintf("registries[%d].address", i), "it is the node's own port, %s (http.listen); the URL of Consul expected", c.HTTP.Listen)
		}
	}
}

// needsNoCredentials returns an error if the node needs credentials for a connection to
// a registry. Everybody who sends requests through the node would have them then.
// The registry's token is another matter, because the node can leave it out.
func needsNoCredentials(r *Registry) error {
	o := r.Options.(*consul.Options)
	if o.TLS.Cert != "" {
		return fmt.Errorf("registry %s has tls.cert, which would speak for every client; a registry without a certificate of its own expected", r.Name)
	}
	for _, address := range o.Addresses() {
		if u, err := url.Parse(address); err == nil && u.User != nil {
			return fmt.Errorf("registry %s has a user in its address, who would speak for every client; an address without one expected", r.Name)
		}
	}
	return nil
}

// KeyStores returns what the face for Consul's clients knows of the cached keys.
// The home registry comes first.
func (c *Config) KeyStores() (stores []face.KeyStore) {
	home := c.HomeRegistry()
	for i := range c.Registries {
		r := &c.Registries[i]
		if prefixes := r.prefixes(); len(prefixes) > 0 {
			o, at := r.Options.(*consul.Options), len(stores)
			if r.Name == home {
				at = 0
			}
			stores = slices.Insert(stores, at, face.KeyStore{Registry: r.Name + keysSuffix, Consul: r.Name, Home: r.Name == home,
				Namespace: o.Namespace, Partition: o.Partition, Prefixes: prefixes})
		}
	}
	return stores
}

func (c *Config) validateKeys(m *strictyaml.Mistakes) {
	for i := range c.Registries {
		keys, ok := c.Registries[i].keys()
		at := fmt.Sprintf("registries[%d].kv", i)
		switch {
		case !ok || registry.CheckLabel(c.Registries[i].Name) != nil: // that was reported already
		case registry.CheckLabel(keys.Name) != nil:
			m.Add(at, "the keys get a registry with the name %s, which is too long; a shorter name expected", keys.Name)
		case slices.ContainsFunc(c.Registries, func(r Registry) bool { return r.Name == keys.Name }):
			m.Add(at, "the keys get a registry with the name %s, which is taken; rename that registry", keys.Name)
		case !slices.Contains(c.HTTP.Faces, "consul"):
			m.Add(at, "only Consul's API serves keys; add consul to http.faces")
		}
	}
}

// consulWarnings say where the node lets other machines past Consul's own guards.
func (c *Config) consulWarnings() (warnings []string) {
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
		for _, s := range c.KeyStores() {
			warnings = append(warnings, fmt.Sprintf("registry %s: kv: everybody can read these keys and their values without a token at %s", s.Consul, ways[0]))
		}
	}
	if c.DNS.Listen != "" && offLoopback(c.DNS.Listen) {
		ways = append(ways, c.DNS.Listen+" (DNS has no tokens; limit who reaches dns.listen)")
	}
	for i := range c.Registries {
		if o, ok := c.Registries[i].Options.(*consul.Options); ok && len(ways) > 0 && o.Token+o.TokenFile != "" {
			warnings = append(warnings, fmt.Sprintf("registry %s: Consul's ACLs do not protect what the node reads with its token: "+
				"everybody can look up these services and their machines without a token at %s", c.Registries[i].Name, strings.Join(ways, " and ")))
		}
	}
	return warnings
}
