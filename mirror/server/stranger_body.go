package server

import (
	"encoding/binary"
	"hash/crc32"
	"net/http"

	"github.com/edgecache/edgecache/mirror"
)

// packedBy is the least factor by which a page is taken to have shrunk if only its packed size is known.
const packedBy = 3

// A bodySum learns the size and the CRC-32 of a body that is relayed, without keeping or unpacking it.
// gzip ends with just these two numbers (RFC 1952).
type bodySum struct {
	gzip    bool
	size    int
	crc     uint32
	trailer [8]byte
}

// newBodySum returns nil for any other packing than gzip.
func newBodySum(h http.Header) *bodySum {
	gzip := mirror.IsGzip(h)
	if !gzip && h["Content-Encoding"] != nil {
		return nil
	}
	return &bodySum{gzip: gzip}
}

func (b *bodySum) Write(p []byte) (int, error) {
	if b.size += len(p); !b.gzip {
		b.crc = crc32.Update(b.crc, crc32.IEEETable, p)
	}
	last := p[max(len(p)-len(b.trailer), 0):]
	copy(b.trailer[copy(b.trailer[:], b.trailer[len(last):]):], last)
	return len(p), nil
}

// checksum returns that of the unpacked body. b may be nil.
func (b *bodySum) checksum() (_ uint32, known bool) {
	switch {
	case b == nil:
		return 0, false
	case b.gzip:
		return binary.LittleEndian.Uint32(b.trailer[:4]), true
	}
	return b.crc, true
}

// unpackedSize estimates the size from the bytes that were sent if b is nil.
func (b *bodySum) unpackedSize(h http.Header, sent int) int {
	switch {
	case b == nil && h["Content-Encoding"] != nil:
		return packedBy * sent
	case b == nil:
		return sent
	case b.gzip:
		return int(binary.LittleEndian.Uint32(b.trailer[4:]) & (1<<30 - 1))
	}
	return b.size
}
