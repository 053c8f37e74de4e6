package http

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"slices"
)

// follow answers with everything that send writes, for as long as the client stays.
// send runs in a goroutine of its own, after the call has ended. If it returns true,
// somebody else goes on to write, and closes the connection.
//
// Thousands of clients may stay and hear nothing for hours. So fasthttp hands over
// the connection, and takes back its buffers and its context. Each client then costs
// the stack of one goroutine. With TLS fasthttp keeps them, because its last act
// would be to tell the client that the connection ends.
func (c *call) follow(send func(io.Writer) (stays bool)) {
	if _, shared := c.ctx.Conn().(*streamConn); shared || !c.ctx.Request.Header.IsHTTP11() {
		c.stream(func(out *bufio.Writer) { _ = send(flushed{out}) })
		return
	}
	s, h := c.port.server, &c.ctx.Response.Header
	c.keepPrivate()        // the head is written down now
	h.SetContentLength(-1) // the body comes in chunks
	h.SetConnectionClose()
	head := slices.Clone(h.Header())
	s.wg.Add(1)
	run := func(to net.Conn) {
		defer s.wg.Done()
		s.sendChunks(to, head, send)
	}
	if plain, ok := c.ctx.Conn().(*conn); ok {
		plain.detach(c.ctx, func(error) { go run(plain) }) // a new goroutine has a small stack
	} else {
		connOf(c.ctx).hijack(c.ctx, run)
	}
}

// sendChunks writes head, and then all that send writes, in chunks.
func (s *Server) sendChunks(to net.Conn, head []byte, send func(io.Writer) (stays bool)) {
	stays := false
	defer s.guardWorker()
	defer func() {
		if !stays {
			_, _ = to.Write(lastChunk) // the client may be gone
			_ = to.Close()
		}
	}()
	_, _ = to.Write(head) // if the client is gone, send will notice that
	stays = send(chunks{to})
}

// chunks frame each write as a chunk of an answer whose length nobody knows yet.
type chunks struct{ to net.Conn }

func (c chunks) Write(b []byte) (int, error) {
	if _, err := c.to.Write(appendChunk(make([]byte, 0, len(b)+16), b)); err != nil {
		return 0, err
	}
	return len(b), nil
}

func appendChunk(dst, b []byte) []byte {
	return append(append(fmt.Appendf(dst, "%x\r\n", len(b)), b...), "\r\n"...)
}

var lastChunk = appendChunk(nil, nil)

// flushed passes on each write at once.
type flushed struct{ out *bufio.Writer }

func (f flushed) Write(b []byte) (int, error) {
	n, err := f.out.Write(b)
	if err == nil {
		err = f.out.Flush()
	}
	return n, err
}
