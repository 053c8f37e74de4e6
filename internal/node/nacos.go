package node

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/nacos/nacosface"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/strictyaml"
)

// newNacos makes the server for clients of Nacos, if the configuration has one.
func (n *Node) newNacos(cfg *Config) error {
	o := cfg.Nacos
	if o.Listen == "" {
		return nil
	}
	places, err := cfg.nacosPlaces()
	if err != nil {
		return err
	}
	n.nacos = nacosface.New(o, n.server.Door("nacos", o.Listen, o.TLS.Cert != ""), places, n.log)
	n.onClose(n.nacos.Close)
	return nil
}

// nacosPlaces returns where clients of Nacos find the registries, and who gets
// their other requests.
func (c *Config) nacosPlaces() (*nacosface.Places, error) {
	p := &nacosface.Places{Registries: c.places()}
	r, err := c.proxiedNacos()
	if r == nil || err != nil {
		return p, err
	}
	o := r.options.(*nacos.Options)
	servers, err := o.Servers()
	if err != nil {
		return nil, err
	}
	var addresses []nacosface.Address
	for _, s := range servers {
		addresses = append(addresses, nacosface.Address(s))
	}
	secure, err := o.TLS.Config()
	p.Proxy = nacosface.NewUpstream(addresses, secure)
	return p, err
}

func (c *Config) places() (places []nacosface.Place) {
	for _, r := range c.Registries {
		if r.Kind.Closed() {
			continue
		}
		place := nacosface.Place{Registry: r.Name, Kind: r.Kind, Namespace: c.Nacos.Namespace, Group: c.Nacos.Group, FailOnDown: r.OnDown == "fail"}
		if o, ok := r.options.(*nacos.Options); ok {
			place.Namespace, place.Group, place.Nacos = o.Namespace, cmp.Or(o.Group, nacosface.AllGroups), true
		}
		places = append(places, place)
	}
	return places
}

// proxiedNacos returns the registry that nacos.proxy means, or nil if that is off.
// One Nacos may be several registries, because each has one kind and one namespace.
func (c *Config) proxiedNacos() (*RegistryConfig, error) {
	name := c.Nacos.Proxy
	if name == nacosface.ProxyOff {
		return nil, nil //nolint:nilnil // there is none
	}
	if c.IsLeaf() {
		return nil, errLeafProxy
	}
	var found *RegistryConfig
	for i := range c.Registries {
		r := &c.Registries[i]
		o, ok := r.options.(*nacos.Options)
		switch {
		case !ok || name != nacosface.ProxyOn && name != r.Name:
		case found == nil:
			found = r
		case !slices.Equal(o.Address, found.options.(*nacos.Options).Address):
			return nil, fmt.Errorf("on: the registries %s and %s have different addresses; the name of one expected", found.Name, r.Name)
		}
	}
	switch {
	case found == nil && name == nacosface.ProxyOn:
		return nil, errors.New("on: there is no registry of type nacos")
	case found == nil:
		return nil, fmt.Errorf("%q: off, on, or the name of a registry of type nacos expected", name)
	case found.options.(*nacos.Options).TLS.Cert != "":
		return nil, fmt.Errorf("registry %s has tls.cert, which would speak for every client; a registry without a certificate of its own expected", found.Name)
	}
	return found, nil
}

func (c *Config) validateNacos(m *strictyaml.Mistakes) {
	m.Section("nacos", c.Nacos.Validate())
	m.Section("nacos.tls", validateCertificate(httpd.TLSOptions(c.Nacos.TLS)))
	if _, err := c.proxiedNacos(); err != nil {
		m.Add("nacos.proxy", "%s", err)
	}
}

// nacosWarnings say where the node lets clients past its own guards, or past those of Nacos.
func (c *Config) nacosWarnings() (warnings []string) {
	o := c.Nacos
	if o.Proxy != nacosface.ProxyOff && len(c.Filters) > 0 {
		warnings = append(warnings, "nacos.proxy: filters do not see what Nacos itself answers")
	}
	if o.Listen != "" && offLoopback(o.Listen) && o.TLS.ClientCA == "" && len(c.HTTP.Tokens) == 0 && c.HTTP.Issued == nil {
		warnings = append(warnings, fmt.Sprintf("nacos.listen: whoever reaches %s can read all services, agents and MCP servers, "+
			"with any password or none; set http.tokens", o.Listen))
	}
	return warnings
}
