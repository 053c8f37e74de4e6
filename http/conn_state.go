package http

import (
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"
)

// connState is what changes while a connection is served. It belongs to one
// goroutine at a time, and only the methods of conn assign it; a test checks that.
//
// Much of it counts on calls that fasthttp makes without promising them. Each such
// assumption has a test whose name begins with TestFasthttp.
type connState struct {
	engine          *engine
	opening         uint8 // deadlines that fasthttp still sets before the first request, or before the handshake
	silent          bool  // nothing came since the last of them
	begun           bool  // fasthttp has read something since it was last called
	between         bool  // fasthttp waits for the first byte of a request, so its buffers are empty
	paused          bool  // it returns for that reason, and the connection goes on
	deaf            bool  // nothing that the client sends is read
	replayed        bool  // the request in unread has waited long enough
	long            bool  // an answer was long: the socket keeps less of what is unsent
	wanted, readSet time.Time
	writeSet        int64  // coarse clock, when the write deadline was set
	unread          []byte // is read before anything that the client sends
	earlier         *grant // of the replayed request
	rest            pieces // of a long answer, to be sent before anything else; nil: none
	tail            *tail  // a body that leaves with its headers; nil: there was none yet

	unpark     func()          // nil: the connection has never been parked
	afterServe func(err error) // goes on when fasthttp has returned from a hijacked connection
	released   chan struct{}   // closed instead of the connection when fasthttp lets go of it
}

// prepare comes before each call of fasthttp.
func (c *conn) prepare(served net.Conn) {
	c.opening, c.begun, c.between = c.engine.opening, false, true
	if _, secure := served.(*secureConn); secure {
		c.opening++                 // for the handshake
		c.between = c.unpark != nil // which cannot be paused
	}
}

// noteState is fasthttp's ConnState. That calls a new connection active before anything has come.
func noteState(served net.Conn, state fasthttp.ConnState) {
	if c := connBelow(served); c != nil && (state == fasthttp.StateIdle || state == fasthttp.StateActive) {
		c.setBetween(state == fasthttp.StateIdle)
	}
}

func (c *conn) setBetween(idle bool) {
	if c.between = idle || !c.begun; idle {
		c.forgetRequest()
	}
}

// pause returns the error that makes fasthttp return between two requests, and give back its buffers.
func (c *conn) pause() error {
	c.paused = true
	return io.EOF
}

// detach takes a connection without TLS from fasthttp, which sends no answer to the
// request and gives back its buffers. After that, detach calls then, which has to
// resume or close the connection. An error says that the client is gone.
func (c *conn) detach(ctx *fasthttp.RequestCtx, then func(err error)) {
	released := make(chan struct{})
	c.afterServe = func(err error) {
		if err == nil {
			<-released
		}
		then(err)
	}
	ctx.HijackSetNoResponse(true)
	ctx.Hijack(func(from net.Conn) { c.unread, c.released = c.buffered(from), released })
}

// buffered returns what fasthttp has read of further requests.
func (c *conn) buffered(from io.Reader) []byte {
	c.deaf = true
	defer func() { c.deaf = false }()
	var next [1]byte
	if n, _ := from.Read(next[:]); n == 0 {
		return nil
	}
	more, _ := io.ReadAll(from) // the error is that the connection is deaf
	return append(next[:], more...)
}

// hijack lets answer write the last answer of a connection, with or without TLS.
// fasthttp keeps its buffers meanwhile. answer is called even if the client is gone,
// so that it can give back what it holds. c is nil in tests without a connection.
func (c *conn) hijack(ctx *fasthttp.RequestCtx, answer func(to net.Conn)) {
	if c != nil {
		c.afterServe = func(err error) {
			if err != nil { // fasthttp has closed the connection, and will not call answer
				answer(c)
				_ = c.Close()
			}
		}
	}
	ctx.HijackSetNoResponse(true)
	ctx.Hijack(answer)
}

// replay is like resume, but fasthttp first reads a request that came before under
// the grant g. That request does not wait again.
func (c *conn) replay(request string, g *grant) {
	c.unread, c.replayed, c.earlier = append([]byte(request), c.unread...), true, g
	c.resume()
}

// earlierGrant returns the grant of a request that came before, or nil. It does so
// once, because further requests may follow the replayed one. c may be nil.
func (c *conn) earlierGrant() (g *grant) {
	switch {
	case c == nil:
	case c.crowd != nil:
		g = c.crowd.grant
	case c.replayed:
		g, c.earlier = c.earlier, nil
	}
	return g
}

// resume gives a detached connection back to fasthttp.
func (c *conn) resume() {
	if c.socket != nil {
		c.socket.Go(func() { c.serve(c) })
		return
	}
	c.engine = c.port.sparing.Load() // most clients that have waited will wait again
	c.port.server.wg.Go(func() { c.serve(c) })
}

// sendLater keeps the rest of an answer. The connection sends it before it reads
// or writes anything else.
func (c *conn) sendLater(rest pieces) { c.rest = rest }

// goOn sends the rest of a long answer after fasthttp has returned. It reports whether
// the connection has to be served again.
func (c *conn) goOn() bool {
	again := c.paused
	c.paused = false
	if c.rest != nil && c.sendRest() != nil {
		return false
	}
	return again
}

// sendRest sends the rest of a long answer, which comes before everything else that is
// written.
func (c *conn) sendRest() (err error) {
	rest := c.rest
	c.rest, err = nil, errPanicked // the error stays if a piece panics
	defer c.port.server.guardWorker()
	return sendPieces(c, rest)
}

// ownTail returns the tail that all answers of the connection use in turn.
func (c *conn) ownTail() *tail {
	if c.tail == nil {
		c.tail = &tail{conn: c}
	}
	return c.tail
}

// tryWrite writes what a detached connection takes without waiting, and returns
// how much that was.
func (c *conn) tryWrite(b []byte) int { return writeAtOnce(c.Conn, b) }

// onGone calls f once the client has closed or reset the connection, until stop is
// called.
func (c *conn) onGone(f func()) (stop func()) { return c.port.server.present.watch(c.Conn, f) }

// abort closes the socket, from any goroutine. Whoever serves the connection
// notices that, and calls Close.
func (c *conn) abort() { _ = c.Conn.Close() }

// repeats reports whether the request is one that came before, and was counted
// then: the node replays it, or asks it for a crowd. c may be nil.
func (c *conn) repeats() bool { return c != nil && (c.replayed || c.crowd != nil) }
