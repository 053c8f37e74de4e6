package config

import (
	"errors"
	"fmt"
	"slices"

	httpd "github.com/edgecache/edgecache/http"
	httpnacos "github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/registry/nacos"
)

// ProxiedNacos returns the registry that nacos.proxy means, or nil if that is off.
// One Nacos may be several registries, because each has one kind and one namespace.
func (c *Config) ProxiedNacos() (*Registry, error) {
	name := c.Nacos.Proxy
	if name == httpnacos.ProxyOff {
		return nil, nil //nolint:nilnil // there is none
	}
	if c.IsLeaf() {
		return nil, errLeafProxy
	}
	var found *Registry
	for i := range c.Registries {
		r := &c.Registries[i]
		o, ok := r.Options.(*nacos.Options)
		switch {
		case !ok || name != httpnacos.ProxyOn && name != r.Name:
		case found == nil:
			found = r
		case !slices.Equal(o.Address, found.Options.(*nacos.Options).Address):
			return nil, fmt.Errorf("on: the registries %s and %s have different addresses; the name of one expected", found.Name, r.Name)
		}
	}
	switch {
	case found == nil && name == httpnacos.ProxyOn:
		return nil, errors.New("on: there is no registry of type nacos")
	case found == nil:
		return nil, fmt.Errorf("%q: off, on, or the name of a registry of type nacos expected", name)
	case found.Options.(*nacos.Options).TLS.Cert != "":
		return nil, fmt.Errorf("registry %s has tls.cert, which would speak for every client; a registry without a certificate of its own expected", found.Name)
	}
	return found, nil
}

func (c *Config) validateNacos(m *strictyaml.Mistakes) {
	m.Section("nacos", c.Nacos.Validate())
	m.Section("nacos.tls", validateCertificate(httpd.TLSOptions(c.Nacos.TLS)))
	if _, err := c.ProxiedNacos(); err != nil {
		m.Add("nacos.proxy", "%s", err)
	}
}

// nacosWarnings say where the node lets clients past its own guards, or past those of Nacos.
func (c *Config) nacosWarnings() (warnings []string) {
	o := c.Nacos
	if o.Listen != "" && offLoopback(o.Listen) && o.TLS.ClientCA == "" && !c.HTTP.Guarded() {
		warnings = append(warnings, fmt.Sprintf("nacos.listen: whoever reaches %s can read all services, agents and MCP servers, "+
			"with any password or none; set http.tokens", o.Listen))
	}
	return warnings
}
