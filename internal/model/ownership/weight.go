package ownership

import (
	"encoding/binary"
	"hash/fnv"
	"math"
)

// A choice finds the owner of a name by rendezvous hashing (Thaler, Ravishankar:
// Using name-based mappings to increase hit rates, 1998): when a node comes or
// goes, only the names of that node move.
type choice struct {
	registry, name string
	id, weight     uint64 // of the best node so far; an id of 0: none was offered
	size           uint64
}

// offer reports whether a node is the best so far.
func (c *choice) offer(id uint64) bool { return c.offerSized(id, 0) }

// offerSized is offer for nodes that win in proportion to their sizes. Among equal ones, it chooses as offer does.
func (c *choice) offerSized(id, size uint64) bool {
	w := weight(id, c.registry, c.name)
	loses := w < c.weight || w == c.weight && id > c.id
	if size != c.size {
		loses = sized(w, size) < sized(c.weight, c.size)
	}
	if c.id != 0 && loses {
		return false
	}
	c.id, c.weight, c.size = id, w, size
	return true
}

// sized is the logarithmic method of weighted rendezvous hashing. Processors may round it differently, which changes a choice only in a near tie.
func sized(weight, size uint64) float64 {
	uniform := (float64(weight>>12) + 0.5) / (1 << 52)
	return float64(size) / -math.Log(uniform)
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
