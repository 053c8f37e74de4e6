package link

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/flate"
)

const (
	// leastPacked is the shortest frame that is worth compressing.
	leastPacked = 512
	// mostNear is the longest one on a local network, which carries bytes faster than they are compressed.
	mostNear  = 16 << 10
	packLevel = 4
	// mostRatio is more than DEFLATE can reach.
	mostRatio = 1040
)

// The coders are pooled, so that a connection has none of its own.
var (
	packers = sync.Pool{New: func() any {
		w, _ := flate.NewWriter(nil, packLevel) // the level is valid
		return w
	}}
	unpackers = sync.Pool{New: func() any { return flate.NewReader(nil) }}
)

// Pack returns a frame compressed, if the other end can read that and it becomes shorter. The
// handler there gets the frame as it was. The size of the result tells of the content, so a frame
// must not have both one client's text and another's secret.
func (c *Conn) Pack(frame []byte) []byte {
	if !c.Packs(len(frame)) || len(frame) > c.longestMessage() {
		return frame
	}
	out := bytes.NewBuffer(binary.AppendUvarint([]byte{kindPacked}, uint64(len(frame))))
	w := packers.Get().(*flate.Writer)
	defer packers.Put(w)
	w.Reset(out)
	_, _ = w.Write(frame) // a buffer takes everything
	_ = w.Close()
	if out.Len() > len(frame)-len(frame)/16 {
		return frame
	}
	return out.Bytes()
}

// Packs reports whether so many bytes are worth compressing for the other end.
func (c *Conn) Packs(size int) bool {
	if size < leastPacked {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return size <= mostNear || !c.waiting.pace.Near()
}

// unpack reads what follows kindPacked.
func unpack(body []byte, longest int) ([]byte, error) {
	size, n := binary.Uvarint(body)
	switch {
	case n <= 0:
		return nil, errors.New("a compressed frame does not say its size")
	case size > uint64(longest):
		return nil, fmt.Errorf("a compressed frame unpacks to %d bytes: at most %d expected", size, longest)
	case size > mostRatio*uint64(len(body)):
		return nil, fmt.Errorf("a compressed frame is too short for the %d bytes that it announces", size)
	}
	r := unpackers.Get().(io.Reader)
	defer unpackers.Put(r)
	_ = r.(flate.Resetter).Reset(bytes.NewReader(body[n:]), nil) // it cannot fail
	frame := make([]byte, size)
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil, fmt.Errorf("a compressed frame of %d bytes is damaged: %w", size, err)
	}
	if more, err := r.Read(make([]byte, 1)); more > 0 || err != io.EOF {
		return nil, fmt.Errorf("a compressed frame does not end after the %d bytes that it announces", size)
	}
	return frame, nil
}
