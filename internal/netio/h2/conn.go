// Package h2 serves HTTP/2 with the server of net/http, for ports that are written for HTTP/1.1.
//
// A port sees each [Stream] as a connection with one request of HTTP/1.1. So its own parser
// and its guards judge the request, and no rule of the port exists twice.
package h2

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/base/workers"
)

// Protocol is the name of HTTP/2 in ALPN.
const Protocol = "h2"

const (
	// MaxStreams is how many requests a connection may have under way. A stream that the client has
	// reset counts until the port has done with it.
	MaxStreams = 128
	// A connection on which more streams break off than these two allow takes no further ones.
	resetBurst      = 1000
	resetsPerSecond = 50

	// The windows bound the bytes of uploads that wait in memory. That of a stream is the smaller
	// one, so that an upload which the origin does not take leaves room for others.
	streamWindow = 256 << 10
	connWindow   = 1 << 20
	frameSize    = 16 << 10

	// headerSlack lets a head that is too large reach the port, whose refusal names the limit. It
	// also covers the 32 bytes that HTTP/2 counts for each field, and so for each cookie.
	headerSlack = 32 << 10
)

// Offer returns the configuration of a handshake with HTTP/2 as its first choice, if it has HTTP/1.1.
func Offer(c *tls.Config) *tls.Config {
	if slices.Contains(c.NextProtos, "http/1.1") {
		c = c.Clone()
		c.NextProtos = append([]string{Protocol}, c.NextProtos...)
	}
	return c
}

// Limits are those of a connection. All must be above 0.
type Limits struct {
	Header int           // the bytes of a head that the port takes
	Read   time.Duration // until the client's preface
	Write  time.Duration // in which the client must take a frame of a stream, and a batch of the wire
	Idle   time.Duration // without a stream
}

// A conn is one connection. It has a server of its own, because only a whole server can be told to send GOAWAY.
type conn struct {
	wire   *wire
	server http.Server
	limits Limits
	pool   *workers.Pool
	answer func(*Stream)
	resets *rate.Limiter

	mu      sync.Mutex // protects ended, and lets no stream begin after it is set
	ended   bool
	streams sync.WaitGroup
}

// Serve serves a connection whose handshake has chosen [Protocol], and lets the pool call answer for each stream.
// answer must not panic. Once serving has ended, Serve takes no further streams. It returns when secure is closed,
// and all calls have returned.
func Serve(serving context.Context, secure net.Conn, l Limits, pool *workers.Pool, answer func(*Stream)) {
	c := &conn{wire: newWire(secure, l.Write), limits: l, pool: pool, answer: answer, resets: rate.NewLimiter(resetsPerSecond, resetBurst)}
	c.server = http.Server{
		Handler: c, Protocols: new(http.Protocols), DisableGeneralOptionsHandler: true,
		MaxHeaderBytes: l.Header + headerSlack, ReadHeaderTimeout: l.Read, IdleTimeout: l.Idle,
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug), // how a connection ended is the client's affair
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: MaxStreams, MaxReadFrameSize: frameSize,
			MaxReceiveBufferPerStream: streamWindow, MaxReceiveBufferPerConnection: connWindow,
		},
	}
	c.server.Protocols.SetUnencryptedHTTP2(true)                          // TLS lies below the wire
	_ = c.server.Serve(&listener{next: c.wire, addr: secure.LocalAddr()}) // it returns at the second Accept, and the connection goes on
	defer context.AfterFunc(serving, c.goAway)()
	c.wire.send()
	c.mu.Lock()
	c.ended = true
	c.mu.Unlock()
	c.streams.Wait()
}

// goAway tells the client to send further requests on another connection. It does not wait.
func (c *conn) goAway() {
	now, cancel := context.WithCancel(context.Background())
	cancel()
	_ = c.server.Shutdown(now) // the error says that streams go on
}

// ServeHTTP resets the stream unless its answer is whole, so that the client cannot take half for all.
func (c *conn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if strings.ContainsAny(r.Method, " \t") || strings.ContainsAny(r.RequestURI, " \t") { // the request line would have other parts
		http.Error(w, "edgecache: a method and a path without spaces expected", http.StatusBadRequest)
		return
	}
	if r.Context().Err() == nil && c.answerWhole(newStream(c, w, r)) {
		return
	}
	if !c.resets.Allow() {
		c.goAway()
	}
	panic(http.ErrAbortHandler)
}

func (c *conn) answerWhole(s *Stream) bool {
	if !c.begin() {
		return false
	}
	defer c.streams.Done()
	var answering sync.WaitGroup
	answering.Add(1)
	c.pool.Go(func() { // the goroutine of net/http is new, and would have to grow its stack
		defer answering.Done()
		c.answer(s)
	})
	answering.Wait()
	return s.end()
}

func (c *conn) begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ended {
		c.streams.Add(1)
	}
	return !c.ended
}

// A listener has one connection.
type listener struct {
	next net.Conn
	addr net.Addr
}

func (l *listener) Accept() (c net.Conn, err error) {
	if c, l.next = l.next, nil; c == nil {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (l *listener) Close() error   { return nil }
func (l *listener) Addr() net.Addr { return l.addr }
