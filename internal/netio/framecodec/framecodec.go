// Package framecodec lets gRPC carry frames of bytes, between members and between a
// leaf and its parent. A message is several frames, each preceded by its length as a
// varint. Nodes of different versions exchange this form, so it must not change.
package framecodec

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"google.golang.org/grpc/mem"
)

// A Codec is a gRPC codec for messages of the type *[][]byte.
type Codec struct {
	MaxFrames int // how many frames a received message may have
}

// Name returns the subtype of the content type.
func (Codec) Name() string { return "edgecache" }

// leastShared is the length from which a message refers to a frame instead of copying it.
const leastShared = 4 << 10

// Marshal allocates the message. gRPC's pool would give a message of just over 32 KiB
// a buffer of 1 MiB, which each slow receiver would hold. The frames must never change
// afterwards, because gRPC reads the long ones when SendMsg has returned.
func (Codec) Marshal(v any) (mem.BufferSlice, error) {
	frames := *v.(*[][]byte)
	size := 0
	for _, f := range frames {
		if size += binary.MaxVarintLen32; len(f) < leastShared {
			size += len(f)
		}
	}
	var message mem.BufferSlice
	out := make([]byte, 0, size)
	for _, f := range frames {
		out = binary.AppendUvarint(out, uint64(len(f)))
		if len(f) < leastShared {
			out = append(out, f...)
		} else {
			message, out = append(message, mem.SliceBuffer(out), mem.SliceBuffer(f)), out[len(out):]
		}
	}
	if len(out) > 0 {
		message = append(message, mem.SliceBuffer(out))
	}
	return message, nil
}

// Unmarshal copies each frame, so that whoever keeps one frame does not keep
// the whole message in memory.
func (c Codec) Unmarshal(data mem.BufferSlice, v any) error {
	frames := v.(*[][]byte)
	r := data.Reader()
	defer r.Close()
	parts := make([][]byte, 0, 4)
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
		if parts, err = r.Peek(int(n), parts[:0]); err != nil {
			return err
		}
		*frames = append(*frames, bytes.Join(parts, nil)) // unlike make, it does not clear the memory first
		if _, err := r.Discard(int(n)); err != nil {
			return err
		}
	}
	return nil
}
