package http

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/valyala/fasthttp"
)

// A loopConn is a client that sends the same request n times, each in a read
// of its own, and takes all answers.
type loopConn struct {
	request []byte
	n       int
}

func (c *loopConn) Read(b []byte) (int, error) {
	if c.n == 0 {
		return 0, io.EOF
	}
	c.n--
	return copy(b, c.request), nil
}

func (c *loopConn) Write(b []byte) (int, error)      { return len(b), nil }
func (c *loopConn) Close() error                     { return nil }
func (c *loopConn) LocalAddr() net.Addr              { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
func (c *loopConn) RemoteAddr() net.Addr             { return c.LocalAddr() }
func (c *loopConn) SetDeadline(time.Time) error      { return nil }
func (c *loopConn) SetReadDeadline(time.Time) error  { return nil }
func (c *loopConn) SetWriteDeadline(time.Time) error { return nil }

// BenchmarkConnection is a whole connection without the kernel: the worst case
// of the share that is ours.
func BenchmarkConnection(b *testing.B) {
	request := []byte("GET /v1/services/web HTTP/1.1\r\nHost: edge\r\nUser-Agent: test\r\nAccept: */*\r\n\r\n")
	b.Run("edgecache", func(b *testing.B) {
		p := hitPort(b, false)
		p.setLimits(p.server.options.Limits)
		b.ReportAllocs()
		p.serveOn(&loopConn{request, b.N})
	})
	b.Run("bare", func(b *testing.B) {
		ctx := requestOf(b)
		hitPort(b, false).serve(ctx)
		body := append([]byte(nil), ctx.Response.Body()...)
		sent := headersOf(b, ctx)
		s := &fasthttp.Server{NoDefaultServerHeader: true, Handler: func(ctx *fasthttp.RequestCtx) {
			for i := range sent {
				ctx.Response.Header.SetCanonical(sent[i][0], sent[i][1])
			}
			ctx.Response.SetBody(body)
		}}
		b.ReportAllocs()
		if err := s.ServeConn(&loopConn{request, b.N}); err != nil {
			b.Fatal(err)
		}
	})
}

func requestOf(b *testing.B) *fasthttp.RequestCtx {
	return request(b, "GET /v1/services/web HTTP/1.1")
}

// A client may have waited for longer than its last write was allowed to take.
func TestAnOldDeadlineDoesNotKeepAnAnswerBack(t *testing.T) {
	client, server := connected(t)
	if err := server.SetWriteDeadline(time.Now().Add(-time.Second)); err != nil {
		t.Fatal(err)
	}
	if n := writeAtOnce(server.TCPConn, []byte("news")); n != 4 {
		t.Errorf("%d bytes were written, want 4", n)
	}
	got := make([]byte, 4)
	if _, err := io.ReadFull(client, got); err != nil || string(got) != "news" {
		t.Errorf("%q %v, want the news", got, err)
	}
}

func TestNothingFollowsAWriteThatHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		defer ours.Close()
		c := &conn{Conn: ours, port: &port{server: &Server{}}}
		_, first := c.Write([]byte("an event"))
		go func() { _, _ = io.Copy(io.Discard, theirs) }()
		if n, err := c.Write([]byte("0\r\n\r\n")); first == nil || n > 0 || err == nil {
			t.Errorf("after %v, %d bytes went out: %v", first, n, err)
		}
	})
}
