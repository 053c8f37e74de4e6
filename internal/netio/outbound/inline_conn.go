package outbound

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"math"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"
)

// An inlineConn is a connection of an [Inline]. It has one request at a time.
type inlineConn struct {
	of        *Inline
	drops     int // of the transport, before the dial
	socket    *inlineSocket
	ahead     aheadReader
	head      io.LimitedReader // bounds the heads of a response
	in        *bufio.Reader
	parser    responseParser
	wire      net.Conn     // socket, or TLS within it
	unsent    bytes.Buffer // the request
	deadline  time.Time    // for the head; zero: none
	idleSince time.Time    // zero: it is new

	step    func(fd uintptr) bool // sendIfSilent; a closure would allocate for each request
	sendErr error                 // its result
	abort   func()                // close, likewise
}

func (t *Inline) dial(ctx context.Context, drops int) (*inlineConn, error) {
	tcp, err := t.rest.dial(ctx, "tcp", t.address)
	if err != nil {
		return nil, err
	}
	c := &inlineConn{of: t, drops: drops}
	c.socket, err = newInlineSocket(tcp)
	var wire net.Conn = c.socket
	if err == nil && t.secure {
		wire, err = t.handshake(ctx, wire)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	c.wire, c.ahead.from, c.head.R, c.in = wire, wire, &c.ahead, bufio.NewReader(&c.head)
	c.step, c.abort = c.sendIfSilent, c.close
	return c, nil
}

func (t *Inline) handshake(ctx context.Context, socket net.Conn) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, t.rest.TLSHandshakeTimeout)
	defer cancel()
	config := t.rest.renewing.tls.Config()
	config.ServerName, config.NextProtos = cmp.Or(config.ServerName, t.origin.Hostname()), []string{"h2", "http/1.1"}
	if t.rest.multiplexed != nil {
		config.NextProtos = []string{"http/1.1"}
	}
	secure := tls.Client(socket, config)
	switch err := secure.HandshakeContext(ctx); {
	case refusesProtocols(err), err == nil && secure.ConnectionState().NegotiatedProtocol == "h2":
		return nil, ErrDeclined
	case err != nil:
		return nil, err
	}
	return secure, nil
}

func (c *inlineConn) close() { _ = c.socket.Close() } // it may be closed already

// exchange sends a request and reads the head of its response. With again, the origin has closed
// a connection that was idle, so the request may go to another.
func (c *inlineConn) exchange(ctx context.Context, method string, write headWriter) (resp *Reply, again bool, err error) {
	hook := closeWith(ctx, c)
	if err = c.ask(write); err != nil {
		again = !c.idleSince.IsZero() && !errors.Is(err, os.ErrDeadlineExceeded)
	} else {
		resp, err = c.readHead(method)
	}
	if err == nil {
		err = c.handOver(ctx, resp, hook)
	}
	if err != nil {
		hook.remove()
		c.close()
		return nil, again, err
	}
	return resp, false, nil
}

// handOver gives the connection to the body of a response, unless all of that has come.
func (c *inlineConn) handOver(ctx context.Context, resp *Reply, hook hook) error {
	reusable := !resp.closes && resp.StatusCode >= http.StatusOK
	switch {
	case resp.Body() == http.NoBody:
	case resp.ContentLength > 0 && resp.ContentLength <= int64(c.in.Buffered()):
		body, err := arrived(resp.Body(), resp.ContentLength)
		if err != nil {
			return err
		}
		resp.SetBody(body)
	default:
		_ = c.socket.SetDeadline(time.Time{}) // the next read fails, too
		resp.SetBody(&inlineBody{from: resp.Body(), ctx: ctx, conn: c, hook: hook, reusable: reusable})
		return nil
	}
	c.release(hook.remove() && reusable)
	return nil
}

func (c *inlineConn) release(reusable bool) {
	if reusable {
		c.of.keep(c)
	} else {
		c.close()
	}
}

// ask returns when the response has begun.
func (c *inlineConn) ask(write headWriter) error {
	if timeout := c.of.rest.ResponseHeaderTimeout; timeout > 0 {
		c.deadline = time.Now().Add(timeout)
		_ = c.socket.SetDeadline(c.deadline) // the write fails, too
	}
	if err := write(&c.unsent); err != nil {
		return err
	}
	if c.of.batch.Yield(); c.idleSince.IsZero() {
		c.send()
	} else {
		c.sendErr = errNotSilent
		_ = c.socket.raw.Read(c.step) // the next read fails, too
	}
	if c.sendErr != nil {
		return c.sendErr
	}
	c.head.N = c.of.rest.MaxResponseHeaderBytes
	_, err := c.in.Peek(1)
	c.of.batch.Yield()
	return err
}

func (c *inlineConn) send() { _, c.sendErr = c.unsent.WriteTo(c.wire) }

var errNotSilent = errors.New("the idle connection has ended, or has bytes that nobody asked for")

// sendIfSilent sends the request if nothing has come since the last response, be it in the buffer, in TLS or
// in the socket. Such bytes would become the response to another client.
//
// It is the function of a [syscall.RawConn.Read], which then waits for the response without another empty read.
func (c *inlineConn) sendIfSilent(fd uintptr) (done bool) {
	if c.unsent.Len() == 0 {
		return true
	}
	c.socket.probing, c.socket.fd = true, fd
	_, err := c.in.Peek(1)
	if c.socket.probing = false; errors.Is(err, os.ErrDeadlineExceeded) {
		c.send()
	}
	return c.sendErr != nil
}

var errLongHead = errors.New("the head of the response is too long")

// readHead skips interim responses.
func (c *inlineConn) readHead(method string) (*Reply, error) {
	for {
		resp, err := c.parser.read(c.in, method)
		switch {
		case err != nil && c.head.N == 0:
			return nil, errLongHead
		case err != nil && !c.deadline.IsZero() && time.Now().After(c.deadline): // the parser would complain of half a line
			return nil, os.ErrDeadlineExceeded
		case err != nil:
			return nil, err
		case resp.StatusCode/100 != 1 || resp.StatusCode == http.StatusSwitchingProtocols:
			c.head.N = math.MaxInt64
			return resp, nil
		}
	}
}

// An inlineBody gives its connection back when it was read to its end, and otherwise closes it.
type inlineBody struct {
	from     io.Reader
	ctx      context.Context
	conn     *inlineConn
	hook     hook // of ctx
	reusable bool
	ended    atomic.Bool
	err      error // once it is set, the connection may be another request's
}

func (b *inlineBody) Read(p []byte) (n int, err error) {
	if b.err != nil {
		return 0, b.err
	}
	n, err = b.from.Read(p)
	b.note(err)
	return n, b.err
}

// Fill implements [Filler].
func (b *inlineBody) Fill(p []byte, timeout time.Duration) (n int) {
	if _, goesOn := b.from.(*sizedBody); !goesOn || b.err != nil { // the readers of net/http end at their first error
		return 0
	}
	_ = b.conn.socket.SetDeadline(time.Now().Add(timeout)) // the next read fails, too
	var err error
	for more := 0; n < len(p) && err == nil; n += more {
		more, err = b.from.Read(p[n:])
	}
	_ = b.conn.socket.SetDeadline(time.Time{})
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		b.note(err)
	}
	return n
}

// note ends the body, unless the error of a read is nil.
func (b *inlineBody) note(err error) {
	if b.err = err; err != nil {
		b.end(err == io.EOF)
	}
	if err != nil && err != io.EOF && b.ctx.Err() != nil {
		b.err = context.Cause(b.ctx)
	}
}

func (b *inlineBody) Close() error {
	b.end(false)
	return nil
}

func (b *inlineBody) end(whole bool) {
	if !b.ended.Swap(true) {
		b.conn.release(b.hook.remove() && whole && b.reusable)
	}
}
