package cache

import (
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// Matching returns how many records in memory, frozen or not, the selectors of an invalidation cover,
// among those that reads allow. Unless all selectors are names, it walks all entries.
func (c *Cache) Matching(selectors []registry.Selector, reads *registry.Reads) int {
	us := c.ups.Load()
	if c.opts.Respell != nil {
		selectors = append(slices.Clip(selectors), c.opts.Respell(selectors)...)
	}
	selectors = c.withoutSecrets(selectors)
	found := map[registry.Key]bool{}
	for _, s := range selectors {
		for e := range c.mem.covered(us, s) {
			if e.rec != nil && reads.Allow(e.key.Registry, e.key.Name) {
				found[e.key] = true
			}
		}
		for _, u := range us.all {
			for _, rec := range c.frozen.layerOf(u.Name).covered(us, u, s) {
				if reads.Allow(rec.Key.Registry, rec.Key.Name) {
					found[rec.Key] = true
				}
			}
		}
	}
	return len(found)
}
