package handler

import (
	"io"
	"net/http"
)

// A body is one that the host holds.
type body struct {
	handle int64
	begun  bool // the module has read a part
	passed bool // the host sends it on, so the handle must stay open
	closed bool
}

// unread returns r if it is a body that the host can still send whole, or else nil.
func unread(r io.Reader) *body {
	b, ok := r.(*body)
	if !ok || *b != (body{handle: b.handle}) {
		return nil
	}
	return b
}

func (b *body) Read(buffer []byte) (int, error) {
	switch {
	case b.closed || b.passed:
		return 0, http.ErrBodyReadAfterClose
	case len(buffer) == 0:
		return 0, nil
	}
	b.begun = true
	switch n := hostRead(b.handle, buffer); {
	case n < 0:
		return 0, refusal(n)
	case n == 0:
		return 0, io.EOF
	default:
		return n, nil
	}
}

func (b *body) Close() error {
	needed := b.passed || b.handle == clientHandle
	if !b.closed && !needed {
		hostClose(b.handle)
	}
	b.closed = true
	return nil
}
