package cache

import (
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/confine"
	"github.com/edgecache/edgecache/registry"
)

// Visible returns what a leaf with these rules hears of a selector. That covers all that the
// selector covers of what the leaf may hold, and has no name, tag or prefix that the leaf may
// not know. ok is false if the selector covers nothing of that.
func (c *Cache) Visible(s registry.Selector, reads *registry.Reads) (shown registry.Selector, ok bool) {
	us := c.ups.Load()
	switch {
	case reads == nil:
		return s, true
	case len(us.all) == 0: // a new leaf cannot tell what its own leaves have from another parent
		return registry.Selector{All: true}, true
	case c.isMirror(s.Key.Registry): // see readablePatterns
		return s, reads.AllowKeysBelow(s.Key.Registry, "")
	case s.ByKey(): // the leaf may have the registry from another parent
		ok = c.Hands(s.Key, reads) || reads.AllowIn(c.KindOf(s.Key.Registry), s.Key.Registry, s.Key.Name)
		s.Key.Registry = us.knownAs(s.Key.Registry, reads)
		return s, ok
	}
	if shown = readable(us, s, reads); shown == (registry.Selector{}) && us.mayCover(s, reads) {
		shown.All, shown.Key.Registry = true, us.knownAs(s.Key.Registry, reads)
	}
	return shown, shown != registry.Selector{}
}

// knownAs returns the name of a registry, or "" for all if it is a merge that a leaf with these
// rules does not know. The leaf may hold its parts.
func (us *upstreams) knownAs(name string, reads *registry.Reads) string {
	if u := us.byName[name]; u != nil && u.merges() && !reads.Reach(name) {
		return ""
	}
	return name
}

// mayCover reports whether a selector of many names may cover one that a leaf holds, be it as a
// part of another merge, or in another spelling than its rules have.
func (us *upstreams) mayCover(s registry.Selector, reads *registry.Reads) bool {
	return slices.ContainsFunc(us.all, func(u *upstream) bool {
		patterns, _ := us.readablePatterns(u, reads)
		return us.selects(s, u) && slices.ContainsFunc(patterns, func(p string) bool {
			return mayBegin(p, s.Prefix) || u.can.FoldCase && mayBegin(strings.ToLower(p), strings.ToLower(s.Prefix))
		})
	})
}

// Confine returns what a leaf with these rules may invalidate of some selectors, or why it may not.
func (c *Cache) Confine(selectors []registry.Selector, reads *registry.Reads) ([]registry.Selector, error) {
	in := confine.Registries{KindOf: c.KindOf}
	for _, u := range c.ups.Load().all {
		in.Names = append(in.Names, u.Name)
	}
	return in.Selectors(selectors, reads)
}

// Tellable returns the selectors of a peer's invalidation of which leaves may hear, as clients may.
func (c *Cache) Tellable(inv *registry.Invalidation) []registry.Selector {
	return c.peers.tellable(c.ups.Load(), inv)
}
