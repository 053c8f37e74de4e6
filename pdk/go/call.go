package edgecache

import (
	"iter"
	"unsafe"
)

const (
	inSize  = 64 << 10 // bytes that the host may write
	outSize = 20 << 10 // bytes that a verdict may take: an order of 10 000
	aligned = 16

	absent  = 0xffffffff // as an offset: there is no value
	numeric = 0xfffffffe // as a length: the offset is the value
)

// memory contains the arena, which begins at the first aligned address.
var memory [inSize + outSize + aligned]byte

// A Call is a request that the filter has to decide. It is the arena, as the
// host has written it, so a Call and its instances are valid only until decide
// returns. Their strings are copies, which a filter may keep.
type Call struct {
	magic                   uint32
	header, flags           uint16
	version, now            uint64
	count, instances        uint32
	stride, attributes      uint16
	slots, out, outCapacity uint32
	name, nameLength        uint32
	document                uint32 // only for rewrite
	documentLength          uint32
}

// A slot says where a string is, or holds a number.
type slot struct{ off, length uint32 }

func arena() *Call {
	at := uintptr(unsafe.Pointer(&memory))
	return (*Call)(unsafe.Pointer(&memory[-at&(aligned-1)]))
}

func (c *Call) at(off uint32) unsafe.Pointer { return unsafe.Add(unsafe.Pointer(c), off) }

func (c *Call) slot(table uint32, i int) *slot {
	return (*slot)(c.at(table + uint32(i)*uint32(unsafe.Sizeof(slot{}))))
}

// Now returns the time of the call, in milliseconds since 1970 UTC. A verdict
// that depends on it must not be Cacheable.
func (c *Call) Now() int64 { return int64(c.now) }

// Name returns the service's name.
func (c *Call) Name() string { return recordText(c.name, c.nameLength) }

// TooLong reports whether an attribute is missing because it was longer than
// 16 KiB, or did not fit.
func (c *Call) TooLong() bool { return c.flags&(1<<4) != 0 }

// Attribute returns an attribute of the request. i is its place in the
// manifest's needs: first the headers, then query, then attrs, then record. ok
// is false if the request or the record does not have it.
func (c *Call) Attribute(i int) (text string, ok bool) {
	if i < 0 || i >= int(c.attributes) {
		return "", false
	}
	s := c.slot(c.slots, i)
	if s.off == absent || s.length == numeric {
		return "", false
	}
	return c.attribute(i, s), true
}

// A Place is where a text is in the arena. The host writes equal texts of a
// record only once, and the client's zone with them. So two of these texts are
// equal if, and only if, they have the same Place.
type Place uint64

// placed has the bits of a word that are a Place. The other bits belong to the
// next fields of an instance.
const placed = 1<<48 - 1

// Place returns where an attribute's text is. ok is false if the request does
// not have the attribute.
func (c *Call) Place(i int) (place Place, ok bool) {
	if i < 0 || i >= int(c.attributes) {
		return 0, false
	}
	s := c.slot(c.slots, i)
	return Place(s.length)<<32 | Place(s.off), s.off != absent && s.length != numeric
}

// Number returns an attribute that is a number. Those are the attrs with #hash.
func (c *Call) Number(i int) (number uint32, ok bool) {
	if i < 0 || i >= int(c.attributes) {
		return 0, false
	}
	s := c.slot(c.slots, i)
	return s.off, s.length == numeric
}

// Count returns the number of instances, 10 000 at most.
func (c *Call) Count() int { return int(c.count) }

// At returns the instance with number i, from 0 to Count()-1.
func (c *Call) At(i int) *Instance {
	if uint(i) >= uint(c.count) {
		panic("edgecache: no such instance")
	}
	return (*Instance)(c.at(c.instances + uint32(i)*uint32(c.stride)))
}

// Instances returns all instances, in the order in which the answer would have
// them.
func (c *Call) Instances() iter.Seq2[int, *Instance] {
	return func(yield func(int, *Instance) bool) {
		for i := range c.Count() {
			if !yield(i, c.At(i)) {
				return
			}
		}
	}
}
