package cache

import (
	"slices"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// An invalidation reaches the disks of all nodes, so its selectors leave out the secrets of URLs.

// HashURLsWhile sets the function that tells whether all nodes understand [mirror.WithHashedURLs]. Without
// one, they do not. It must be called before [Cache.Open].
func (c *Cache) HashURLsWhile(understood func() bool) { c.mirrors.hashesURLs = understood }

func (ms *mirrors) mayHashURLs() bool { return ms.hashesURLs != nil && ms.hashesURLs() }

// withoutSecrets returns selectors that cover at least as much. It does not change its argument.
func (c *Cache) withoutSecrets(selectors []registry.Selector) (list []registry.Selector) {
	hasMirror := slices.ContainsFunc(c.ups.Load().all, func(u *upstream) bool { return u.mirror != nil })
	if !hasMirror {
		return selectors
	}
	mayHash := c.mirrors.mayHashURLs()
	for _, s := range selectors {
		switch {
		case c.isMirror(s.Key.Registry):
			list = append(list, mirror.WithoutSecrets(s, mayHash)...)
		case s.Key.Registry == "" && !s.ByKey(): // it covers other registries too, whose names have no digests
			list = append(list, mirror.WithoutSecrets(s, false)...)
		default:
			list = append(list, s)
		}
	}
	return list
}

// OfWrite returns the selectors for what a write through a mirror has changed, as they may reach a disk.
func (c *Cache) OfWrite(changed []registry.Selector) []registry.Selector {
	if c.mirrors.mayHashURLs() {
		changed = mirror.WithHashedURLs(changed)
	}
	if changed = c.withoutSecrets(changed); c.IsLeaf() && len(changed) > 0 {
		changed = append(slices.Clip(changed), mirror.WriteMark(changed[0].Key.Registry))
	}
	return changed
}

func shownTag(tag string) string { return mirror.ShownTag(tag) }

// prefixText names the selector of a prefix for people.
func prefixText(prefix string) string {
	if mirror.MayBeHashedURL(prefix) {
		return "its URL"
	}
	return "prefix " + prefix
}
