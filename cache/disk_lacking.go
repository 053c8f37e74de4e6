package cache

import (
	"hash/maphash"

	"github.com/edgecache/edgecache/registry"
)

// lacking has the hashes of some keys that reads have lately not found on disk, and of
// which no change was queued since. A caller that first asks only the cache, and then
// looks up the name again, so searches the disk once. The filter of a store cannot take
// its place: that lets some keys through, and is not there at the start.
type lacking struct {
	seed   maphash.Seed
	hashes [1024]uint64
}

func (l *lacking) slot(k registry.Key) (slot *uint64, hash uint64) {
	hash = maphash.Comparable(l.seed, k)
	return &l.hashes[hash%uint64(len(l.hashes))], hash
}

func (l *lacking) hasLocked(k registry.Key) bool {
	slot, hash := l.slot(k)
	return *slot == hash
}

func (l *lacking) addLocked(k registry.Key) {
	slot, hash := l.slot(k)
	*slot = hash
}

func (l *lacking) removeLocked(k registry.Key) {
	if slot, hash := l.slot(k); *slot == hash {
		*slot = 0
	}
}

// A filteredStore is a [Store] that knows of most keys without a search that it lacks them.
type filteredStore interface {
	Lacks(k registry.Key) bool
}

// lacksLocked reports whether the disk surely has no entry of a key. A change may be queued.
func (d *disk) lacksLocked(k registry.Key) bool {
	s, ok := d.store.(filteredStore)
	return ok && s.Lacks(k) || d.lacking.hasLocked(k)
}
