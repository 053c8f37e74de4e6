// Package framecodec lets gRPC carry frames of bytes, between members and between a
// leaf and its parent. A message is several frames, each preceded by its length as a
// varint. Nodes of different versions exchange this form, so it must not change.
package framecodec

import (
	"encoding/binary"
	"fmt"
	"io"

	"google.golang.org/grpc/mem"
)

// A Codec is a gRPC codec for messages of the type *[][]byte.
type Codec struct {
	MaxFrames int // how many frames a received message may have
}

// Name returns the subtype of the content type.
func (Codec) Name() string { return "edgecache" }

// Marshal allocates the message. gRPC's pool would give a message of just over 32 KiB
// a buffer of 1 MiB, which each slow receiver would hold.
func (Codec) Marshal(v any) (mem.BufferSlice, error) {
	frames := *v.(*[][]byte)
	size := 0
	for _, f := range frames {
		size += binary.MaxVarintLen32 + len(f)
	}
	out := make([]byte, 0, size)
	for _, f := range frames {
		out = binary.AppendUvarint(out, uint64(len(f)))
		out = append(out, f...)
	}
	return mem.BufferSlice{mem.SliceBuffer(out)}, nil
}

// Unmarshal copies each frame, so that whoever keeps one frame does not keep
// the whole message in memory.
func (c Codec) Unmarshal(data mem.BufferSlice, v any) error {
	frames := v.(*[][]byte)
	r := data.Reader()
	defer r.Close()
	for r.Remaining() > 0 {
		n, err := binary.ReadUvarint(r)
		if err != nil {
			return fmt.Errorf("length of a frame: %w", err)
		}
		if n > uint64(r.Remaining()) {
			return fmt.Errorf("frame of %d bytes in a message with %d left", n, r.Remaining())
		}
		if len(*frames) == c.MaxFrames {
			return fmt.Errorf("message of more than %d frames", c.MaxFrames)
		}
		frame := make([]byte, n)
		if _, err := io.ReadFull(r, frame); err != nil {
			return err
		}
		*frames = append(*frames, frame)
	}
	return nil
}
