package node

import (
	"fmt"
	"path/filepath"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/strictyaml"
)

func (c *Config) validateFilters(m *strictyaml.Mistakes) {
	names := map[string]bool{}
	for i := range c.Filters {
		f := &c.Filters[i]
		at := fmt.Sprintf("filters[%d]", i)
		if names[f.Name] {
			m.Add(at+".name", "%q is taken by an earlier filter", f.Name)
		}
		names[f.Name] = true
		m.Section(at, f.Validate())
	}
}

// pluginOptions returns the options of the plugin host. If the node has a data
// directory, compiled modules and the values of plugins are kept there.
func (n *Node) pluginOptions(cfg *Config) plugins.HostOptions {
	o := plugins.HostOptions{Options: cfg.Plugins, Logger: n.log, Compile: n.compile}
	if cfg.Node.DataDir != "" {
		o.Dir, o.Values = cfg.pluginDir(), filepath.Join(cfg.Node.DataDir, "plugin-values")
	}
	return o
}

func (c *Config) pluginDir() string { return filepath.Join(c.Node.DataDir, "plugins") }
