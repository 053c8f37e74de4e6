package duty

import (
	"encoding/binary"
	"hash/fnv"
)

// A choice finds the owner of a name by rendezvous hashing (Thaler, Ravishankar:
// Using name-based mappings to increase hit rates, 1998): when a node comes or
// goes, only the names of that node move.
type choice struct {
	registry, name string
	id, weight     uint64 // of the best node so far; an id of 0: none was offered
}

// offer reports whether a node is the best so far.
func (c *choice) offer(id uint64) bool {
	w := weight(id, c.registry, c.name)
	if c.id != 0 && (w < c.weight || w == c.weight && id > c.id) {
		return false
	}
	c.id, c.weight = id, w
	return true
}

// weight must return the same on all nodes, of all versions.
func weight(id uint64, registry, name string) uint64 {
	h := fnv.New64a()
	h.Write(binary.LittleEndian.AppendUint64(nil, id))
	h.Write([]byte(registry))
	h.Write([]byte{0})
	h.Write([]byte(name))
	return Mix(h.Sum64()) // FNV spreads the last bytes over the low bits only
}

// Mix spreads the differences between numbers over all bits. It is the last
// step of MurmurHash3.
func Mix(x uint64) uint64 {
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}
