package stall

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"sync/atomic"
)

// Listen makes the half-sent requests of a server of net/http count, which must then serve the result, or TLS within it.
// It sets the server's ConnState and ConnContext, and wraps its Handler.
func (b *Budget) Listen(l net.Listener, server *http.Server) net.Listener {
	server.ConnState = func(served net.Conn, state http.ConnState) {
		c := connBelow(served)
		c.inHead.Store(state == http.StateNew || state == http.StateIdle)
		if state == http.StateIdle {
			c.head.received = 0
			c.head.client.Restart()
		}
	}
	server.ConnContext = func(ctx context.Context, served net.Conn) context.Context {
		return context.WithValue(ctx, connKey{}, connBelow(served))
	}
	handler := server.Handler
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Body != http.NoBody {
			c := r.Context().Value(connKey{}).(*conn)
			r = r.WithContext(r.Context()) // a copy, because the server looks at the type of its own body
			r.Body = body{&reader{from: r.Body, client: b.Client(c), received: c.head.received}, r.Body}
		}
		handler.ServeHTTP(w, r)
	})
	return listener{l, b}
}

type listener struct {
	net.Listener
	budget *Budget
}

func (l listener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: raw, head: reader{from: raw, client: l.budget.Client(raw)}}, nil
}

type connKey struct{}

type conn struct {
	net.Conn
	head   reader
	inHead atomic.Bool // otherwise a read is of the body, or only looks whether the client is gone
}

func connBelow(served net.Conn) *conn {
	if secure, ok := served.(*tls.Conn); ok {
		served = secure.NetConn()
	}
	return served.(*conn)
}

func (c *conn) Read(b []byte) (int, error) {
	if c.inHead.Load() {
		return c.head.Read(b)
	}
	return c.Conn.Read(b)
}

type body struct {
	io.Reader
	io.Closer
}

// A reader counts a client from the first byte of its request on.
type reader struct {
	from     io.Reader
	client   *Client
	received int
}

func (r *reader) Read(b []byte) (n int, err error) {
	if r.received > 0 {
		r.client.Wait(2 * r.received) // buffers grow by doubling
		defer func() { r.client.Done(n) }()
	}
	n, err = r.from.Read(b)
	r.received += n
	return n, err
}
