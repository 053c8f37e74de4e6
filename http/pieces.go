package http

import (
	"bufio"
	"fmt"
	"io"
	"iter"
	"net"
	"strings"
	"sync"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

const (
	// A body with at least longBody bytes is written piece by piece, so that
	// the parts that many answers share are not copied for each client, unless
	// it can leave with its headers, see tail. For shorter bodies, a copy is
	// faster.
	longBody = 16 << 10
	// writeBlock is how many bytes are written at a time. The client has
	// writeTimeout to read them.
	writeBlock = 64 << 10
	// streamBlock is the same for a stream. It is smaller, because a stream
	// holds a few copies of it.
	streamBlock = 4 << 10
)

// pieces are the parts of a body, in order. Each is valid until the next one is
// requested.
type pieces = iter.Seq[string]

// onePiece returns a text as the only piece.
func onePiece(text string) pieces {
	return func(yield func(string) bool) { yield(text) }
}

// writePieces writes pieces to w, at most block bytes at a time.
func writePieces(w io.Writer, p pieces, block int) (n int64, err error) {
	for piece := range p {
		for len(piece) > 0 {
			wrote, err := w.Write(asBytes(piece[:min(len(piece), block)]))
			n += int64(wrote)
			if err != nil {
				return n, err
			}
			piece = piece[wrote:]
		}
	}
	return n, nil
}

// piecewise answers with these pieces. It goes through them twice, and the
// first time only for their length.
func (c *call) piecewise(mediaType []byte, p pieces) {
	size := 0
	for piece := range p {
		size += len(piece)
	}
	c.ctx.Response.Header.SetContentTypeBytes(mediaType)
	if t := c.tail(size); t != nil {
		t.make(c, func(b []byte) []byte { return appendPieces(b, p) })
	} else if size >= longBody {
		c.ctx.Response.SetBodyStream(&longReader{conn: c.ctx.Conn(), pieces: p, size: int64(size)}, size)
	} else {
		c.body(mediaType, appendPieces(c.buffer(), p))
	}
}

// unpacked answers with a body that is decompressed while it is sent.
func (c *call) unpacked(body *face.Packed) {
	p := func(yield func(string) bool) {
		for piece := range body.Pieces() {
			if !yield(asString(piece)) {
				return
			}
		}
	}
	c.ctx.Response.SetBodyStream(&longReader{conn: c.ctx.Conn(), pieces: p, size: int64(body.Len())}, body.Len())
}

func appendPieces(b []byte, p pieces) []byte {
	for piece := range p {
		b = append(b, piece...)
	}
	return b
}

// builders has the locks for build, chosen by a record's hash.
type builders [64]sync.Mutex

// build makes the JSON of an answer's record. When a service changes, all
// clients that follow it need this JSON at the same time. With the lock, it is
// made only once.
func (b *builders) build(a *registry.Answer) {
	if a.Record != nil {
		mu := &b[a.Record.Hash()%uint64(len(b))]
		mu.Lock()
		defer mu.Unlock()
		a.Record.Fragments()
	}
}

// longAnswer answers with a selection of a record that is so long that it is
// written in pieces.
func (c *call) longAnswer(out *registry.Result) {
	c.piecewise(typeJSON, registry.AnswerPieces(out.Record, keep(&out.Selection), out.Age, out.Stale))
}

// keep returns a copy of the selection that stays valid after the call has
// ended, because the body is written then.
func keep(sel *registry.Selection) *registry.Selection {
	kept := *sel
	kept.Port = strings.Clone(sel.Port)
	*sel = registry.Selection{}
	return &kept
}

// stream answers with everything that send writes. send runs in a goroutine of
// its own, after the call has ended.
func (c *call) stream(send func(*bufio.Writer)) {
	s := c.port.server
	s.wg.Add(1)
	guarded := func(out *bufio.Writer) {
		defer s.wg.Done()
		defer s.guardWorker()
		send(out)
	}
	if c.ctx.Request.Header.IsHTTP11() {
		c.ctx.SetBodyStreamWriter(guarded)
	} else {
		c.keepPrivate() // the head is written down now
		streamUntilClosed(c.ctx, guarded)
	}
}

// streamUntilClosed streams to a client with HTTP/1.0, in which a body of
// unknown length ends with the connection. Some proxies use HTTP/1.0 by
// default.
func streamUntilClosed(ctx *fasthttp.RequestCtx, send func(*bufio.Writer)) {
	status := ctx.Response.StatusCode()
	head := fmt.Appendf(nil, "HTTP/1.0 %d %s\r\nConnection: close\r\n", status, fasthttp.StatusMessage(status))
	for name, value := range ctx.Response.Header.All() {
		if text := string(name); text != fasthttp.HeaderContentLength && text != fasthttp.HeaderConnection {
			head = append(append(append(append(head, name...), ": "...), value...), "\r\n"...)
		}
	}
	head = append(head, "\r\n"...)
	connOf(ctx).hijack(ctx, func(conn net.Conn) {
		out := bufio.NewWriter(conn)
		_, _ = out.Write(head) // if the client is gone, send will notice that
		send(out)
		_ = out.Flush()
	})
}
