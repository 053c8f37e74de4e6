package http

import (
	"bufio"
	"io"
	"net"
	"sync"

	"github.com/edgecache/edgecache/internal/netio/socket"
	"github.com/edgecache/edgecache/registry"
)

// shortBody is how long a body may be to fit into fasthttp's buffer for writing, together
// with the headers.
const shortBody = 7 << 10

// A tail is a body that leaves in the same write as its headers. By itself, fasthttp would
// fill its buffer, write that, and then write the remainder. The second write takes as long
// as everything that the node does for a hit.
type tail struct {
	io.Reader // nil: fasthttp calls WriteTo if a body has that
	conn      *conn
	opening   [64]byte  // of the body, if the rest of it is shared
	parts     [3][]byte // the headers, the opening and the rest
	unsent    net.Buffers
	due       bool    // the next write is that of the headers
	made      *[]byte // has the body, if it was made for this answer alone
}

// bodies are buffers for bodies that are longer than shortBody and shorter than longWrite.
var bodies = sync.Pool{New: func() any { return new(make([]byte, 0, longBody)) }}

// tail returns what sends a body of this length with its headers. It returns nil if the
// body should be sent in another way.
func (c *call) tail(size int) *tail {
	to, plain := c.ctx.Conn().(*conn)
	if !plain || size <= shortBody || size >= longWrite {
		return nil
	}
	return to.ownTail()
}

// raw answers with bytes that do not change afterwards.
func (c *call) raw(body []byte) {
	if t := c.tail(len(body)); t != nil {
		t.set(c, nil, body)
	} else {
		c.ctx.Response.SetBodyRaw(body)
	}
}

// answer answers with a record. The JSON of all its instances is shared by all answers.
func (t *tail) answer(c *call, out *registry.Result) {
	if out.Selection.All && out.Selection.Port == "" {
		t.set(c, registry.AppendOpening(t.opening[:0], out.Age, out.Stale), asBytes(out.Record.Fragments().All()))
		return
	}
	t.make(c, func(b []byte) []byte {
		return registry.AppendAnswer(b, out.Record, &out.Selection, out.Age, out.Stale)
	})
}

func (t *tail) set(c *call, opening, rest []byte) {
	t.parts[1], t.parts[2] = opening, rest
	c.ctx.Response.SetBodyStream(t, len(opening)+len(rest))
}

// make lets the body be written to a buffer that is used again after the answer.
func (t *tail) make(c *call, write func(to []byte) []byte) {
	t.made = bodies.Get().(*[]byte)
	*t.made = write((*t.made)[:0])
	t.set(c, nil, *t.made)
}

// WriteTo implements io.WriterTo. fasthttp passes its buffer, which has the headers.
func (t *tail) WriteTo(w io.Writer) (int64, error) {
	size := int64(len(t.parts[1]) + len(t.parts[2]))
	t.due = true
	err := w.(*bufio.Writer).Flush()
	if t.due && err == nil { // the headers have filled the buffer, and are gone already
		_, err = t.follow(nil)
	}
	return size, err
}

// follow writes the headers and then the body. It returns how much of the headers was
// written.
func (t *tail) follow(headers []byte) (int, error) {
	t.due, t.parts[0] = false, headers
	t.unsent = t.parts[:]
	n, err := socket.WriteBuffers(t.conn.Conn, &t.unsent)
	return min(int(n), len(headers)), err
}

// Close is called by fasthttp when the answer has been sent or will not be.
func (t *tail) Close() error {
	t.parts = [3][]byte{}
	if t.made != nil {
		bodies.Put(t.made)
		t.made = nil
	}
	return nil
}
