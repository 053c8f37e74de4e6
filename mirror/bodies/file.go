package bodies

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// A file is named after the id of its body, and has these parts. Numbers are little-endian.
//
//	the body
//	the CRC-32C of each block of it                4 bytes each
//	the registry, a zero byte, and the name
//	the length of the body                         8 bytes
//	the CRC-32C of all since the body              4 bytes
//	magic
//
// So a file whose download has not ended is invalid. An item of a segment has the same bytes.
const (
	blockSize  = 1 << 20
	magic      = "ecbody1\n"
	footerSize = 8 + 4 + len(magic)
	longestKey = 4 << 10
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	errDamaged = errors.New("the file is damaged")
)

func blocksOf(length int64) int64 { return (length + blockSize - 1) / blockSize }

// fileSize returns the size of the file of a body.
func fileSize(key registry.Key, length int64) int64 {
	return length + 4*blocksOf(length) + int64(len(key.Registry)+1+len(key.Name)+footerSize)
}

// A trailer is what follows the body in a file.
type trailer struct {
	key    registry.Key
	length int64
	sums   []uint32
}

func (t trailer) encode() []byte {
	b := make([]byte, 0, fileSize(t.key, t.length)-t.length)
	for _, sum := range t.sums {
		b = binary.LittleEndian.AppendUint32(b, sum)
	}
	b = append(append(append(b, t.key.Registry...), 0), t.key.Name...)
	b = binary.LittleEndian.AppendUint64(b, uint64(t.length))
	return append(binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli)), magic...)
}

func readTrailer(file io.ReaderAt, size int64) (t trailer, err error) {
	var footer [footerSize]byte
	if size < int64(footerSize) {
		return t, errDamaged
	}
	if _, err := file.ReadAt(footer[:], size-int64(footerSize)); err != nil {
		return t, err
	}
	length := binary.LittleEndian.Uint64(footer[:])
	if string(footer[12:]) != magic || length > uint64(size) {
		return t, errDamaged
	}
	t.length = int64(length)
	keySize := size - int64(footerSize) - t.length - 4*blocksOf(t.length)
	if keySize < 1 || keySize > longestKey {
		return t, errDamaged
	}
	b := make([]byte, 4*blocksOf(t.length)+keySize+8)
	if _, err := file.ReadAt(b, t.length); err != nil {
		return t, err
	}
	if crc32.Checksum(b, castagnoli) != binary.LittleEndian.Uint32(footer[8:]) {
		return t, errDamaged
	}
	for range blocksOf(t.length) {
		t.sums, b = append(t.sums, binary.LittleEndian.Uint32(b)), b[4:]
	}
	t.key.Registry, t.key.Name, _ = strings.Cut(string(b[:keySize]), "\x00")
	return t, nil
}
