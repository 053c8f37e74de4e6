package filter

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// An instance is one run of a filter's guest. Its arena is the part of the
// guest's memory where the frames are.
type instance struct {
	guest.Instance
	gen     *generation
	filter  api.Function
	memory  api.Memory
	arena   uint32
	began   uint32           // the size of the memory before the first call
	size    uint32           // the size of the memory when view was taken
	view    []byte           // the arena
	head    [headerSize]byte // the part of the header that all frames of last share
	last    *entryFrame      // the record that is in the arena or room
	whole   bool             // all instances of last are there, in order
	room    room             // for records that do not fit into the arena
	picks   []int32
	weights weights
	dying   bool // calls get the greatest amount of fuel, see lastWords

	asker registry.Attrs // of the request that it works for; nil: none
	slow  bool           // it has one of the places for slow calls, see queue

	seen   uint64 // the value of Calls when shrink last ran
	at     int    // its place in the pool
	before uint64 // how many calls were made by earlier instances with this place
}

// instantiate starts an instance, so that it can be called.
func (g *generation) instantiate() (*instance, error) {
	began := time.Now()
	i := &instance{gen: g, picks: make([]int32, 0, maxInstances)}
	i.Outer = i
	if err := g.Start(&i.Instance); err != nil {
		return nil, err
	}
	if err := i.findArena(); err != nil {
		i.Close()
		return nil, err
	}
	i.filter, i.memory = i.Guest.ExportedFunction(guest.ExportFilter), i.Guest.Memory()
	i.look()
	i.began, i.GivesWay = i.size, i.givesWay
	g.starts.Store(int64(time.Since(began)))
	return i, nil
}

// findArena asks the guest where its arena is.
func (i *instance) findArena() error {
	results, err := i.CallAtStart(guest.ExportArena, arenaSize)
	if err != nil {
		return err
	}
	i.arena = uint32(results[0])
	switch end := uint64(i.arena) + arenaSize; {
	case i.arena == 0:
		return fmt.Errorf("%s: it returned 0, no arena of %d bytes", guest.ExportArena, arenaSize)
	case i.arena%16 != 0 || i.arena < arenaLeast:
		return fmt.Errorf("%s: it returned %d; a multiple of 16, at least %d, is expected", guest.ExportArena, i.arena, arenaLeast)
	case end > uint64(i.First):
		return fmt.Errorf("%s: its arena would end at %d, its memory ends at %d", guest.ExportArena, end, i.First)
	}
	return nil
}

// look reads the views of the memory again. When a memory grows, wazero may
// move it, and old views no longer show it.
func (i *instance) look() {
	i.size = i.memory.Size()
	i.view, _ = i.memory.Read(i.arena, arenaSize) // never fails, because a memory does not shrink
	if i.room.size > 0 {
		i.room.view, _ = i.memory.Read(i.room.at, i.room.size)
	}
	i.last = nil
}

// ask asks the guest about a selection, and returns its verdict and how many
// instances are selected. After an error, the instance must not be used again.
func (i *instance) ask(e *entryFrame, rec *registry.Record, sel *registry.Selection, attrs registry.Attrs) (verdict uint64, n int, err error) {
	if i.memory.Size() != i.size {
		i.look()
	}
	had := i.room.size
	if e.offsets != nil {
		if err := i.makeRoom(e); err != nil {
			return 0, 0, err
		}
	}
	n = sel.Len(rec)
	size, fuel := i.write(e, sel, n, attrs), i.gen.Module.Budget(n)
	if i.dying {
		fuel = guest.MostFuel + int32(n)*guest.InstanceFuel
	}
	i.weights.begin(rec, sel)
	verdict, err = i.Call(i.filter, uint64(size), fuel)
	if i.weights.end(); err != nil {
		return 0, n, err
	}
	if i.memory.Size() != i.size {
		i.look() // the guest may have written its verdict where the memory has grown
	}
	if i.room.size > had { // what the guest needs for a larger record is no leak
		i.First = i.size
	}
	return verdict, n, nil
}

// write writes the frame of a call and returns its length.
func (i *instance) write(e *entryFrame, sel *registry.Selection, n int, attrs registry.Attrs) (size int) {
	le, h := binary.LittleEndian, i.view[:headerSize]
	flags := i.writeEntry(e, sel)
	size, tooLong := i.writeSlots(e, attrs)
	if tooLong {
		flags |= flagTooLong
	}
	copy(h, i.head[:])
	le.PutUint16(h[6:], flags)
	le.PutUint64(h[16:], uint64(i.gen.clock.now()))
	le.PutUint32(h[24:], uint32(n))
	return size
}

// makeHead makes the part of the header that all frames of a record share.
func (i *instance) makeHead(e *entryFrame) {
	le, h, by := binary.LittleEndian, i.head[:], i.moves(e)
	le.PutUint32(h[0:], frameMagic)
	le.PutUint16(h[4:], headerSize)
	le.PutUint64(h[8:], e.version)
	le.PutUint32(h[28:], entryOff+by)
	le.PutUint16(h[32:], uint16(e.stride))
	le.PutUint16(h[34:], uint16(len(i.gen.slots)+len(e.values)))
	le.PutUint32(h[36:], headerSize)
	le.PutUint32(h[40:], inCap)
	le.PutUint32(h[44:], outCap)
	le.PutUint32(h[48:], e.name+by)
	le.PutUint32(h[52:], e.nameSize)
	i.last = e
}

// moves returns how far behind its usual place in the arena the record lies.
func (i *instance) moves(e *entryFrame) uint32 {
	if e.offsets == nil {
		return 0
	}
	return i.room.at - i.arena - entryOff
}

// writeEntry writes the record, as far as it is not in the guest's memory yet.
func (i *instance) writeEntry(e *entryFrame, sel *registry.Selection) (flags uint16) {
	known := i.last == e
	if known && i.whole && sel.All {
		return flagUnchanged
	}
	if !known {
		i.makeHead(e)
	}
	to, part := i.view[entryOff:], e.part
	if e.offsets != nil {
		to, part = i.room.view, e.partAt(i.moves(e))
	}
	if sel.All {
		copy(to, part)
	} else {
		if !known {
			copy(to[e.n*e.stride:], part[e.n*e.stride:])
		}
		for at, p := range sel.Picks {
			copy(to[at*e.stride:], part[int(p)*e.stride:(int(p)+1)*e.stride])
		}
	}
	i.whole = sel.All
	return 0
}

// writeSlots writes the attributes of the request, with their texts after the
// record. It returns where the frame ends.
func (i *instance) writeSlots(e *entryFrame, attrs registry.Attrs) (size int, tooLong bool) {
	t := tail{arena: i.view, end: (entryOff + len(e.part) + 7) &^ 7, entry: e}
	if e.offsets != nil {
		t.end, t.moved = entryOff, i.moves(e)
	}
	for s := range i.gen.slots {
		off, length := i.gen.slots[s].write(&t, attrs)
		binary.LittleEndian.PutUint64(i.view[headerSize+s*slotSize:], uint64(length)<<32|uint64(off))
	}
	for v, value := range e.values {
		if value[0] != slotAbsent {
			value[0] += t.moved
		}
		binary.LittleEndian.PutUint64(i.view[headerSize+(len(i.gen.slots)+v)*slotSize:], uint64(value[1])<<32|uint64(value[0]))
	}
	return t.end, t.tooLong
}

// grown reports whether the instance should be replaced: its memory has doubled, and is
// at least a quarter of the limit.
func (i *instance) grown() bool {
	return i.size >= 2*i.First && i.size >= i.gen.Module.Manifest.Limits.MemoryPages<<16/4
}
