package cache

import (
	"iter"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// KnownNames yields the keys that a registry has listed or whose record is in memory, some of them
// twice, and for each whether its registry ignores case. It asks no registry.
func (c *Cache) KnownNames() iter.Seq2[registry.Key, bool] {
	return func(yield func(registry.Key, bool) bool) {
		ups := c.ups.Load()
		merges := slices.DeleteFunc(slices.Clone(ups.all), func(u *upstream) bool { return !u.merges() })
		yieldAll := func(u *upstream, name string) bool {
			for _, m := range merges {
				if slices.Contains(m.parts, u) && !yield(registry.Key{Registry: m.Name, Name: name}, u.can.FoldCase) {
					return false
				}
			}
			return yield(registry.Key{Registry: u.Name, Name: name}, u.can.FoldCase)
		}
		for _, u := range ups.all {
			list := u.list.newest.Load()
			if list == nil {
				continue
			}
			for _, name := range list.names {
				if !yieldAll(u, name) {
					return
				}
			}
		}
		for e := range c.mem.all() {
			u := ups.byName[e.key.Registry]
			if u != nil && e.rec != nil && !yieldAll(u, e.key.Name) {
				return
			}
		}
	}
}
