package http

import "github.com/edgecache/edgecache/registry"

// nameOf returns the name that a client means, or why no registry of this node can have it.
func (s *Server) nameOf(text string) (string, error) {
	if registry.CheckName(text) == nil {
		return text, nil
	}
	return nameOf(text, s.deps.Control.TakesAnyKey())
}

func nameOf(text string, anyKey bool) (string, error) {
	if !anyKey {
		return text, registry.CheckName(text)
	}
	name := registry.AsName(text)
	return name, registry.CheckKeyName(name)
}

// keyToName turns the key in the path of a value into its name.
func (s *Server) keyToName(c *call) {
	if name := registry.NameOfKey(c.name); name != c.name && s.deps.Control.TakesAnyKey() {
		c.name = name
	}
}
