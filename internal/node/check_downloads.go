package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/internal/plugin/artifact"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// downloads returns the store in which a node with this configuration keeps plugins.
func (c *Config) downloads() artifact.Store {
	if c.Node.DataDir == "" {
		return ""
	}
	return artifact.Store(guest.DownloadsIn(c.pluginDir()))
}

// Unchecked returns a line for each plugin that [Check] leaves out, because it would
// have to download the module.
func (c *Config) Unchecked() []string {
	_, lines, _ := c.withoutDownloads() // Check reports the error
	return lines
}

// withoutDownloads returns a configuration whose plugins load without a network, and a
// line for each plugin that is left out. The error names those that a node would not even
// try to download.
func (c *Config) withoutDownloads() (offline *Config, lines []string, err error) {
	missing := func(what, name, source, pin string) bool {
		if !artifact.IsRemote(source) {
			return false
		}
		if _, err := c.downloads().Read(source, pin); err == nil {
			return false
		}
		if refused := c.Plugins.Download.Admits(source); refused != nil {
			err = errors.Join(err, fmt.Errorf("%s %s: %w", what, name, refused))
		}
		lines = append(lines, fmt.Sprintf("%s %s: %s is not downloaded yet, so its signature, permissions and config are not checked; `edgecache doctor` downloads and checks it",
			what, name, artifact.Shown(source)))
		return true
	}
	offline = new(*c)
	offline.Filters = slices.DeleteFunc(slices.Clone(c.Filters), func(f filter.Options) bool { return missing("filter", f.Name, f.Plugin, f.SHA256) })
	offline.Registries = slices.Clone(c.Registries)
	for i, r := range c.Registries {
		if o, ok := r.options.(*adapter.Options); ok && missing("registry", r.Name, o.Plugin, o.SHA256) {
			offline.Registries[i].unchecked = true
		}
	}
	return offline, lines, err
}

// An uncheckedSource takes the place of an adapter in a node that is never opened, since
// merges and feeds may refer to its registry.
type uncheckedSource struct{}

func (uncheckedSource) Can() registry.Capabilities { return registry.Capabilities{} }

func (uncheckedSource) Identity() string { return "" }

func (uncheckedSource) Close() error { return nil }

func (uncheckedSource) Lookup(context.Context, string, *registry.Record) (*registry.Record, error) {
	return nil, errors.New("its plugin is not downloaded")
}
