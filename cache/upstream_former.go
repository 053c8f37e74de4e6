package cache

import (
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
