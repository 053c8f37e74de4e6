package http

import "github.com/edgecache/edgecache/registry"

// AuthorizeRead implements [face.Call].
func (c *call) AuthorizeRead() error {
	if c.late == "" {
		return nil
	}
	return c.port.authorize(c, c.late)
}

// Reads implements [face.Call].
func (c *call) Reads() *registry.Reads { return c.reads() }

// readsOf returns the rules that the engine applies to names of a kind. No parameter
// of a request can name the kind of keys, so only a face asks for it.
func readsOf(kind registry.Kind, by caller) *registry.Reads {
	if kind == registry.KindKeys {
		return nil
	}
	return by.reads()
}
