package generation

import (
	"hash/maphash"

	"github.com/edgecache/edgecache/registry"
)

// keyGenerations are the generations of single keys. They are no map, because
// each change in a registry adds a key and removes another, and a map gets slow
// when most of its slots were deleted.
//
// The newest raises are in a ring. Each raise has a number, from 1 on, and is
// in the ring at that number modulo the ring's length. Raises with numbers
// below first are forgotten. Raises whose hashes have the same remainder form a
// list that begins in newest.
//
// Only the hash of a key is kept. If two keys have the same hash, they share a
// generation, which can only make it stricter.
type keyGenerations struct {
	seed        maphash.Seed
	ring        []keyGeneration // its length is a power of two
	newest      []uint64        // the number of the newest raise for each remainder of a hash
	first, next uint64          // the numbers of the oldest raise in the ring, and of the next one
	count       int             // how many keys have a generation
}

// A keyGeneration is the generation of a key after a raise. If the key was
// raised again later, the older keyGeneration is zero.
type keyGeneration struct {
	registry.Generation
	hash   uint64
	before uint64 // the number of the raise before it in the list
}

const minRing = 64

func newKeyGenerations() keyGenerations {
	return keyGenerations{seed: maphash.MakeSeed(), first: 1, next: 1}
}

// slot returns a number modulo a length, which must be a power of two.
func slot(number uint64, length int) uint64 { return number & uint64(length-1) }

func (g *keyGenerations) at(number uint64) *keyGeneration { return &g.ring[slot(number, len(g.ring))] }

// get returns the generation of a key, nil if there is none.
func (g *keyGenerations) get(k registry.Key) *registry.Generation {
	if g.count == 0 {
		return nil
	}
	if link := g.find(maphash.Comparable(g.seed, k)); *link >= g.first {
		return &g.at(*link).Generation
	}
	return nil
}

// find returns a pointer to the number of the newest raise of a hash. If there
// is none, the number is below first.
func (g *keyGenerations) find(hash uint64) *uint64 {
	link := &g.newest[slot(hash, len(g.newest))]
	for *link >= g.first {
		at := g.at(*link)
		if at.hash == hash {
			break
		}
		link = &at.before
	}
	return link
}

// raise notes that k was invalidated at a position. If there are already limit
// keys, it forgets the oldest ones, and calls forget with their generations.
func (g *keyGenerations) raise(k registry.Key, m registry.Mode, position registry.Position, limit int, forget func(*registry.Generation)) {
	hash := maphash.Comparable(g.seed, k)
	n := keyGeneration{hash: hash}
	if g.count > 0 {
		if link := g.find(hash); *link >= g.first {
			old := g.at(*link)
			n.Generation, old.Generation = old.Generation, registry.Generation{}
			*link = old.before
			g.count--
		}
	}
	n.Raise(m, position)
	for g.count > 0 && g.count >= limit {
		oldest := g.at(g.first)
		g.first++
		if oldest.Generation != (registry.Generation{}) {
			g.count--
			forget(&oldest.Generation)
		}
	}
	if g.next-g.first >= uint64(len(g.ring)) {
		g.compact()
	}
	g.add(n)
	g.count++
}

// add adds a raise to the ring, which must have room.
func (g *keyGenerations) add(n keyGeneration) {
	link := &g.newest[slot(n.hash, len(g.newest))]
	n.before, *link = *link, g.next
	*g.at(g.next) = n
	g.next++
}

// compact removes the raises that are zero. If more than half of the ring is in
// use without them, it doubles the ring.
func (g *keyGenerations) compact() {
	old := *g
	size := max(len(old.ring), minRing)
	if 2*g.count > size {
		size *= 2
	}
	if size > len(old.ring) {
		g.ring, g.newest = make([]keyGeneration, size), make([]uint64, size)
	} else { // each raise moves to a slot that was read already, or stays in its own
		clear(g.newest)
	}
	g.next = g.first
	for i := old.first; i < old.next; i++ {
		if n := *old.at(i); n.Generation != (registry.Generation{}) {
			g.add(n)
		}
	}
}
