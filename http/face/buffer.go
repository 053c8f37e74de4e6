package face

import (
	"bytes"
	"iter"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/s2"
)

const (
	packFrom  = 4 << 20  // bytes of a body from which on it is compressed
	packStep  = 1 << 20  // how many more are collected before they are compressed too
	packBlock = 64 << 10 // each client that reads such a body needs a buffer of this size
)

// A Buffer collects the body of a view. A list of all instances can be larger than
// cache.memory, but it repeats itself, so a long one is compressed while it grows. The
// zero value is an empty Buffer.
type Buffer struct {
	plain  []byte // follows what is packed
	packed Packed
	hash   xxhash.Digest // of what is packed
}

// Add appends a copy of text.
func (b *Buffer) Add(text []byte) {
	b.plain = append(b.plain, text...)
	if len(b.plain) >= packFrom || b.packed.size > 0 && len(b.plain) >= packStep {
		b.pack()
	}
}

func (b *Buffer) pack() {
	if b.packed.size == 0 {
		b.hash.Reset()
	}
	_, _ = b.hash.Write(b.plain) // a hash takes everything
	room := make([]byte, s2.MaxEncodedLen(packBlock))
	for block := range slices.Chunk(b.plain, packBlock) {
		b.packed.blocks = append(b.packed.blocks, bytes.Clone(s2.Encode(room, block)))
	}
	b.packed.size += len(b.plain)
	b.plain = b.plain[:0]
}

// Body returns all that was added. The Buffer must not be used afterwards.
func (b *Buffer) Body() Body {
	if b.packed.size == 0 {
		return NewBody(bytes.Clone(b.plain))
	}
	b.pack()
	return Body{Packed: new(b.packed), Hash: b.hash.Sum64()}
}

// Packed is a long body in compressed blocks.
type Packed struct {
	blocks [][]byte
	size   int
}

// Len returns the length of the body as clients get it.
func (p *Packed) Len() int { return p.size }

// Pieces returns the body as clients get it. Each piece is valid until the next one
// is requested.
func (p *Packed) Pieces() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		room := make([]byte, packBlock)
		for _, block := range p.blocks {
			piece, err := s2.Decode(room, block)
			if err != nil {
				panic(err) // the block has never left this process
			}
			if !yield(piece) {
				return
			}
		}
	}
}

// memory returns how many bytes it takes to keep the body.
func (b *Body) memory() int {
	size := cap(b.Bytes)
	if b.Packed != nil {
		for _, block := range b.Packed.blocks {
			size += cap(block)
		}
	}
	return size
}
