package node

import (
	"maps"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// RegistryKinds returns the types of registries, each with the kinds for which it
// has a mapping of its own. A type that serves any kind alike has only the default.
func RegistryKinds() map[string][]registry.Kind {
	kinds := map[string][]registry.Kind{}
	for name, t := range registryTypes() {
		if kinds[name] = t.kinds; t.kinds == nil {
			kinds[name] = []registry.Kind{registry.KindService}
		}
	}
	return kinds
}

// FeedTypes returns the types of feeds.
func FeedTypes() []string { return slices.Sorted(maps.Keys(feedTypes())) }
