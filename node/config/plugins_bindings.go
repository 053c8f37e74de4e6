package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/registry"
)

// checkBindings refuses the bindings that would reach nothing. A leaf learns its registries only from its parent.
func (c *Config) checkBindings(m *strictyaml.Mistakes, at string, bindings map[string]string) {
	all := c.AllRegistries()
	for _, name := range slices.Sorted(maps.Keys(bindings)) {
		b, err := web.ParseBinding(name, bindings[name])
		i := slices.IndexFunc(all, func(r Registry) bool { return r.Name == b.Registry })
		switch {
		case err != nil: // the filter's options report that
		case slices.Contains(c.MirrorNames(), b.Registry):
			if bindings[name] != b.Registry {
				m.Add(at, "%s: a mirror is granted as a whole; %s expected", name, b.Registry)
			}
		case c.IsLeaf():
		case i < 0:
			var names []string
			for _, r := range all {
				names = append(names, r.Name)
			}
			m.Add(at, "%s: %q is no registry of this node; one of [%s] expected", name, b.Registry, strings.Join(names, ", "))
		case all[i].Kind == registry.KindKeys && !c.cachesKeysOf(b):
			m.Add(at, "%s: the node caches no key that begins with %q; add such a prefix to kv of its Consul", name, b.Prefix)
		}
	}
}

func (c *Config) cachesKeysOf(b web.Binding) bool {
	overlaps := func(prefix string) bool {
		return strings.HasPrefix(b.Prefix, prefix) || !b.Exact && strings.HasPrefix(prefix, b.Prefix)
	}
	for _, keys := range c.KeyStores() {
		if keys.Registry == b.Registry {
			return slices.ContainsFunc(keys.Prefixes, overlaps)
		}
	}
	return false
}

// grants reports whether some handler may fetch from a mirror that is not its own.
func (c *Config) grants(mirror string) bool {
	return slices.ContainsFunc(c.Filters, func(f filter.Options) bool {
		return slices.Contains(f.Allow, mirror) || slices.Contains(slices.Collect(maps.Values(f.Bindings)), mirror)
	})
}
