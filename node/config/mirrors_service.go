package config

import (
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// checkService adds a mistake if no registry of this node can have the service that is a mirror's origin.
func (c *Config) checkService(m *strictyaml.Mistakes, at string, s *mirror.Service) {
	var names []string // of the registries that could be meant
	covered := false
	for i := range c.Registries {
		r := &c.Registries[i]
		switch {
		case r.Type == "": // that was reported already
			return
		case r.Kind == registry.KindService:
			names = append(names, r.Name)
			covered = covered || (s.Registry == "" || s.Registry == r.Name) && registry.MatchAny(r.Services, s.Name)
		case r.Name == s.Registry:
			m.Add(at, "the registry %s is of kind %s; one of kind service expected", r.Name, r.Kind)
			return
		}
	}
	switch {
	case names == nil:
		m.Add(at, "it names a service, and the node has no registry of services; add one, as in --set 'registries=[{name: consul, type: consul}]'")
	case s.Registry != "" && !slices.Contains(names, s.Registry):
		m.Add(at, "there is no registry %q; one of %s expected", s.Registry, strings.Join(names, ", "))
	case !covered:
		m.Add(at, "no registry is asked for the service %q; add it to the key services of the one that has it", s.Name)
	}
}
