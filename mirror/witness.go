package mirror

import (
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// A leaf sees writes and revocations also if its token may not invalidate, and the other nodes must hear of them.

// WriteMark returns a selector that covers nothing, and tells a leaf's parent that a write has caused its invalidation.
func WriteMark(registryName string) registry.Selector {
	return registry.Selector{Key: registry.Key{Registry: registryName}, Prefix: hashedURL + "write"}
}

// Witnessed returns the mode in which a token that only reads a mirror may pass an invalidation on, or
// [registry.ModeNone]. What a write has changed is revalidated, as any reader may demand, and stays
// for an outage. The entries of a credential go, because only a node that has seen that knows its tag.
func Witnessed(inv *registry.Invalidation) registry.Mode {
	if len(inv.Selectors) == 0 {
		return registry.ModeNone
	}
	in := inv.Selectors[0].Key.Registry
	switch {
	case in == "", slices.ContainsFunc(inv.Selectors, func(s registry.Selector) bool { return s.Key.Registry != in || s.All }):
		return registry.ModeNone
	case slices.Contains(inv.Selectors, WriteMark(in)):
		return min(inv.Mode, registry.ModeVerify)
	case slices.ContainsFunc(inv.Selectors, func(s registry.Selector) bool {
		return s != registry.Selector{Key: registry.Key{Registry: in}, Tag: s.Tag} || !IsCredentialTag(s.Tag)
	}):
		return registry.ModeNone
	}
	return inv.Mode
}
