package config

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/project"
	"github.com/edgecache/edgecache/registry"
)

// A MirrorHandler is one entry of a mirror's `handlers`. It stands for an entry of `filters`, whose
// keys it has apart from Paths.
type MirrorHandler struct {
	Name     string            `yaml:"name"` // "": that of the project or the file
	Plugin   string            `yaml:"plugin"`
	Paths    registry.Strings  `yaml:"paths"` // globs that begin with /; none: all
	Config   map[string]any    `yaml:"config"`
	Allow    registry.Strings  `yaml:"allow"`
	Bindings map[string]string `yaml:"bindings"`
	Manifest string            `yaml:"manifest"`
	SHA256   string            `yaml:"sha256"`
	Managed  bool              `yaml:"managed"`
	Pool     int               `yaml:"pool"`
}

// spellOutHandlers moves the handlers of all mirrors to the end of `filters`. Reloads, peers and
// deploys then see only that list, and a change of a handler leaves its mirror as it is.
func (c *Config) spellOutHandlers(m *strictyaml.Mistakes) {
	move := func(at, mirror string, list *[]MirrorHandler) {
		for i, h := range *list {
			key := fmt.Sprintf("%s.handlers[%d]", at, i)
			c.Filters, c.handlerKeys = append(c.Filters, h.entry(m, key, mirror)), append(c.handlerKeys, key)
		}
		*list = nil
	}
	for i, r := range c.Registries {
		if o, ok := r.Options.(*MirrorOptions); ok {
			move(fmt.Sprintf("registries[%d]", i), r.Name, &o.Handlers)
		}
	}
	for i := range c.Mirrors {
		move(fmt.Sprintf("mirrors[%d]", i), c.Mirrors[i].Name, &c.Mirrors[i].Handlers)
	}
}

func (h *MirrorHandler) entry(m *strictyaml.Mistakes, key, mirror string) filter.Options {
	f := filter.Defaults()
	f.Name, f.Registries, f.OnlyHandler = cmp.Or(h.Name, nameOfProject(h.Plugin), nameOfFile(h.Plugin)), registry.Strings{mirror}, true
	f.Plugin, f.Manifest, f.SHA256, f.Managed = h.Plugin, h.Manifest, h.SHA256, h.Managed
	f.Config, f.Allow, f.Bindings, f.Pool = h.Config, h.Allow, h.Bindings, h.Pool
	if len(h.Paths) > 0 {
		f.Services = nil
	}
	for _, glob := range h.Paths {
		if glob != "*" && (!strings.HasPrefix(glob, "/") || strings.ContainsAny(glob, "%#") || strings.Contains(glob, "//")) {
			m.Add(key+".paths", "%q would match no request; a decoded path with single slashes expected, as in /api/*", glob)
		}
		f.Services = append(f.Services, strings.TrimLeft(glob, "/"))
	}
	return f
}

// nameOfProject returns the name in Wrangler's file, or "" if there is no such file. The name of
// the folder may differ between members.
func nameOfProject(plugin string) string {
	if !project.Is(plugin) {
		return ""
	}
	p, err := project.Read(plugin, "")
	if err != nil || p.File == "" { // resolveProjects reports the error
		return ""
	}
	return labelOf(cmp.Or(p.Name, "worker"))
}

// nameOfFile returns "shop" for ./dist/Shop.bundle.js.
func nameOfFile(plugin string) string {
	name := path.Base(filepath.ToSlash(plugin))
	if end := strings.IndexAny(name, ".@?"); end >= 0 {
		name = name[:end]
	}
	return labelOf(name)
}

// filterKey returns the key at which the operator has written an entry of `filters`.
func (c *Config) filterKey(i int) string {
	if moved := i - (len(c.Filters) - len(c.handlerKeys)); moved >= 0 {
		return c.handlerKeys[moved]
	}
	return fmt.Sprintf("filters[%d]", i)
}
