package node

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	face "github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/strictyaml"
)

var errLeafProxy = errors.New("a leaf knows no address of a registry, so it cannot pass requests on; off expected")

// proxied returns the registry whose Consul answers what the node does not. It
// returns nil if consul.proxy is off.
func (c *Config) proxied() (*RegistryConfig, error) {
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
	i := slices.IndexFunc(c.Registries, func(r RegistryConfig) bool { return r.Name == name })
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
	r, err := c.proxied()
	if err == nil && r != nil {
		err = lendsNothing(r)
	}
	if err != nil {
		m.Add("consul.proxy", "%s", err)
	}
}

// lendsNothing returns an error if the node needs credentials for a connection to
// a registry. Everybody who sends requests through the node would have them then.
// The registry's token is another matter, because the node can leave it out.
func lendsNothing(r *RegistryConfig) error {
	o := r.options.(*consul.Options)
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

// newUpstream returns the Consul that consul.proxy means, or nil if that is off.
func newUpstream(cfg *Config) (*face.Upstream, error) {
	r, err := cfg.proxied()
	if r == nil || err != nil {
		return nil, err
	}
	o := r.options.(*consul.Options)
	u := &face.Upstream{Registry: r.Name, Address: o.Addresses(), TLS: o.TLS, Query: url.Values{}, Token: o.Secret, Name: askedFor(r.Ask),
		KeyStores: cfg.keyStores()}
	for key, value := range map[string]string{"dc": o.Datacenter, "ns": o.Namespace, "partition": o.Partition} {
		if value != "" {
			u.Query.Set(key, value)
		}
	}
	return u, u.Open()
}

// useUpstream lets further requests go to this Consul, or to none if it is nil.
func (n *Node) useUpstream(u *face.Upstream) {
	if old := n.upstream.Swap(u); old != nil {
		old.Close()
	}
}
