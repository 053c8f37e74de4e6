package cache

import (
	"encoding/binary"
	"sync"

	"github.com/edgecache/edgecache/cache/internal/scratch"
	"github.com/edgecache/edgecache/registry"
)

// A search in the store costs several hits. So the result of a read is kept in a scratch file, where
// it stands in for the store for as long as the kernel caches it. It is judged like a read that has
// taken very long, and goes when a change of its key is queued.

// A scratchStore is a [Store] that has room for a scratch file.
type scratchStore interface {
	scratch.File
	// ScratchBytes returns how large the file may be, or 0 if there can be none now.
	ScratchBytes() int64
}

const (
	keptIndexPart = 8  // the index takes at most this part of the memory,
	keptPerIndex  = 64 // and has a byte for so many bytes of the file
	// For a larger record, the search on disk is a small part of a read.
	mostKept = 32 << 10
)

// A keptRead is a place in a ring. The zero keptRead is none.
type keptRead struct {
	ring  *scratch.Ring
	place scratch.Place
}

// A kept read has these words before the binary form of its entry.
const (
	keptAsOf = 8 * iota
	keptDirectory
	keptUsed
	keptExpires
	keptFlags
	keptHash
	keptHead
)

var keptRoom = sync.Pool{New: func() any { return new([2 * mostKept]byte) }}

// ringLocked returns the ring in which a read may be kept, or nil. A cache that has never evicted
// anything keeps nothing.
func (d *disk) ringLocked() *scratch.Ring {
	store, ok := d.store.(scratchStore)
	if !ok || d.mem.forgotten.Load() == 0 {
		return nil
	}
	size := store.ScratchBytes()
	if size == 0 {
		return nil
	}
	if d.kept == nil {
		ring, err := scratch.New(store, size, min(int64(d.mem.limit.Load()/keptIndexPart), size/keptPerIndex))
		if err != nil {
			return nil // the program may use only approved modes of encryption
		}
		d.kept = ring
		d.mem.extras.charged.Add(ring.IndexBytes())
		d.mem.balance()
	}
	return d.kept
}

// reserve finds a place for the result of r, and returns the function that writes it there, or nil.
// That function may hang.
func (r *diskRead) reserve(directory uint32, s *registry.Stored) (write func()) {
	if r.keep.ring == nil || s == nil || s.Record.Size() > mostKept {
		return nil
	}
	room := keptRoom.Get().(*[2 * mostKept]byte)
	b := room[:0]
	for _, word := range [...]uint64{uint64(r.asOf), uint64(directory), uint64(s.Used), uint64(s.Expires), uint64(s.Flags), s.Record.Hash()} {
		b = binary.LittleEndian.AppendUint64(b, word)
	}
	b = registry.AppendEntry(b, &s.Entry)
	if r.keep.place = r.keep.ring.Reserve(len(b)); r.keep.place == 0 {
		keptRoom.Put(room)
		return nil
	}
	return func() {
		r.keep.ring.Write(r.keep.place, b)
		keptRoom.Put(room)
	}
}

// keepLocked notes where the result of r will be.
func (d *disk) keepLocked(r *diskRead) {
	if r.keep.place != 0 && r.keep.ring == d.kept {
		d.kept.Set(r.key, r.keep.place)
	}
}

// keptLocked returns the kept read of a key, if there is one.
func (d *disk) keptLocked(k registry.Key) keptRead {
	if d.kept == nil {
		return keptRead{}
	}
	return keptRead{d.kept, d.kept.Find(k)}
}

// An earlierRead is what a kept read has brought.
type earlierRead struct {
	registry.Stored
	asOf      registry.Position // see diskRead
	directory uint32
}

// recall reports whether the file still has the read of a key. It never waits.
func (k keptRead) recall(key registry.Key, to *earlierRead) bool {
	room := keptRoom.Get().(*[2 * mostKept]byte)
	defer keptRoom.Put(room)
	b := k.ring.Read(k.place, room[:])
	if b == nil {
		return false
	}
	word := func(at int) uint64 { return binary.LittleEndian.Uint64(b[at:]) }
	e, err := registry.ParseHashedEntry(b[keptHead:], word(keptHash))
	if err != nil || e.Key != key {
		return false
	}
	to.Stored = registry.Stored{Entry: *e, Used: int64(word(keptUsed)), Expires: int64(word(keptExpires)), Flags: registry.EntryFlags(word(keptFlags))}
	to.asOf, to.directory = registry.Position(word(keptAsOf)), uint32(word(keptDirectory))
	return true
}

// standsInLocked reports whether an earlier read is as good as a new one. If an invalidation since
// then was forgotten, only the store has its mark.
func (d *disk) standsInLocked(c *earlierRead) bool {
	hidesUse := c.Record.Kind == registry.KindResponse && d.useLags(&c.Stored)
	return !hidesUse && c.directory == d.store.Directory() && d.gens.ForgottenModeSince(c.asOf) == registry.ModeNone
}

func (d *disk) dropKeptLocked(k registry.Key) {
	if d.kept != nil {
		d.kept.Drop(k)
	}
}

// dropAllKeptLocked drops all kept reads, and those under way. d may be nil.
func (d *disk) dropAllKeptLocked() {
	if d != nil && d.kept != nil {
		d.mem.extras.charged.Add(-d.kept.IndexBytes())
		d.kept = nil
	}
}
