package bodies

import (
	"container/heap"
	"encoding/hex"
	"time"

	"github.com/edgecache/edgecache/mirror/eviction"
)

// An index has the whole files in the order of their eviction priority. Apart from the checks, it holds no pointers and
// about 90 bytes for each file, so that a million of them cost the garbage collector nothing.
type index struct {
	at     map[[idBytes]byte]int32
	slots  []slot // slots[0] stands for no file
	unused []int32
	bytes  int64
	tiers  [eviction.Tiers]tier

	checked map[int32]*checks // by slot, of the files above Short that have been open
}

type slot struct {
	id    [idBytes]byte
	size  int64  // in whole blocks
	used  int64  // Unix ns
	ends  uint32 // Unix s; 0: not known
	tag   uint32 // see [Options.Judge]; 0: not known
	place int32  // in its tier
	holds uint16 // how often the file was held, see [Store.Sweep]
	tier  eviction.Tier

	orphaned bool // see [Store.Orphan]
}

// A tier is a heap of slots, whose top is the least recently used file.
type tier struct {
	slots *[]slot
	heap  []int32
	bytes int64
}

func (t *tier) slot(i int) *slot   { return &(*t.slots)[t.heap[i]] }
func (t *tier) Len() int           { return len(t.heap) }
func (t *tier) Less(i, j int) bool { return t.slot(i).used < t.slot(j).used }

func (t *tier) Swap(i, j int) {
	t.heap[i], t.heap[j] = t.heap[j], t.heap[i]
	t.slot(i).place, t.slot(j).place = int32(i), int32(j)
}

func (t *tier) Push(at any) {
	last := len(t.heap)
	t.heap = append(t.heap, at.(int32))
	t.slot(last).place = int32(last)
	t.bytes += t.slot(last).size
}

func (t *tier) Pop() any {
	last := len(t.heap) - 1
	t.bytes -= t.slot(last).size
	t.heap = t.heap[:last]
	return nil
}

func newIndex() *index {
	x := &index{at: map[[idBytes]byte]int32{}, slots: make([]slot, 1), checked: map[int32]*checks{}}
	for i := range x.tiers {
		x.tiers[i].slots = &x.slots
	}
	return x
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

// add returns the slot of a new file.
func (x *index) add(id [idBytes]byte, size int64, used time.Time) (at int32) {
	if n := len(x.unused); n > 0 {
		at, x.unused = x.unused[n-1], x.unused[:n-1]
	} else {
		at, x.slots = int32(len(x.slots)), append(x.slots, slot{})
	}
	x.at[id], x.slots[at] = at, slot{id: id, size: size, used: used.UnixNano(), holds: x.slots[at].holds + 1, tier: eviction.Last}
	x.bytes += size
	x.shelve(at)
	return at
}

// move gives a file another place in the order, and reports whether that differs.
func (x *index) move(at int32, to eviction.Tier, used time.Time) bool {
	s := &x.slots[at]
	switch {
	case s.tier != to:
		x.unshelve(at)
		s.tier, s.used = to, used.UnixNano()
		x.shelve(at)
	case s.used != used.UnixNano():
		s.used = used.UnixNano()
		heap.Fix(&x.tiers[to], int(s.place))
	default:
		return false
	}
	return true
}

func (x *index) remove(at int32) {
	x.unshelve(at)
	delete(x.at, x.slots[at].id)
	delete(x.checked, at)
	x.bytes -= x.slots[at].size
	x.unused = append(x.unused, at)
}

func (x *index) isUsed(at int32) bool { return at != 0 && x.at[x.slots[at].id] == at }

func (x *index) shelve(at int32)   { heap.Push(&x.tiers[x.slots[at].tier], at) }
func (x *index) unshelve(at int32) { heap.Remove(&x.tiers[x.slots[at].tier], int(x.slots[at].place)) }

func (x *index) shelves() (all [eviction.Tiers]eviction.Shelf) {
	for i := range x.tiers {
		if t := &x.tiers[i]; t.Len() > 0 {
			all[i] = eviction.Shelf{Bytes: max(t.bytes, 1), Oldest: time.Unix(0, t.slot(0).used)} // a crash may leave empty files
		}
	}
	return all
}

// next returns the slot of the file that goes first, or 0.
func (x *index) next() int32 {
	shelves := x.shelves()
	if t, ok := eviction.Next(&shelves); ok {
		return x.tiers[t].heap[0]
	}
	return 0
}
