package server

import (
	"bufio"
	"sync"
)

// buffers go from a connection that has ended to a new one.
type buffers struct {
	in           *bufio.Reader // nil: no connection has read with them yet
	request      request
	scratch, out []byte
	target       []byte // of a request that has named its mirror in the target
	prefix       []byte // of a request from a proxy that serves the mirror below a path
}

var spareBuffers = sync.Pool{New: func() any { return new(buffers) }}

// attach makes c.in read from the connection.
func (c *conn) attach() {
	if c.in == nil || c.in.Size() != c.limits.Header {
		c.in = bufio.NewReaderSize(nil, c.limits.Header)
	}
	c.in.Reset(c.wire)
}

// recycle empties the buffers of a connection that has ended, and gives them away.
func (c *conn) recycle() {
	b := c.buffers
	c.buffers = nil
	if b.in != nil {
		b.in.Reset(nil)
	}
	b.request.reset()
	b.scratch, b.out = b.scratch[:0], b.out[:0]
	spareBuffers.Put(b)
}
