package server

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"sync"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// buffers go from a connection that has ended or is parked to the next one that has a request.
type buffers struct {
	transaction
	responseHead
	requestState
	relinking  relinking
	chain      chain
	in         *bufio.Reader // nil: no connection has read with them yet
	grown      bool          // they have held a large head
	shownToken []byte        // for the fetches of a handler
	strangers  strangersRoom
	relayed    http.Header   // see [conn.relayHeeded]; nil: it has never been needed
	naming     mirror.Fields // see [conn.namingFields]
}

func newBuffers() *buffers {
	b := new(buffers)
	b.relinking = relinking{transaction: &b.transaction, response: &b.responseHead}
	b.chain = chain{transaction: &b.transaction, links: &b.relinking}
	return b
}

var spareBuffers = sync.Pool{New: func() any { return newBuffers() }}

func (c *conn) takeBuffers() {
	c.buffers = spareBuffers.Get().(*buffers)
	c.shown.request = &c.request
}

// reset forgets the last request, and keeps the memory.
func (b *buffers) reset() {
	b.request.reset()
	b.relinking.reset()
	b.chain.reset()
	b.setup, b.route, b.query, b.inner, b.upload, b.content, b.counted = nil, route{}, registry.Query{}, nil, nil, nil, traffic.Request{}
	b.requestState, b.chain.standing, b.status, b.scratch, b.out = requestState{}, standing{}, 0, b.scratch[:0], b.out[:0]
}

// attach makes c.in read from the connection.
func (c *conn) attach() {
	if size := min(c.limits.Header, c.limits.MirrorHeader); c.in == nil || c.in.Size() != size {
		c.in = bufio.NewReaderSize(nil, size)
	}
	c.in.Reset(c.incoming())
}

func (c *conn) incoming() io.Reader {
	if c.wire == c.raw {
		return &c.source
	}
	return c.wire
}

// grow doubles c.in for a large head, up to the limit.
func (c *conn) grow() {
	begun, _ := c.in.Peek(c.in.Buffered()) // they are in the buffer
	c.in = bufio.NewReaderSize(io.MultiReader(bytes.NewReader(begun), c.incoming()), min(2*c.in.Size(), c.limits.MirrorHeader))
	c.grown = true
}

// recycle empties the buffers, and gives them away.
func (c *conn) recycle() {
	b := c.buffers
	c.buffers, c.shown.request = nil, nil
	if b.grown { // the parser has copies of that head, whose memory ordinary connections would inherit
		return
	}
	if b.in != nil {
		b.in.Reset(nil)
	}
	b.reset()
	spareBuffers.Put(b)
}
