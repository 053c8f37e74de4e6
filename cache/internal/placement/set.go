package placement

import (
	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/registry"
)

// mostKeys bounds a Set to about 20 MB, and Notes to twice that.
const mostKeys = 1 << 20

var hasher = seeded.NewHasher()

// Tag returns the hash that stands for a key in this process. It is not 0. In a full table, one other key in 4 000 shares it.
func Tag(k registry.Key) uint32 { return max(uint32(hasher.Pair(k.Registry, k.Name)), 1) }

// put adds to a table. If that is full, a new tag displaces a random one.
func put[V any](table map[uint32]V, tag uint32, value V) {
	if table[tag] = value; len(table) > mostKeys {
		for other := range table {
			delete(table, other)
			break
		}
	}
}

// A Set counts keys.
type Set map[uint32]struct{}

// Add adds a key.
func (s Set) Add(k registry.Key) { put(s, Tag(k), struct{}{}) }

// Remove removes a key.
func (s Set) Remove(k registry.Key) { delete(s, Tag(k)) }
