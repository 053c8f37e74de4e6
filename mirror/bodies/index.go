package bodies

import (
	"container/heap"
	"encoding/hex"
	"maps"
	"slices"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies/segment"
	"github.com/edgecache/edgecache/mirror/eviction"
)

// An index has the whole files and the items of segments, in the order of their eviction priority. It holds no pointers and
// about 120 bytes for each file, so that a million of them cost the garbage collector nothing.
type index struct {
	at     map[[idBytes]byte]int32
	slots  []slot // slots[0] stands for no file
	unused []int32
	bytes  int64
	items  int // how many slots have one
	tiers  [eviction.Tiers]tier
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

	item   segment.Item // zero: it has a file of its own
	dated  uint32       // the time of use that the item's entry has, in Unix s
	opened bool         // the item may have had readers
	held   bool         // the item's record is being written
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

func (t *tier) Push(at any) { t.append(at.(int32)) }

func (t *tier) append(at int32) {
	last := len(t.heap)
	t.heap = append(t.heap, at)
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
	x := &index{at: map[[idBytes]byte]int32{}, slots: make([]slot, 1)}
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

// addItem is add for an item of a segment.
func (x *index) addItem(id [idBytes]byte, item segment.Item, used time.Time) (at int32) {
	at = x.add(id, segment.Space(item.Size()), used)
	x.slots[at].item, x.slots[at].dated = item, uint32(used.Unix())
	x.items++
	return at
}

// addLike adds a file with the facts of an item that was removed.
func (x *index) addLike(item slot, size int64) {
	at := x.add(item.id, size, time.Unix(0, item.used))
	s := &x.slots[at]
	s.ends, s.tag, s.orphaned, s.held = item.ends, item.tag, item.orphaned, item.held
	x.move(at, item.tier, time.Unix(0, item.used))
}

// grow makes room for n more files.
func (x *index) grow(n int) {
	at := make(map[[idBytes]byte]int32, len(x.at)+n)
	maps.Copy(at, x.at)
	x.at, x.slots = at, slices.Grow(x.slots, n)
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
	x.bytes -= x.slots[at].size
	if !x.slots[at].item.IsZero() {
		x.items--
	}
	x.unused = append(x.unused, at)
}

func (x *index) isUsed(at int32) bool { return at != 0 && x.at[x.slots[at].id] == at }

// shelve is heap.Push without its allocation.
func (x *index) shelve(at int32) {
	t := &x.tiers[x.slots[at].tier]
	t.append(at)
	heap.Fix(t, t.Len()-1)
}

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
