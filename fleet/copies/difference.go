package copies

import (
	"encoding/binary"
	"errors"
	"math/bits"

	"github.com/klauspost/compress/zstd"

	"github.com/edgecache/edgecache/registry"
)

// A difference takes the place of an entry. It is the entry compressed with zstd, whose dictionary
// is a former record of the same key, its base:
//
//	difference = 0, hash of the base, hash of the record (8 bytes each), size of the entry (4 bytes), zstd
//
// A long record without a base has 0 for that hash. Its document repeats its instances, which is too
// far back for the compression of the link.
const (
	// leastAlone is the size of such a record.
	leastAlone = 64 << 10

	differenceMark = 0 // no entry has this version
	differenceHead = 1 + 8 + 8 + 4

	// A base has a [registry.Record.Size] between these. A shorter record compresses to little anyway,
	// and zstd would find little of a longer one.
	leastBase, mostBase = 4 << 10, 16 << 20
	// thoroughFrom is the size of an entry for which zstd needs its larger tables.
	thoroughFrom = 256 << 10
)

var errUnpatched = errors.New("a difference does not lead to its record")

// isBase reports whether a record takes part in differences. The responses of a mirror do not,
// because two of them may have been made for different clients; they refer to their long bodies. rec may be nil.
func isBase(rec *registry.Record) bool {
	sized := rec != nil && rec.Size() >= leastBase && rec.Size() <= mostBase
	return sized && rec.Kind != registry.KindResponse
}

// dictionary returns the same bytes for all records with one hash. base may be nil.
func dictionary(base *registry.Record) []byte {
	if base == nil {
		return nil
	}
	bare := base.WithIndex(0)
	bare.Revision, bare.Wishes = registry.Revision{}, registry.NoWishes
	return registry.AppendEntry(nil, &registry.Entry{Key: bare.Key, Record: bare})
}

// differ returns the difference that leads to rec, or nil. base may be nil.
func differ(base, rec *registry.Record) []byte {
	dict, entry := dictionary(base), registry.AppendEntry(nil, &registry.Entry{Key: rec.Key, Record: rec})
	level := zstd.SpeedDefault
	if max(len(dict), len(entry)) >= thoroughFrom {
		level = zstd.SpeedBetterCompression
	}
	window := max(1<<bits.Len(uint(len(dict)+len(entry))), zstd.MinWindowSize)
	options := []zstd.EOption{zstd.WithEncoderLevel(level), zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true)}
	var from uint64
	if base != nil {
		from, options = base.Hash(), append(options, zstd.WithEncoderDictRaw(1, dict))
	}
	coder, err := zstd.NewWriter(nil, options...)
	if err != nil || len(entry) > mostBase {
		return nil
	}
	head := binary.BigEndian.AppendUint64([]byte{differenceMark}, from)
	head = binary.BigEndian.AppendUint64(head, rec.Hash())
	return coder.EncodeAll(entry, binary.BigEndian.AppendUint32(head, uint32(len(entry))))
}

func isDifference(entry []byte) bool {
	return len(entry) >= differenceHead && entry[0] == differenceMark
}

func baseOf(difference []byte) (hash uint64) { return binary.BigEndian.Uint64(difference[1:]) }

func entrySize(difference []byte) uint32 { return binary.BigEndian.Uint32(difference[17:]) }

// patch returns the record to which a difference leads. Its entrySize is at most mostBase. base may be nil.
func patch(key registry.Key, base *registry.Record, difference []byte) (*registry.Record, error) {
	coder, err := zstd.NewReader(nil, zstd.WithDecoderDictRaw(1, dictionary(base)), zstd.WithDecodeAllCapLimit(true),
		zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer coder.Close()
	entry, err := coder.DecodeAll(difference[differenceHead:], make([]byte, 0, entrySize(difference)))
	if err != nil {
		return nil, err
	}
	e, err := registry.ParseEntry(entry)
	switch {
	case err != nil:
		return nil, err
	case e.Record == nil || e.Key != key || e.Record.Hash() != binary.BigEndian.Uint64(difference[9:]):
		return nil, errUnpatched
	}
	return e.Record, nil
}
