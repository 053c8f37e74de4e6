package server

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/h2"
	"github.com/edgecache/edgecache/internal/netio/socket"
	"github.com/edgecache/edgecache/mirror"
)

const (
	// A client that does not take writeStep bytes within writeTimeout loses its connection.
	writeStep    = 256 << 10
	writeTimeout = 30 * time.Second

	shortBody = 4 << 10 // is copied behind its head; a longer one is not worth it
	never     = 24 * 365 * time.Hour

	// After the last answer, a client may go on sending for lingerAtMost, because some read only then. It must
	// begin within linger, and may then pause for lingerPause.
	linger, lingerPause, lingerAtMost = 500 * time.Millisecond, 5 * time.Second, 30 * time.Second
)

// A conn is a client's connection. One goroutine at a time serves it.
type conn struct {
	*buffers // nil: it is parked

	port    *Port
	server  *Server // of the present request, or else of the last one
	raw     net.Conn
	wire    net.Conn     // raw, or TLS within it
	socket  *socket.Conn // raw, if it can wait for a request by itself; otherwise nil
	source  source
	unpark  func()
	shown   struct{ *request } // to the guest, which outlasts the buffers
	guest   access.Guest       // nil: the connection is beyond the limits
	limits  access.Limits
	idle    atomic.Bool // it waits for a request
	endless atomic.Bool // it sends an event stream, or is a WebSocket

	isStream          bool      // it is one stream of a connection with HTTP/2
	stripe            uint8     // of that connection; see [stripes]
	awaiting          bool      // it is parked, or looks for the first byte of a request
	listenTLS         security  // with which it began
	readSet, writeSet time.Time // the deadlines that are in force
}

// requestState is what only the connection needs to know of its present request.
type requestState struct {
	variant  nameSuffix
	exchange mirror.Fields // see [mirror.Own]
	guarded  bool          // it needs a token
	sent     int           // the bytes of the answer's body
	closing  bool          // no further request is read
	broken   bool          // the answer is not whole

	parts  [2][]byte
	unsent net.Buffers
}

func newConn(p *Port, raw net.Conn) *conn {
	mirrors := *p.mirrors.Load()
	s, first := mirrors[0], mirrors[0].setup.Load()
	if len(mirrors) > 1 {
		s = p.unrouted
	}
	c := &conn{port: p, server: s, listenTLS: first.security(), raw: raw, wire: raw, limits: s.control.Limits()}
	c.limits.Read, c.limits.Idle = cmp.Or(c.limits.Read, never), cmp.Or(c.limits.Idle, never)
	c.source = source{Conn: raw, of: c}
	if c.listenTLS.secure {
		c.wire = tls.Server(&c.source, p.tls)
	}
	c.socket, _ = raw.(*socket.Conn)
	c.guest = s.control.Connect(raw, c.listenTLS.secure, &c.shown)
	return c
}

func tooManyConnections() *refusal {
	return refuse(http.StatusTooManyRequests, "too many connections; close some and retry")
}

// turnAway answers 429 without waiting for the request, which an empty socket takes at once.
func (c *conn) turnAway() {
	c.takeBuffers()
	defer c.recycle()
	if c.closing = true; c.wire == c.raw {
		c.fail(tooManyConnections())
	} else {
		c.count(traffic.Refused)
	}
	socket.Discard(c.raw)
	_ = c.raw.Close()
}

// run serves the connection until it ends, or its socket waits for the next request without a
// goroutine or a buffer.
func (c *conn) run() {
	c.takeBuffers()
	if c.serve() {
		c.recycle()
		c.socket.Park(c.unpark)
		return
	}
	c.close()
	c.recycle()
	c.server.remove(c)
}

// serve reports whether it has ended only because no request has come yet.
func (c *conn) serve() (quiet bool) {
	defer c.survive()
	if secure, ok := c.wire.(*tls.Conn); ok && !c.awaiting {
		c.idle.Store(true)
		c.source.expect(owed{keeps: mostHandshake, usual: true})
		if c.raw.SetDeadline(time.Now().Add(c.limits.Read)) != nil || secure.HandshakeContext(c.server.base) != nil {
			return false
		}
		c.source.expect(owed{})
		if secure.ConnectionState().NegotiatedProtocol == h2.Protocol {
			c.serveHTTP2(secure)
			return false
		}
	}
	c.attach()
	for !c.closing && !c.broken {
		if err := c.await(); err != nil {
			return errors.Is(err, socket.ErrWouldBlock)
		}
		if !c.serveRequest() {
			return false
		}
	}
	return false
}

// serveRequest reads a request and answers it. It returns false if the client has gone before.
func (c *conn) serveRequest() bool {
	c.upload, c.guarded, c.route, c.setup = nil, false, route{}, c.server.setup.Load()
	c.counted, c.query.Name = traffic.Request{}, ""
	c.relinking.reset()
	c.chain.reset()
	err := c.readHead()
	if err == nil {
		c.answerRequest()
	} else if why, ok := errors.AsType[*refusal](err); ok {
		c.closing, c.request.length = true, -1 // anything may follow
		c.fail(why)
	} else {
		return false
	}
	return true
}

// readHead reads the head of a request within the limits of its size and time.
func (c *conn) readHead() error {
	if !c.isStream { // whose connection has counted its head
		c.source.expect(owed{buffers: 2 * c.in.Size()}) // with the room for the parser's copy
		defer c.source.expect(owed{})
	}
	err := c.request.read(c.in, func() { c.readUntil(time.Now().Add(c.limits.Read)) })
	for errors.Is(err, bufio.ErrBufferFull) {
		if c.in.Size() >= c.limits.MirrorHeader {
			return headTooLarge(c.limits)
		}
		if c.grow(); !c.isStream {
			c.source.owed.buffers = 2 * c.in.Size()
		}
		err = c.request.read(c.in, func() {}) // the first deadline holds for the whole head
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return refuse(http.StatusRequestTimeout, "the request was not complete after the %s of http.limits.read", c.limits.Read)
	}
	return err
}

func headTooLarge(limits access.Limits) *refusal {
	key := "mirror_header"
	if limits.MirrorHeader == limits.Header {
		key = "header"
	}
	return refuse(http.StatusRequestHeaderFieldsTooLarge, "request line and headers have more than the %d bytes of http.limits.%s", limits.MirrorHeader, key)
}

func (c *conn) answerRequest() {
	c.closing, c.sent = c.request.last(), 0
	c.chooseMirror()
	if c.setup.logsAccess {
		defer c.logAccess(time.Now())
	}
	c.handle()
}

// await returns nil when a further request has begun. The idle time goes on while the connection is parked.
func (c *conn) await() error {
	c.idle.Store(true)
	if err := c.server.serving.Err(); err != nil {
		return err
	}
	if !c.awaiting {
		c.awaiting = true
		c.readUntil(time.Now().Add(c.limits.Idle))
	}
	_, err := c.in.Peek(1)
	if !errors.Is(err, socket.ErrWouldBlock) {
		c.awaiting = false
		c.idle.Store(false)
	}
	return err
}

// readUntil sets the deadline for reading, unless that would move it by little.
func (c *conn) readUntil(t time.Time) {
	if early := t.Sub(c.readSet); early < 0 || early > min(time.Second, c.limits.Read/16, c.limits.Idle/16) {
		c.readSet = t
		_ = c.raw.SetReadDeadline(t) // the next read fails, too
	}
}

// unread reports whether the client may still send a part of its request.
func (c *conn) unread() bool {
	return c.request.length != 0 && (c.upload == nil || !c.upload.whole.Load())
}

// send writes c.out, and then a body.
func (c *conn) send(body []byte) {
	c.countSent(len(body))
	if len(body) <= shortBody {
		c.out, body = append(c.out, body...), nil
	}
	for !c.broken && len(c.out)+len(body) > 0 {
		c.allowStep()
		var err error
		if n := min(len(body), writeStep); n == 0 {
			_, err = c.wire.Write(c.out)
		} else {
			c.parts, body = [2][]byte{c.out, body[:n]}, body[n:]
			c.unsent = c.parts[:]
			_, err = socket.WriteBuffers(c.wire, &c.unsent)
			c.parts[1] = nil
		}
		c.out, c.broken = c.out[:0], err != nil
	}
}

// allowStep gives the client its time for the next writeStep bytes.
func (c *conn) allowStep() {
	if until := time.Now().Add(c.setup.stepTimeout()); until.Sub(c.writeSet) > time.Second {
		c.writeSet = until
		_ = c.raw.SetWriteDeadline(until) // the write fails, too
	}
}

func (s *setup) stepTimeout() time.Duration {
	if s == nil { // the connection is turned away
		return writeTimeout
	}
	return max(writeTimeout, s.visitorsPause)
}

// resetAtClose decides whether the client sees an error when the socket is closed, even if
// the system does that for a node that was killed.
func (c *conn) resetAtClose(reset bool) {
	seconds := -1
	if reset {
		seconds = 0
	}
	if tcp, ok := c.raw.(interface{ SetLinger(seconds int) error }); ok {
		_ = tcp.SetLinger(seconds) // it fails only on a closed connection
	}
}

// survive lets the node go on if a request has panicked.
func (c *conn) survive() {
	if cause := recover(); cause != nil {
		c.broken = true
		c.server.log.Error("handler panicked", "mirror", c.server.name, "panic", cause, "stack", string(debug.Stack()))
	}
}

func (c *conn) close() {
	defer c.guest.Close()
	defer c.raw.Close()
	half, ok := c.wire.(interface{ CloseWrite() error })
	if c.broken || !ok {
		return // without TLS's last message, which would say that all was sent
	}
	if c.closing && c.unread() || c.in != nil && c.in.Buffered() > 0 {
		// Closing a socket with unread bytes resets it, and the client may lose the answer.
		if half.CloseWrite() == nil {
			c.discardRest()
		}
	} else if c.wire != c.raw {
		_ = half.CloseWrite() // the client may be gone
	}
}

// discardRest reads until the client has stopped sending. A stop does not wait for that.
func (c *conn) discardRest() {
	c.endless.Store(true)
	rest := make([]byte, 16<<10)
	for pause, end := linger, time.Now().Add(lingerAtMost); time.Now().Before(end); pause = lingerPause {
		if c.raw.SetReadDeadline(time.Now().Add(pause)) != nil {
			return
		}
		if _, err := c.raw.Read(rest); err != nil {
			return
		}
	}
}
