package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/builtin"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func (c *Config) validateFilters(m *strictyaml.Mistakes) {
	names := map[string]bool{}
	for i := range c.Filters {
		f := &c.Filters[i]
		at := c.filterKey(i)
		if names[f.Name] {
			m.Add(at+".name", "%q is taken by an earlier filter or handler", f.Name)
		}
		names[f.Name] = true
		m.Section(at, f.Validate())
		for _, name := range f.Allow {
			if mirrors := c.MirrorNames(); !slices.Contains(mirrors, name) {
				m.Add(at+".allow", "%q is no mirror of this node; some of [%s] expected", name, strings.Join(mirrors, ", "))
			}
		}
		c.checkBindings(m, at+".bindings", f.Bindings)
	}
}

// MirrorNames returns the names of the mirrors that the node serves.
func (c *Config) MirrorNames() (names []string) {
	for _, o := range c.MirrorPorts {
		names = append(names, o.Name)
	}
	return names
}

// rewriteWarnings name the registries of a filter whose content it cannot rewrite. They are no
// errors, because released configurations have them, and the filter's denials work there.
func (c *Config) rewriteWarnings() (warnings []string) {
	for i, f := range c.Filters {
		warn := func(content, name, remedy string) {
			if meansToRewrite(f) && registry.MatchAny(f.Registries, name) {
				warnings = append(warnings, fmt.Sprintf("filters[%d].may: rewrite has no effect on %s %s, so clients get whatever filter %s would hide in them; "+
					"%s, and set this filter's registries without %[3]s", i, content, name, f.Name, remedy))
			}
		}
		for _, o := range c.MirrorPorts {
			warn("the responses of the mirror", o.Name, "change them with a handler (edgecache plugin new --kind handler)")
		}
		for _, r := range c.AllRegistries() {
			if r.Kind == registry.KindKeys {
				warn("the keys of", r.Name, "deny those names with a filter that does not rewrite")
			}
		}
	}
	return warnings
}

// meansToRewrite reports whether the operator expects a filter to change documents. The built-in
// allow-list needs the permission to load, but uses it only with its setting of that name.
func meansToRewrite(f filter.Options) bool {
	onlyDenies := f.Plugin == builtin.Prefix+"allow-list" && f.Config["rewrite"] == nil && !f.Managed
	return slices.Contains(f.May, guest.MayRewrite) && !onlyDenies
}

// PluginDir returns the directory for compiled and downloaded modules.
func (c *Config) PluginDir() string { return filepath.Join(c.Node.DataDir, "plugins") }

// notCompared lists the keys of a filter in which members may differ unnoticed.
// The hash of the module that runs stands for its path.
var notCompared = []string{"plugin", "manifest", "sha256", "managed", "pool"}

// FilterDigest returns a digest of the keys of a filter that all members should have alike.
func FilterDigest(f filter.Options) string {
	return digestOf("", optionsOf(strictyaml.Fields(reflect.ValueOf(f))), notCompared)
}

// WithModules returns a copy in which managed plugins have other modules. All else, such as
// their grants, stays as the file says.
func (c *Config) WithModules(modules map[string]string) *Config {
	next := *c
	next.Filters, next.Registries = slices.Clone(c.Filters), slices.Clone(c.Registries)
	for name, module := range modules {
		switch f, r := next.ManagedPlugin(name); {
		case module == "":
		case f != nil:
			f.Plugin, f.Manifest, f.SHA256 = module, "", ""
		case r != nil:
			o := *r.Options.(*adapter.Options)
			o.Plugin, o.Manifest, o.SHA256 = module, "", ""
			r.Options = &o
		}
	}
	return &next
}

// ManagedPlugin returns the entry of a managed plugin. At most one result is not nil.
func (c *Config) ManagedPlugin(name string) (*filter.Options, *Registry) {
	for i := range c.Filters {
		if f := &c.Filters[i]; f.Managed && f.Name == name {
			return f, nil
		}
	}
	for i := range c.Registries {
		if o, ok := c.Registries[i].Options.(*adapter.Options); ok && o.Managed && c.Registries[i].Name == name {
			return nil, &c.Registries[i]
		}
	}
	return nil, nil
}

// PluginSources returns where all plugins have their modules.
func (c *Config) PluginSources() (all []guest.Source) {
	for _, r := range c.Registries {
		if o, ok := r.Options.(*adapter.Options); ok {
			all = append(all, adapterSource(r.Name, o))
		}
	}
	for _, f := range c.Filters {
		all = append(all, filterSource(&f))
	}
	return all
}

func adapterSource(name string, o *adapter.Options) guest.Source {
	return guest.Source{Kind: guest.KindAdapter, Name: name, Plugin: o.Plugin, Manifest: o.Manifest, SHA256: o.SHA256}
}

func filterSource(f *filter.Options) guest.Source {
	return guest.Source{Kind: guest.KindFilter, Name: f.Name, Plugin: f.Plugin, Manifest: f.Manifest, SHA256: f.SHA256}
}

// ManagedSources returns where the managed plugins have their modules, by name.
func (c *Config) ManagedSources() map[string]guest.Source {
	all := map[string]guest.Source{}
	for _, s := range c.PluginSources() {
		f, r := c.ManagedPlugin(s.Name)
		if managed := map[string]bool{guest.KindFilter: f != nil, guest.KindAdapter: r != nil}; managed[s.Kind] {
			all[s.Name] = s
		}
	}
	return all
}

func (c *Config) validateManaged(m *strictyaml.Mistakes) {
	check := func(entry string) string {
		at := entry + ".managed"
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
			check(c.filterKey(i))
		}
	}
	for i, r := range c.Registries {
		if o, ok := r.Options.(*adapter.Options); ok && o.Managed {
			at := check(fmt.Sprintf("registries[%d]", i))
			if f, _ := c.ManagedPlugin(r.Name); f != nil {
				m.Add(at, "a managed filter has the name %q too, so a deploy could mean both: another name expected", r.Name)
			}
		}
	}
}

// Downloads returns the store in which a node with this configuration keeps plugins.
func (c *Config) Downloads() artifact.Store {
	if c.Node.DataDir == "" {
		return ""
	}
	return artifact.Store(guest.DownloadsIn(c.PluginDir()))
}

// Unchecked returns a line for each plugin that the command check leaves out, because it would
// have to download the module.
func (c *Config) Unchecked() []string {
	_, lines, _ := c.WithoutDownloads() // The command check reports the error
	return lines
}

// WithoutDownloads returns a configuration whose plugins load without a network, and a
// line for each plugin that is left out. The error names those that a node would not even
// try to download.
func (c *Config) WithoutDownloads() (offline *Config, lines []string, err error) {
	missing := func(what, name, source, pin string) bool {
		if !c.lacksDownload(source, pin) {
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
		if o, ok := r.Options.(*adapter.Options); ok && missing("registry", r.Name, o.Plugin, o.SHA256) {
			offline.Registries[i].Unchecked = true
		}
	}
	return offline, lines, err
}

// WithoutManagedDownloads is like [Config.WithoutDownloads] for the managed plugins of one kind,
// and returns the names of those that are left out. It keeps those that a node must not download.
func (c *Config) WithoutManagedDownloads(kind string) (without *Config, missing []string) {
	without = c.WithModules(nil)
	for name, s := range c.ManagedSources() {
		if s.Kind != kind || !c.lacksDownload(s.Plugin, s.SHA256) || c.Plugins.Download.Admits(s.Plugin) != nil {
			continue
		}
		missing = append(missing, name)
		if _, r := without.ManagedPlugin(name); r != nil {
			r.Unchecked = true
		} else {
			without.Filters = slices.DeleteFunc(without.Filters, func(f filter.Options) bool { return f.Name == name })
		}
	}
	return without, missing
}

func (c *Config) lacksDownload(source, pin string) bool {
	if !artifact.IsRemote(source) {
		return false
	}
	_, err := c.Downloads().Read(source, pin)
	return err != nil
}
