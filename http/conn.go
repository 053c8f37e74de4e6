package http

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/clientlimit"
	"github.com/edgecache/edgecache/internal/netio/socket"
)

// writeTimeout is how long one write to a client may take. A reader that takes
// nothing for so long loses its connection.
const writeTimeout = 30 * time.Second

// longWrite is what a write has at least that waits for its turn: more than most
// answers, also than the health of 40 instances in Consul's words.
const longWrite = 64 << 10

// A conn is a client's connection. It sets deadlines only when they matter: a
// request that arrives whole costs no timer, and a deadline that would move by
// little stays.
type conn struct {
	net.Conn
	socket  *socket.Conn // Conn, if it can wait for a request by itself; otherwise nil
	port    *port
	addr    netip.Addr
	client  *clientlimit.Client
	crowd   *crowd      // for which the node asks itself; nil: the client is another
	closing atomic.Bool // nothing is read after the server's lastRead
	http2   atomic.Bool // it ends by GOAWAY, and not by a deadline
	once    sync.Once
	failed  error // of a write
	connState
	stallState
}

func (p *port) newConn(raw net.Conn, addr netip.Addr, owner *clientlimit.Client, e *engine) *conn {
	own, _ := raw.(*socket.Conn)
	return &conn{Conn: raw, socket: own, port: p, addr: addr, client: owner, connState: connState{engine: e}}
}

// serve answers requests until the connection ends, is parked, or something else answers on it.
// With TLS, served is the connection within this one.
func (c *conn) serve(served net.Conn) {
	for {
		c.prepare(served)
		err := c.engine.ServeConn(served) // how a connection ended is the client's affair
		if then := c.afterServe; then != nil {
			c.afterServe = nil
			then(err)
			return
		}
		if !c.goOn() {
			_ = c.Close()
			return
		}
		if c.socket != nil {
			c.park(served)
			return
		}
	}
}

// park lets the socket wait for the next request, without a goroutine or a buffer.
func (c *conn) park(served net.Conn) {
	if c.unpark == nil {
		c.unpark = func() {
			if c.socket.Err() == nil {
				c.serve(served)
			} else {
				_ = served.Close()
			}
		}
	}
	c.socket.Park(c.unpark)
}

// SetReadDeadline is called by fasthttp before each request and at its first
// byte; Read applies it. Before the first request fasthttp does not wait for a
// byte, but a new client may be as silent as one between requests.
func (c *conn) SetReadDeadline(t time.Time) error {
	if c.opening > 0 {
		c.opening, c.silent = c.opening-1, true
		t = t.Add(c.engine.IdleTimeout - c.engine.ReadTimeout)
	}
	c.wanted = t
	return nil
}

// SetDeadline is called at the end of a TLS connection.
func (c *conn) SetDeadline(t time.Time) error {
	c.wanted, c.readSet = t, t
	c.writeSet = 0
	return c.Conn.SetDeadline(t)
}

func (c *conn) Read(b []byte) (int, error) {
	n, err := c.read(b)
	if n > 0 {
		c.begun, c.between = true, false
		c.received += n
	}
	return n, err
}

func (c *conn) read(b []byte) (int, error) {
	if c.unread != nil {
		if n := copy(b, c.unread); n > 0 {
			c.unread = c.unread[n:]
			return n, nil
		}
		c.unread, c.replayed, c.earlier = nil, false, nil
	}
	if c.deaf {
		return 0, io.EOF
	}
	if c.rest != nil {
		if c.between {
			return 0, c.pause()
		}
		if err := c.sendRest(); err != nil {
			return 0, err
		}
	}
	if early := c.wanted.Sub(c.readSet); early < 0 || early > c.engine.slack || c.wanted.IsZero() != c.readSet.IsZero() {
		if err := c.Conn.SetReadDeadline(c.wanted); err != nil {
			return 0, err
		}
		c.readSet = c.wanted
	}
	if c.closing.Load() {
		c.expire() // the line above may have undone another's expire
	}
	if c.silent {
		return c.hear(b)
	}
	return c.receive(b)
}

func (c *conn) receive(b []byte) (int, error) {
	c.pinned = nil // the last answer has left
	switch {
	case !c.between && !c.silent:
		return c.readRest(b)
	case c.socket == nil || !c.between:
		return c.Conn.Read(b)
	}
	n, err := c.socket.TryRead(b)
	if errors.Is(err, socket.ErrWouldBlock) && c.port.certs == nil {
		return 0, c.pause()
	}
	return n, err
}

// hear reads the first bytes. With them the time of the request begins; a client
// that never says anything gets no answer.
func (c *conn) hear(b []byte) (int, error) {
	n, err := c.receive(b)
	if n > 0 {
		c.silent, c.wanted = false, time.Now().Add(c.engine.ReadTimeout)
		c.forgetRequest()
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = io.EOF
	}
	return n, err
}

// Write writes nothing after a write has failed. A client that wakes up after its
// deadline would take the end of a stream for the rest of what was cut off.
func (c *conn) Write(b []byte) (n int, err error) {
	switch {
	case c.failed != nil:
	case c.pinned != nil && c.rest == nil: // the pieces of a rest come here themselves
		n, c.failed = c.writePinned(b, c.write)
	default:
		n, c.failed = c.write(b)
	}
	return n, c.failed
}

func (c *conn) write(b []byte) (int, error) {
	if c.rest != nil {
		if err := c.sendRest(); err != nil {
			return 0, err
		}
	}
	if now := c.port.server.clock.Load(); now-c.writeSet > int64(time.Second) || c.writeSet == 0 {
		c.writeSet = now
		if err := c.Conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
			return 0, err
		}
	}
	if c.tail != nil && c.tail.due {
		return c.tail.follow(b)
	}
	if len(b) >= longWrite {
		if !c.long {
			c.long = true
			limitUnsent(c.Conn)
		}
		return writeInTurn(c.Conn, b, c.port.server.turns)
	}
	return c.Conn.Write(b)
}

// SetWriteDeadline: Write sets its own.
func (c *conn) SetWriteDeadline(time.Time) error { return nil }

// lastReads is how long after the listeners closed a connection is still read:
// a request that was under way then is answered.
const lastReads = 100 * time.Millisecond

// expire ends the connection once it reads after the server's lastRead: idle
// ones then, others after the answer they are at.
func (c *conn) expire() {
	if c.http2.Load() {
		return
	}
	c.closing.Store(true)
	_ = c.Conn.SetReadDeadline(c.port.server.lastRead) // fails only on a closed connection
}

// Close does nothing while a long answer is not sent, or when fasthttp lets go of a
// paused or detached connection: fasthttp calls it whenever it has done with a connection.
func (c *conn) Close() error {
	if released := c.released; released != nil {
		c.released = nil
		close(released)
		return nil
	}
	if c.crowd != nil || c.rest != nil || c.paused {
		return nil
	}
	err := net.ErrClosed
	c.once.Do(func() {
		err = c.Conn.Close()
		c.port.server.forget(c)
	})
	return err
}

// connOf returns the connection a request came on; nil in tests without one.
func connOf(ctx *fasthttp.RequestCtx) *conn { return connBelow(ctx.Conn()) }

func connBelow(served net.Conn) *conn {
	switch c := served.(type) {
	case *conn:
		return c
	case *secureConn:
		return c.under
	case *streamConn:
		return &c.under
	}
	return nil
}

// peerAddr returns the address of a request's connection; the zero Addr if it
// has none.
func peerAddr(ctx *fasthttp.RequestCtx) netip.Addr {
	if c := connOf(ctx); c != nil {
		return c.addr
	}
	return addrOf(ctx.RemoteAddr())
}

func addrOf(a net.Addr) netip.Addr {
	if tcp, ok := a.(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}
