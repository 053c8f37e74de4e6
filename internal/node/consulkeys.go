package node

import (
	"fmt"
	"slices"
	"strings"

	face "github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/strictyaml"
)

// keysSuffix follows the name of a registry in that of the registry for its keys.
const keysSuffix = ".kv"

// AllRegistries returns the configured registries, and after them one for the keys
// of each Consul with the option kv. Keys have a registry of their own, so that
// neither their failures nor a change of the prefixes concern the services.
func (c *Config) AllRegistries() []RegistryConfig {
	all := slices.Clone(c.Registries)
	for i := range c.Registries {
		if keys, ok := c.Registries[i].keys(); ok {
			all = append(all, keys)
		}
	}
	return all
}

// ConfiguredName returns the name of the entry in the configuration that r comes from.
func (r *RegistryConfig) ConfiguredName() string {
	if r.Kind == registry.KindKeys {
		return strings.TrimSuffix(r.Name, keysSuffix)
	}
	return r.Name
}

// prefixes returns those of the option kv, each once.
func (r *RegistryConfig) prefixes() []string {
	if o, ok := r.options.(*consul.Options); ok {
		return slices.Compact(slices.Sorted(slices.Values(o.KV)))
	}
	return nil
}

// keys returns the registry for the keys of r, or false if it caches none.
func (r *RegistryConfig) keys() (RegistryConfig, bool) {
	var names registry.Strings
	for _, prefix := range r.prefixes() {
		names = append(names, consulkv.Name(prefix))
	}
	if names == nil {
		return RegistryConfig{}, false
	}
	keys, o := *r, r.options.(*consul.Options).OfKeys()
	keys.Name, keys.Kind, keys.options = r.Name+keysSuffix, registry.KindKeys, &o
	keys.Services, keys.Warm, keys.Ask, keys.Documents = names, names, "{name}", true
	return keys, true
}

// keyStores returns what the face for Consul's clients knows of the cached keys.
// The home registry comes first.
func (c *Config) keyStores() (stores []face.KeyStore) {
	home := c.homeRegistry()
	for i := range c.Registries {
		r := &c.Registries[i]
		if prefixes := r.prefixes(); len(prefixes) > 0 {
			o, at := r.options.(*consul.Options), len(stores)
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
		case slices.ContainsFunc(c.Registries, func(r RegistryConfig) bool { return r.Name == keys.Name }):
			m.Add(at, "the keys get a registry with the name %s, which is taken; rename that registry", keys.Name)
		case !slices.Contains(c.HTTP.Faces, "consul"):
			m.Add(at, "only Consul's API serves keys; add consul to http.faces")
		}
	}
}
