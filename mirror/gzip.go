package mirror

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"

	"github.com/edgecache/edgecache/registry"
)

// A proxy in front of the origin may have framed a body that broke off, and most clients take half of gzip
// for all of it. Only unpacking tells for certain, and that costs more than the rest of a miss. So a short body
// that seems whole is unpacked only where it would replace another body, be that on the node that fetches it
// or on one that gets a copy.

const (
	// Gzip ends with its unpacked length, while the last bytes of a cut body are as good as random. Within these
	// bounds, fewer than one in two thousand of those is a likely length.
	mostUnchecked, likelyRatio = 128 << 10, 16

	mostUnpacked = 256 << 20
)

// SeemsWholeGzip reports whether a packed body is short, and ends with a likely length.
func SeemsWholeGzip(body *io.SectionReader) bool {
	var last [4]byte
	packed := body.Size()
	if _, err := body.ReadAt(last[:], packed-int64(len(last))); err != nil || packed > mostUnchecked {
		return false
	}
	plain := int64(binary.LittleEndian.Uint32(last[:]))
	return plain >= packed && plain <= likelyRatio*packed
}

// IsCutGzip reports whether a body begins as gzip, and ends too early.
func IsCutGzip(body *io.SectionReader) bool {
	var magic [2]byte
	if _, err := body.ReadAt(magic[:], 0); err != nil || magic != [2]byte{0x1f, 0x8b} {
		return false
	}
	_, err := Unpacks(body)
	return errors.Is(err, io.ErrUnexpectedEOF)
}

var unpackers = sync.Pool{New: func() any { return new(gzip.Reader) }}

// Unpacks reports whether gzip unpacks to its end. It gives up on a very large result.
func Unpacks(body io.Reader) (bool, error) {
	z := unpackers.Get().(*gzip.Reader)
	defer unpackers.Put(z)
	if err := z.Reset(body); err != nil {
		return false, err
	}
	_, err := io.CopyN(io.Discard, z, mostUnpacked)
	if err == io.EOF {
		return true, nil
	}
	return false, err
}

// IsResponse reports whether a record is a response, and no marker. rec may be nil.
func IsResponse(rec *registry.Record) bool { return rec != nil && Status(rec) != 0 }

// IsCutSuccessor reports whether a copy from another node would replace the body of held with gzip that ends
// too early. That node may have held nothing, and so not have unpacked it. Both may be nil.
func IsCutSuccessor(rec, held *registry.Record) bool {
	return rec != nil && IsResponse(held) && !bytes.Equal(rec.Document, held.Document) && IsCutPage(rec)
}

// IsCutPage reports whether a record has gzip that seems whole, and ends too early. rec may be nil.
func IsCutPage(rec *registry.Record) bool {
	if rec == nil {
		return false
	}
	if coding, _ := rec.Metadata.Get("Content-Encoding"); !isGzip([]string{coding}) {
		return false
	}
	body := io.NewSectionReader(bytes.NewReader(rec.Document), 0, int64(len(rec.Document)))
	return SeemsWholeGzip(body) && IsCutGzip(body)
}
