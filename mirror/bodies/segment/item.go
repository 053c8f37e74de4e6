package segment

import (
	"encoding/binary"
	"hash/crc32"
	"time"
)

// Block is the unit of space in a segment. A file system with larger blocks could not free single items.
const Block = 4 << 10

// Space returns what an item of this size takes on the disk.
func Space(size int64) int64 { return (size + Block - 1) / Block * Block }

// An ID names an item.
type ID = [16]byte

// An Item is the place of some bytes. The zero value stands for none.
type Item struct{ segment, offset, size, entry uint32 }

// IsZero reports whether it stands for no item.
func (i Item) IsZero() bool { return i.size == 0 }

// Offset returns where the item begins in the file that [Log.OpenItem] returns.
func (i Item) Offset() int64 { return int64(i.offset) }

// Size returns the bytes of the item.
func (i Item) Size() int64 { return int64(i.size) }

func (i Item) end() int64 { return i.Offset() + Space(i.Size()) }

// An Entry is what the table has of an item.
type Entry struct {
	ID   ID
	Item Item
	Used int64 // Unix ns
}

const entrySize = 40

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func encodeEntry(id ID, item Item, used time.Time) []byte {
	b := append(make([]byte, 0, entrySize), id[:]...)
	b = binary.LittleEndian.AppendUint32(b, item.segment)
	b = binary.LittleEndian.AppendUint32(b, item.offset)
	b = binary.LittleEndian.AppendUint32(b, item.size)
	b = binary.LittleEndian.AppendUint64(b, uint64(used.UnixNano()))
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeEntry(b []byte, number uint32) (e Entry, ok bool) {
	le := binary.LittleEndian
	e = Entry{ID(b), Item{le.Uint32(b[16:]), le.Uint32(b[20:]), le.Uint32(b[24:]), number}, int64(le.Uint64(b[28:]))}
	return e, !e.Item.IsZero() && crc32.Checksum(b[:36], castagnoli) == le.Uint32(b[36:])
}
