package placement

import (
	"hash/maphash"

	"github.com/edgecache/edgecache/registry"
)

// mostKeys bounds a Set to about 20 MB.
const mostKeys = 1 << 20

var seed = maphash.MakeSeed()

// A Set has keys by their hashes. If it is full, a new key displaces a random one.
type Set map[uint32]struct{}

func hashOf(k registry.Key) uint32 { return uint32(maphash.Comparable(seed, k)) }

// Add adds a key.
func (s Set) Add(k registry.Key) {
	if len(s) == mostKeys {
		for other := range s {
			delete(s, other)
			break
		}
	}
	s[hashOf(k)] = struct{}{}
}

// Remove removes a key.
func (s Set) Remove(k registry.Key) { delete(s, hashOf(k)) }

// Has reports whether a key was added. In a full set, it is wrong for one other key in 4 000.
func (s Set) Has(k registry.Key) bool {
	_, ok := s[hashOf(k)]
	return ok
}
