// Package wire reads and writes the elements of which all binary forms between
// nodes consist: numbers, and bytes preceded by their length.
package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
)

var errCutShort = errors.New("cut short")

// A Reader reads one field after the other. After an error it returns only
// zeros, so callers may check Err once at the end.
type Reader struct {
	Err  error  // the first error
	data []byte // what is left
	size int    // of the whole input
}

// Read returns a reader of data.
func Read(data []byte) Reader { return Reader{data: data, size: len(data)} }

// Left returns how many bytes are left.
func (r *Reader) Left() int { return len(r.data) }

// Failed returns an error that says what was being read, and at which byte that
// failed.
func (r *Reader) Failed(what string) error {
	return fmt.Errorf("%s: byte %d: %w", what, r.size-len(r.data), r.Err)
}

// Fail sets Err, unless there already is an error. From then on the reader
// returns zeros.
func (r *Reader) Fail(format string, args ...any) {
	if r.Err == nil {
		r.Err = fmt.Errorf(format, args...)
	}
}

// Next returns the next n bytes. They are a part of the input, not a copy.
func (r *Reader) Next(n int) []byte {
	if r.Err == nil && n > len(r.data) {
		r.Err = errCutShort
	}
	if r.Err != nil {
		return nil
	}
	b := r.data[:n:n]
	r.data = r.data[n:]
	return b
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if b := r.Next(1); b != nil {
		return b[0]
	}
	return 0
}

// Uint16 reads 2 bytes, big-endian.
func (r *Reader) Uint16() uint16 {
	if b := r.Next(2); b != nil {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}

// Uint64 reads 8 bytes, big-endian.
func (r *Reader) Uint64() uint64 {
	if b := r.Next(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// Uvarint reads a varint.
func (r *Reader) Uvarint() uint64 {
	if r.Err != nil {
		return 0
	}
	v, n := binary.Uvarint(r.data)
	switch {
	case n == 0:
		r.Err = errCutShort
	case n < 0:
		r.Fail("a number of more than 64 bits")
	default:
		r.data = r.data[n:]
		return v
	}
	return 0
}

// Count reads the length of a list whose elements take at least size bytes
// each. It fails if the list would need more bytes than are left. So the caller
// may allocate a list of this length at once.
func (r *Reader) Count(what string, size int) int {
	n := r.Uvarint()
	if r.Err == nil && n > uint64(len(r.data)/size) {
		r.Fail("%d %s announced, %d bytes are left", n, what, len(r.data))
	}
	if r.Err != nil {
		return 0
	}
	return int(n)
}

// Text reads a string, and fails if it has more than most bytes.
func (r *Reader) Text(most int) string {
	n := r.Count("bytes of a string", 1)
	if n > most {
		r.Fail("a string of %d bytes, at most %d expected", n, most)
	}
	return string(r.Next(n))
}

// AppendText appends a string in the form that Text reads.
func AppendText(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}
