package filter

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// An arena has room for 1024 instances. For larger records, a guest that
// exports ec_room gives the host another part of its memory, when the host
// first needs it. The instances and strings of the frame are in this room then.
// The rest of the frame stays in the arena. A document that the guest may
// rewrite is always in the room.

// A moved is an entryFrame's part with all offsets increased by the same
// number, because it lies in a room and not in the arena. All instances of a
// module mostly need the same number, so the last part is kept.
type moved struct {
	by   uint32
	part []byte
}

// partAt returns the entry's part with all offsets increased by a number.
func (e *entryFrame) partAt(by uint32) []byte {
	if m := e.moved.Load(); m != nil && m.by == by {
		return m.part
	}
	m := &moved{by, append([]byte(nil), e.part...)}
	for _, at := range e.offsets {
		binary.LittleEndian.PutUint32(m.part[at:], binary.LittleEndian.Uint32(m.part[at:])+by)
	}
	if e.moved.Swap(m) == nil {
		e.growth.Add(cap(m.part))
	}
	return m.part
}

// pages returns how many bytes the entry needs, in whole pages of memory.
func (e *entryFrame) pages() uint32 { return pagesOf(len(e.part)) }

func pagesOf(size int) uint32 {
	const page = 64 << 10
	return uint32(size+page-1) &^ (page - 1)
}

// A room is the part of an instance's memory for large records and documents.
type room struct {
	at   uint32 // its address in the guest's memory
	size uint32
	view []byte
}

// makeRoom makes sure that the instance has a room for an entry. After an
// error, the instance must not be used again.
func (i *instance) makeRoom(e *entryFrame) error {
	if n := e.n - cap(i.picks); n > 0 {
		i.picks = make([]int32, 0, e.n)
	}
	return i.makeRoomOf(e.pages(), e.n, "instances")
}

// makeRoomOf makes sure that the instance has a room of a size, for n of these
// things.
func (i *instance) makeRoomOf(need uint32, n int, things string) error {
	if need <= i.room.size {
		return nil
	}
	need = max(need, min(2*i.room.size, maxRoom)) // some guests cannot reuse the old room, so ask for more than now needed
	at, err := i.Call(i.Guest.ExportedFunction(guest.ExportRoom), uint64(need), guest.RoomFuel)
	if err != nil {
		return err
	}
	if uint32(at) == 0 || at%16 != 0 || uint64(uint32(at))+uint64(need) > uint64(i.memory.Size()) {
		if !i.littered() { // otherwise what one request has left could end the filtering of large records
			i.gen.noRoom.Store(need)
		}
		return guest.Fail("frame", fmt.Errorf("%s gave no %d bytes for %d %s: limits.memory_pages of the manifest raises what it may have", guest.ExportRoom, need, n, things))
	}
	i.room = room{at: uint32(at), size: need}
	i.First = i.memory.Size() // the memory grew for the room, and not because of a leak
	i.look()
	return nil
}

// refuses returns why the guest cannot be asked about an entry, or nil if it
// can.
func (g *generation) refuses(e *entryFrame) error {
	if e.err != nil {
		return e.err
	}
	if none := g.noRoom.Load(); e.offsets != nil && none != 0 && e.pages() >= none {
		return errNoRoom
	}
	return nil
}

var errNoRoom = errors.New("its memory has no room for a record of that size: limits.memory_pages of its manifest raises what it may have")

// mostInstances returns how many instances a record may have for the guest to
// be asked about it.
func mostInstances(rooms bool) int {
	if rooms {
		return registry.MaxInstances
	}
	return maxInstances
}

// unlessRooms returns the hint that a newer kit would help, for a guest without
// rooms.
func unlessRooms(rooms bool) string {
	if rooms {
		return ""
	}
	return fmt.Sprintf("; built anew with the kit of ABI 1.1 it is asked about %d", registry.MaxInstances)
}
