package http

import (
	"bufio"
	"crypto/tls"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/internal/netio/h2"
)

func (p *port) offersHTTP2() bool { return p == p.server.data && p.server.live.Load().http2 }

// handshakeWithHTTP2 is [port.handshakeConfig] for a port that serves its connections itself.
func (p *port) handshakeWithHTTP2(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	c, err := p.handshakeConfig(hello)
	if err == nil && p.offersHTTP2() {
		c = h2.Offer(c, p.server.draining.Load())
	}
	return c, err
}

// serveHTTP2 takes over from fasthttp after a handshake that has chosen HTTP/2.
func (p *port) serveHTTP2(served net.Conn) error {
	secure := served.(*secureConn)
	c, e := secure.under, secure.under.engine
	c.http2.Store(true)
	secure.carrier.Conn = c.Conn // the state of c is not made for a reader beside a writer
	limitUnsent(c.Conn)          // or a short answer would wait behind megabytes of a long one
	limits := h2.Limits{Header: e.ReadBufferSize, Read: e.ReadTimeout, Write: writeTimeout, Idle: e.IdleTimeout, Stalls: p.server.stalls}
	h2.Serve(p.server.serving, secure.Conn, limits, h2.WorkersOf(c.socket, p.server.streamWorkers), func(s *h2.Stream) {
		stream := &streamConn{Stream: s, secure: secure.Conn, under: conn{Conn: s, port: p, addr: c.addr, client: c.client}}
		stream.serve(e)
	})
	return nil
}

// A streamConn is a stream of HTTP/2 as the connection of a request.
type streamConn struct {
	*h2.Stream
	secure  *tls.Conn
	hasHead bool
	under   conn // tells who the client is; it is not counted, and fasthttp never serves it
}

// Handshake and ConnectionState let fasthttp see that the request came with TLS.
func (s *streamConn) Handshake() error                     { return nil }
func (s *streamConn) ConnectionState() tls.ConnectionState { return s.secure.ConnectionState() }

// Read counts the client while the body is awaited. The connection has done that for the head.
func (s *streamConn) Read(b []byte) (n int, err error) {
	if s.hasHead {
		n, err = s.under.readRest(b)
	} else {
		n, err = s.Stream.Read(b)
	}
	s.under.received += n
	return n, err
}

func (s *streamConn) Write(b []byte) (int, error) {
	if s.under.pinned != nil {
		return s.under.writePinned(b, s.Stream.Write)
	}
	return s.Stream.Write(b)
}

// streamBuffers go from one stream to the next.
type streamBuffers struct {
	ctx fasthttp.RequestCtx
	in  *bufio.Reader
	out []byte
}

// serve does for the stream what fasthttp does for a request of HTTP/1.1.
func (s *streamConn) serve(e *engine) {
	p := s.under.port
	defer p.server.guardWorker()
	whole := false
	defer func() {
		if !whole { // also after a panic
			_ = s.Close() // it does not fail
		}
	}()
	b, ok := e.streams.Get().(*streamBuffers)
	if !ok {
		b = &streamBuffers{in: bufio.NewReaderSize(nil, e.ReadBufferSize)}
	}
	ctx := &b.ctx
	b.in.Reset(s)
	ctx.Init2(s, e.Logger, false)
	ctx.Response.Header.SetNoDefaultContentType(true)
	if err := s.readRequest(b, e); err == nil {
		p.serve(ctx)
	} else if s.Context().Err() == nil {
		p.malformed(ctx, err)
	}
	if !p.offersHTTP2() || p.server.draining.Load() {
		s.LeaveWhenQuiet()
	}
	whole = s.writeResponse(b) == nil
	ctx.Request.Reset()
	ctx.Response.Reset()
	e.streams.Put(b)
}

func (s *streamConn) readRequest(b *streamBuffers, e *engine) error {
	_ = s.SetReadDeadline(time.Now().Add(e.ReadTimeout)) // it does not fail
	if err := b.ctx.Request.Header.Read(b.in); err != nil {
		return err
	}
	s.hasHead, s.under.awaited = true, e.ReadBufferSize
	return b.ctx.Request.ContinueReadBody(b.in, e.MaxRequestBodySize, false)
}

func (s *streamConn) writeResponse(b *streamBuffers) error {
	r, headOnly := &b.ctx.Response, b.ctx.IsHead()
	var body []byte
	if !r.IsBodyStream() {
		body = r.Body()
		if !headOnly || len(body) > 0 {
			r.Header.SetContentLength(len(body))
		}
	}
	b.out = append(b.out[:0], r.Header.Header()...)
	together := !r.IsBodyStream() && len(body) <= shortBody // a head alone would be sent at once
	if together {
		b.out = append(b.out, body...)
	}
	if _, err := s.Write(b.out); err != nil || together || headOnly {
		return err
	}
	return r.BodyWriteTo(s)
}
