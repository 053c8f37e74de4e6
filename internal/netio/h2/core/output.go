package core

import (
	"encoding/binary"
	"sync"

	"golang.org/x/net/http2"
)

// BatchSize is how far bodies fill a batch: four records of TLS. Other frames never wait for room.
const BatchSize = 64 << 10

const frameHeaderSize, flagsOffset = 9, 4

// A Batch has frames that are written together, so that they share records of TLS and system calls.
type Batch struct{ Bytes []byte }

var batches = sync.Pool{New: func() any { return new(Batch) }}

// Release lets another connection use the memory.
func (b *Batch) Release() {
	b.Bytes = b.Bytes[:0]
	batches.Put(b)
}

// An output gathers the next batch.
type output struct {
	batch *Batch // nil: nothing is pending
	taken uint64 // how many batches were
}

// A place is where a frame was put.
type place struct {
	batch  uint64
	offset int
}

func (o *output) size() int {
	if o.batch == nil {
		return 0
	}
	return len(o.batch.Bytes)
}

// room returns how many bytes of a body fit.
func (o *output) room() int { return BatchSize - frameHeaderSize - o.size() }

func (o *output) take() (b *Batch) {
	b, o.batch = o.batch, nil
	o.taken++
	return b
}

func (o *output) frame(kind http2.FrameType, flags http2.Flags, id uint32, payload []byte) place {
	if o.batch == nil {
		o.batch = batches.Get().(*Batch)
	}
	at, n := place{o.taken, o.size()}, len(payload)
	b := append(o.batch.Bytes, byte(n>>16), byte(n>>8), byte(n), byte(kind), byte(flags))
	o.batch.Bytes = append(binary.BigEndian.AppendUint32(b, id), payload...)
	return at
}

func (o *output) words(kind http2.FrameType, id uint32, words ...uint32) {
	payload := make([]byte, 0, 8)
	for _, w := range words {
		payload = binary.BigEndian.AppendUint32(payload, w)
	}
	o.frame(kind, 0, id, payload)
}

// headers adds a header block, and returns the place of its first frame.
func (o *output) headers(id uint32, block []byte) place {
	first, kind := place{o.taken, o.size()}, http2.FrameHeaders
	for ; len(block) > FrameSize; block, kind = block[FrameSize:], http2.FrameContinuation {
		o.frame(kind, 0, id, block[:FrameSize])
	}
	o.frame(kind, http2.FlagHeadersEndHeaders, id, block)
	return first
}

// endStream sets the flag on a stream's last frame, or adds an empty one if that has left.
func (o *output) endStream(id uint32, last place) {
	if last.batch == o.taken {
		o.batch.Bytes[last.offset+flagsOffset] |= byte(http2.FlagDataEndStream) // HEADERS has the same bit
	} else {
		o.frame(http2.FrameData, http2.FlagDataEndStream, id, nil)
	}
}
