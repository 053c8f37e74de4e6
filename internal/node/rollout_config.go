package node

import (
	"fmt"
	"maps"
	"slices"

	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/strictyaml"
)

// A managedPlugin follows rollouts.
type managedPlugin struct {
	kind   string
	module string // the path of the deployed module that runs; "": that of the file runs
}

// setManaged notes which plugins a configuration manages, and which deployed modules they
// run. The caller holds n.reloading, or the node does not run yet.
func (n *Node) setManaged(cfg *Config, modules map[string]string) {
	all := map[string]managedPlugin{}
	for name, s := range cfg.managedSources() {
		all[name] = managedPlugin{s.Kind, modules[name]}
	}
	n.managed.Store(&all)
}

// deployed returns the deployed modules that run, by plugin.
func (n *Node) deployed() map[string]string {
	modules := map[string]string{}
	for name, p := range *n.managed.Load() {
		if p.module != "" {
			modules[name] = p.module
		}
	}
	return modules
}

// withDeployed returns a configuration as the node runs it.
func (n *Node) withDeployed(cfg *Config) *Config { return cfg.withModules(n.deployed()) }

// followReload makes rollouts follow a configuration that has taken the place of old.
func (n *Node) followReload(old, cfg *Config) {
	n.setManaged(cfg, n.deployed())
	n.spareFileModules(cfg)
	was, is := old.managedSources(), cfg.managedSources()
	for name := range n.deployed() {
		if was[name] != is[name] {
			n.log.Warn("plugins: the file names another module, but the deployed version goes on: edgecache plugin rollback --to-file ends that", "plugin", name)
		}
	}
	n.rollouts.Retry()
}

// spareFileModules keeps what a rollback to the file needs.
func (n *Node) spareFileModules(cfg *Config) {
	n.plugins.Spare(slices.Collect(maps.Values(cfg.managedSources())))
}

// withModules returns a copy in which managed plugins have other modules. All else, such as
// their grants, stays as the file says.
func (c *Config) withModules(modules map[string]string) *Config {
	next := *c
	next.Filters, next.Registries = slices.Clone(c.Filters), slices.Clone(c.Registries)
	for name, module := range modules {
		switch f, r := next.managedPlugin(name); {
		case module == "":
		case f != nil:
			f.Plugin, f.Manifest, f.SHA256 = module, "", ""
		case r != nil:
			o := *r.options.(*adapter.Options)
			o.Plugin, o.Manifest, o.SHA256 = module, "", ""
			r.options = &o
		}
	}
	return &next
}

// managedPlugin returns the entry of a managed plugin. At most one result is not nil.
func (c *Config) managedPlugin(name string) (*filter.Options, *RegistryConfig) {
	for i := range c.Filters {
		if f := &c.Filters[i]; f.Managed && f.Name == name {
			return f, nil
		}
	}
	for i := range c.Registries {
		if o, ok := c.Registries[i].options.(*adapter.Options); ok && o.Managed && c.Registries[i].Name == name {
			return nil, &c.Registries[i]
		}
	}
	return nil, nil
}

// managedSources returns where the managed plugins have their modules, by name.
func (c *Config) managedSources() map[string]guest.Source {
	all := map[string]guest.Source{}
	for _, r := range c.Registries {
		if o, ok := r.options.(*adapter.Options); ok && o.Managed {
			all[r.Name] = guest.Source{Kind: guest.KindAdapter, Name: r.Name, Plugin: o.Plugin, Manifest: o.Manifest, SHA256: o.SHA256}
		}
	}
	for _, f := range c.Filters {
		if f.Managed {
			all[f.Name] = guest.Source{Kind: guest.KindFilter, Name: f.Name, Plugin: f.Plugin, Manifest: f.Manifest, SHA256: f.SHA256}
		}
	}
	return all
}

func (c *Config) validateManaged(m *strictyaml.Mistakes) {
	check := func(list string, i int) string {
		at := fmt.Sprintf("%s[%d].managed", list, i)
		if c.Node.DataDir == "" {
			m.Add(at, "deployed versions are kept on the disk: node.data_dir expected")
		}
		if len(c.Plugins.Trust) == 0 {
			m.Add(at, "deployed versions must be signed: a key in plugins.trust expected")
		}
		return at
	}
	for i, f := range c.Filters {
		if f.Managed {
			check("filters", i)
		}
	}
	for i, r := range c.Registries {
		if o, ok := r.options.(*adapter.Options); ok && o.Managed {
			at := check("registries", i)
			if f, _ := c.managedPlugin(r.Name); f != nil {
				m.Add(at, "a managed filter has the name %q too, so a deploy could mean both: another name expected", r.Name)
			}
		}
	}
}
