package config

import (
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/internal/base/suggest"
	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/registry"
)

// A KnownName is a name that a registry has, or without Name the registry itself.
type KnownName struct {
	registry.Key
	FoldCase bool
	Record   *registry.Record // nil: it is not in memory
}

func (n KnownName) fits(glob string) bool {
	if n.FoldCase {
		return registry.Match(strings.ToLower(glob), strings.ToLower(n.Name))
	}
	return registry.MatchPath(glob, n.Name)
}

type namePatterns struct{ unmatched.Patterns[KnownName] }

// NamePatterns returns the values that select among registries and their names.
func (c *Config) NamePatterns() unmatched.Patterns[KnownName] {
	var p namePatterns
	for i := range c.Registries {
		r := &c.Registries[i]
		p.addNames("registries."+r.Name+".services", []string{r.Name}, r.Services)
		p.addWarm(r)
		p.addSelectors(r)
	}
	for _, f := range c.Filters {
		p.addRegistries("filters."+f.Name+".registries", f.Registries)
		p.addNames("filters."+f.Name+".services", f.Registries, f.Services)
	}
	for i, t := range c.HTTP.Tokens {
		p.addRights(fmt.Sprintf("http.tokens[%d].", i), t.Registries, t.Read)
	}
	for i, t := range c.Admin.Tokens {
		p.addRights(fmt.Sprintf("admin.tokens[%d].", i), t.Registries, t.Read)
	}
	for i, r := range c.OIDC.Roles {
		p.addRights(fmt.Sprintf("oidc.roles[%d].", i), r.Registries, r.Read)
	}
	return p.Patterns
}

func (p *namePatterns) addRegistries(key string, globs []string) {
	for _, glob := range globs {
		p.Add(key, glob, func(n KnownName) bool { return registry.Match(glob, n.Registry) })
	}
}

func (p *namePatterns) addNames(key string, registries, globs []string) {
	for _, glob := range globs {
		if glob != "*" {
			ofFilter := []string{glob}
			p.Add(key, glob, func(n KnownName) bool {
				return registry.MatchAny(registries, n.Registry) && (n.fits(glob) || registry.MatchAnyPath(ofFilter, n.Name))
			})
		}
	}
}

func (p *namePatterns) addWarm(r *Registry) {
	if r.warmMode() != "" {
		return
	}
	for _, glob := range r.Warm {
		added := p.Add("registries."+r.Name+".warm", glob, func(n KnownName) bool { return n.Registry == r.Name && n.fits(glob) })
		if word := suggest.Nearest(glob, warmModes); word != "" {
			added.Hint = "it is taken as a name; did you mean warm: " + word + "?"
		}
	}
}

func (p *namePatterns) addRights(at string, registries, reads []string) {
	p.addRegistries(at+"registries", registries)
	for _, rule := range reads {
		in, glob, limited := strings.Cut(rule, "/")
		p.Add(at+"read", rule, func(n KnownName) bool { return registry.Match(in, n.Registry) && (!limited || n.fits(glob)) })
	}
}

// WaiverPatterns returns the entries of consul.allow_stale, each of which matches itself.
func (c *Config) WaiverPatterns() (patterns unmatched.Patterns[string]) {
	for _, entry := range c.Consul.AllowStale {
		patterns.Add("consul.allow_stale", entry, func(used string) bool { return used == entry })
	}
	return patterns
}
