package bodies

import "encoding/hex"

// An index has the whole files in their order of use. Apart from the checks, it holds no pointers and
// about 70 bytes for each file, so that a million of them cost the garbage collector nothing.
type index struct {
	at     map[[idBytes]byte]int32
	slots  []slot // a ring through slots[0], whose next is the least recently used file
	unused []int32
	bytes  int64

	checked map[int32]*checks // by slot, of the files above Short that have been open

	yielded int32  // the files up to this slot have yielded; 0: none has
	round   uint16 // rises with each reclaim
}

type slot struct {
	id         [idBytes]byte
	size       int64
	prev, next int32
	holds      uint32 // how often the file was held, see [Store.Sweep]
	round      uint16 // in which it has yielded
	owed       uint8  // the uses that it still needs to get its place back
}

func newIndex() index {
	return index{at: map[[idBytes]byte]int32{}, slots: make([]slot, 1), checked: map[int32]*checks{}}
}

// parseID needs a text for which [IsID] holds.
func parseID(text string) (id [idBytes]byte) {
	_, _ = hex.Decode(id[:], []byte(text))
	return id
}

func (s slot) name() string { return hex.EncodeToString(s.id[:]) }

// find returns the slot of a file, or 0.
func (x *index) find(id string) int32 {
	if !IsID(id) {
		return 0
	}
	return x.at[parseID(id)]
}

// add returns the slot of a new file, which is the least recently used of those that have not yielded.
func (x *index) add(id [idBytes]byte, size int64) (at int32) {
	if n := len(x.unused); n > 0 {
		at, x.unused = x.unused[n-1], x.unused[:n-1]
	} else {
		at, x.slots = int32(len(x.slots)), append(x.slots, slot{})
	}
	x.at[id], x.slots[at] = at, slot{id: id, size: size, holds: x.slots[at].holds + 1}
	x.bytes += size
	x.linkAfter(x.yielded, at)
	return at
}

// usesToReturn is how often a file that has yielded must be used to get its place back. Chance alone brings one or two uses.
const usesToReturn = 3

// use makes a file the most recently used one.
func (x *index) use(at int32) {
	if s := &x.slots[at]; s.round == x.round && s.owed > 1 {
		s.owed--
		return
	}
	x.unlink(at)
	x.linkAfter(x.slots[0].prev, at)
}

// yield makes a file the last of those that go first.
func (x *index) yield(at int32) {
	x.unlink(at)
	x.linkAfter(x.yielded, at)
	x.yielded, x.slots[at].round, x.slots[at].owed = at, x.round, usesToReturn
}

// reclaim makes the files that have yielded the most recently used ones, by moving the head of the ring.
func (x *index) reclaim() {
	if last := x.yielded; last != 0 {
		x.unlink(0)
		x.linkAfter(last, 0)
		x.yielded, x.round = 0, x.round+1
	}
}

func (x *index) remove(at int32) {
	x.unlink(at)
	delete(x.at, x.slots[at].id)
	delete(x.checked, at)
	x.bytes -= x.slots[at].size
	x.unused = append(x.unused, at)
}

func (x *index) isUsed(at int32) bool { return x.at[x.slots[at].id] == at }

func (x *index) linkAfter(prev, at int32) {
	next := x.slots[prev].next
	x.slots[at].prev, x.slots[at].next = prev, next
	x.slots[prev].next, x.slots[next].prev = at, at
}

func (x *index) unlink(at int32) {
	s := x.slots[at]
	if x.yielded == at {
		x.yielded = s.prev
	}
	x.slots[s.prev].next, x.slots[s.next].prev = s.next, s.prev
}
