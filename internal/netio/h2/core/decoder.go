package core

import (
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// tableSize is that of HPACK's dynamic tables at the start. Neither grows beyond it.
const tableSize = 4096

// A decoder turns the fragments of a header block into a [block], within the limit of a head.
// The Framer could join them too, but it takes any number of empty ones, and allocates for each block.
type decoder struct {
	hpack            *hpack.Decoder
	limit            int
	encoded, decoded int // bytes of the present block
	block            block
}

func (d *decoder) init(limit int) {
	d.hpack, d.limit = hpack.NewDecoder(tableSize, d.emit), limit
	d.hpack.SetMaxStringLength(2 * limit)
	d.block.clear()
}

func (d *decoder) begin(f *http2.HeadersFrame) {
	d.encoded, d.decoded = 0, 0
	d.block.endsStream, d.block.malformed = f.StreamEnded(), f.Priority.StreamDep == f.StreamID
	d.hpack.SetEmitEnabled(true)
}

func (d *decoder) write(fragment []byte, last bool) error {
	if d.encoded += len(fragment); d.encoded > 2*d.limit {
		return errFlood
	}
	if _, err := d.hpack.Write(fragment); err != nil || last && d.hpack.Close() != nil {
		return errCompression
	}
	return nil
}

func (d *decoder) emit(f hpack.HeaderField) {
	switch d.decoded += int(f.Size()); {
	case d.decoded > d.limit:
		d.block.tooLarge = true
		d.hpack.SetEmitEnabled(false)
	case !d.block.add(f.Name, f.Value):
		d.block.malformed = true
		d.hpack.SetEmitEnabled(false)
	}
}
