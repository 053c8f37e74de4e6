package outbound

import (
	"bytes"
	"io"
	"time"
)

// An arrivedBody came with its head. It holds no connection.
type arrivedBody struct {
	bytes.Reader
	all []byte
}

func (*arrivedBody) Close() error { return nil }

// arrived reads a body for which nobody has to wait.
func arrived(from io.Reader, length int64) (*arrivedBody, error) {
	b := &arrivedBody{all: make([]byte, length)}
	b.Reset(b.all)
	_, err := io.ReadFull(from, b.all)
	return b, err
}

// Arrived returns the unread bytes of a response's body if all of them came with its head. Such a
// body cannot block or fail, and needs no Close. The caller may keep the bytes.
func Arrived(body io.Reader) ([]byte, bool) {
	b, ok := body.(*arrivedBody)
	if !ok {
		return nil, false
	}
	return b.all[len(b.all)-b.Len():], true
}

// A Filler is a body that its reader can wait for, and still leave to another goroutine if it is slow.
type Filler interface {
	// Fill reads until p is full or the timeout is over. The body goes on after these bytes, be it with an error.
	Fill(p []byte, timeout time.Duration) int
	// Chunks returns all of an unread chunked body that ends in time, has at most so many bytes, and fits
	// into [MostAhead]. Any other body still has all its bytes, and its error. The document has no spare capacity.
	Chunks(most int64, timeout time.Duration) (document []byte, whole bool)
	// PeekChunks returns the first n bytes of an unread chunked body, or all of a shorter one, if they come in time. The body stays unread.
	PeekChunks(n int64, timeout time.Duration) (start []byte, ok bool)
}
