package cache

import (
	"iter"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// StoredIn reports whether a store has had a registry of this name, and whether its records are of the
// same configuration. It must be called before the cache opens. The registry must be no mirror.
func (r *Registry) StoredIn(s Store) (known, alike bool) {
	text, _ := s.Identity(r.Name) // a store that fails has no records
	shape, _, _ := strings.Cut(text, " ")
	d := digestsOf(r)
	return shape != "", d.hasShape(shape)
}

// ShapeDigest covers everything that decides which record a name gets.
func (r *Registry) ShapeDigest() string { return digestsOf(r).shape }

// Asked returns the name for which the source of a key is asked, or "" if its registry does not cover the key.
func (c *Cache) Asked(key registry.Key) string {
	if u := c.ups.Load().byName[key.Registry]; u.mayHold(key.Name) {
		return u.upstreamName(key.Name)
	}
	return ""
}

// AskAgain ends the back-off of names whose source has stopped failing them. They are spelled as for [Cache.Asked].
func (c *Cache) AskAgain(registryName string, asked iter.Seq[string]) {
	u := c.ups.Load().byName[registryName]
	if u == nil {
		return
	}
	for a := range asked {
		name, ok := u.localName(a)
		if e := c.mem.peek(registry.Key{Registry: u.Name, Name: name}); ok && e != nil && e.fails > 0 {
			c.fills.fetchSoon(u, name, mustFetch)
		}
	}
}
