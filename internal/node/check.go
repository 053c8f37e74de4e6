package node

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/registry"
)

// Check returns the mistakes in a configuration that only show when a node
// starts. It leaves out the plugins that [Config.Unchecked] names.
func Check(cfg *Config, o Options) error {
	offline, _, err := cfg.withoutDownloads()
	if err != nil {
		return err
	}
	n, err := Try(offline, o)
	if err != nil {
		return err
	}
	if err := n.Close(); err != nil || !cfg.Clustered() {
		return err
	}
	return cfg.Gossip.Check()
}

// Try makes a node that the caller closes and never opens. Another one may be
// running with the same data directory and listeners, so this one has no disk and
// no cluster. It logs nothing.
func Try(cfg *Config, o Options) (*Node, error) {
	tried := *cfg
	tried.Node.DataDir, tried.Gossip = "", gossip.Defaults()
	tried.Plugins.Download.Borrowed = cfg.downloads()
	o.Log = nil
	return New(&tried, o)
}

// OpenAdapter opens another adapter for a registry, which the node itself does
// not use. The caller closes it.
func (n *Node) OpenAdapter(r *RegistryConfig) (Adapter, error) {
	if r.Type == "merge" {
		return nil, fmt.Errorf("registry %s: type %s has no adapter", r.Name, r.Type)
	}
	opened, err := n.openSource(n.config, r)
	return opened.Adapter, err
}

// OpenToPages returns the public faces from which any web page can read the records
// of a registry, although http.cors does not say so.
func (c *Config) OpenToPages() (faces []string) {
	if len(c.HTTP.CORS) > 0 {
		return nil
	}
	has := func(kind registry.Kind) bool {
		return slices.ContainsFunc(c.Registries, func(r RegistryConfig) bool { return r.Kind == kind })
	}
	agents, servers := has(registry.KindAgent), has(registry.KindMCP)
	serves := map[string]bool{"a2a": agents, "catalog": agents || servers, "mcp": servers}
	guarded := len(c.HTTP.Tokens) > 0 || c.HTTP.Issued != nil
	for _, name := range c.HTTP.Faces {
		if serves[name] && (!guarded || slices.Contains(c.HTTP.Anonymous, name)) {
			faces = append(faces, name)
		}
	}
	return faces
}

// UnwritableDirs returns a warning for each directory of the node to which this
// user cannot write.
func (c *Config) UnwritableDirs() (warnings []string) {
	logs := ""
	if c.Audit.Path != "" {
		logs = filepath.Dir(c.Audit.Path)
	}
	for _, w := range []string{warnOfDirectory("node.data_dir", c.Node.DataDir), warnOfDirectory("audit.path", logs)} {
		if w != "" {
			warnings = append(warnings, w)
		}
	}
	return warnings
}
