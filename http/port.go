package http

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/clientlimit"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/base/workers"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/h2"
	"github.com/edgecache/edgecache/internal/netio/socket"
)

// A port is one listener, its routes and who may use them.
type port struct {
	server *Server
	name   string
	table  *table
	tokens auth.Set                    // only holders of Server.mu change it
	gate   atomic.Pointer[browserGate] // for all requests; nil: none
	certs  *certs.Reloader             // nil: no TLS
	tls    *tls.Config                 // the same; it keeps the keys of session tickets

	anonymousGate atomic.Pointer[browserGate] // for requests that pass without a token although the port has some; nil: none

	listener net.Listener
	current  atomic.Pointer[[]*engine] // serve new connections; there are several, because each has a lock that a parked connection takes for each request
	sparing  atomic.Pointer[engine]    // for standard sockets whose clients wait: it takes more time, and less memory between two requests

	// What clients use up of one port leaves the other as it is.
	clients *clientlimit.Table
	conns   atomic.Int64
	waiters atomic.Int64 // blocking lookups and watches
}

// adminPlaces is how many connections and waiters the admin port takes however low
// the limits are.
const adminPlaces = 64

// most returns a limit as it holds for the port; 0: unlimited.
func (p *port) most(limit int) int {
	if limit > 0 && p == p.server.admin {
		return max(limit, adminPlaces)
	}
	return limit
}

// An engine is a fasthttp server and the limits it was made for. A reload of
// limits makes a new one; connections stay with theirs.
type engine struct {
	*fasthttp.Server
	slack   time.Duration // how much too early a deadline may fire
	opening uint8         // how many deadlines it sets before it reads a first request
	streams sync.Pool     // of streamBuffers
}

func newPort(s *Server, name string, routes []route, perSecond int) *port {
	p := &port{server: s, name: name, table: newTable(routes)}
	p.clients = clientlimit.NewTable(perSecond)
	return p
}

// listen opens the port without serving it. standard is as for [socket.Listen].
func (p *port) listen(address string, standard bool, o TLSOptions, l Limits) error {
	if o.Cert != "" {
		if err := p.loadCertificate(o, p.server.deps.Logger); err != nil {
			return err
		}
		p.tls.GetConfigForClient = p.handshakeWithHTTP2
	}
	listener, err := socket.Listen(address, standard)
	if err != nil {
		return err
	}
	p.listener = listener
	p.setLimits(l)
	return nil
}

func (p *port) addr() string {
	if p.listener == nil {
		return ""
	}
	return p.listener.Addr().String()
}

func (p *port) close() error {
	if p.listener == nil {
		return nil
	}
	if err := p.listener.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

// never is a timeout that is off where fasthttp takes 0 for something else.
const never = 24 * 365 * time.Hour

func (p *port) setLimits(l Limits) {
	engines := make([]*engine, socket.Shards())
	for i := range engines {
		engines[i] = p.newEngine(l, false)
	}
	p.current.Store(&engines)
	p.sparing.Store(p.newEngine(l, true))
}

func (p *port) anyEngine() *engine {
	engines := *p.current.Load()
	return engines[rand.IntN(len(engines))]
}

func (p *port) newEngine(l Limits, sparing bool) *engine {
	opening := uint8(2)
	if sparing { // it reads the first byte before it sets the second deadline
		opening = 1
	}
	e := &engine{opening: opening, Server: &fasthttp.Server{
		Handler: p.serve, ErrorHandler: p.malformed, ExpectHandler: p.expect, ConnState: noteState,
		Concurrency:     1 << 30, // counted at accept
		ReadBufferSize:  int(l.Header),
		WriteBufferSize: 8 << 10, // most answers leave in one write
		ReadTimeout:     l.Read, IdleTimeout: l.Idle,
		MaxRequestBodySize:           int(l.Body),
		DisablePreParseMultipartForm: true,
		SecureErrorLogMessage:        true,
		NoDefaultServerHeader:        true,
		NoDefaultContentType:         true,
		Logger:                       quiet{p.server.deps.Logger},
		ReduceMemoryUsage:            sparing,
	}}
	e.NextProto(h2.Protocol, p.serveHTTP2)
	if l.Idle == 0 {
		e.IdleTimeout = never
	}
	if l.Read == 0 {
		e.ReadTimeout = never
	}
	if l.Body == 0 {
		e.MaxRequestBodySize = 1 << 40
	}
	e.slack = min(time.Second, e.ReadTimeout/16, e.IdleTimeout/16)
	return e
}

// quiet takes fasthttp's log lines, which are of single requests.
type quiet struct{ logger *slog.Logger }

// Printf logs at debug level.
func (q quiet) Printf(format string, args ...any) {
	q.logger.Debug("fasthttp", "message", fmt.Sprintf(format, args...))
}

// accept takes connections until the listener is closed.
func (p *port) accept() {
	closed := make(chan struct{})
	defer close(closed)
	pool := workers.New(&p.server.wg, closed)
	for failing := false; ; {
		raw, err := p.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if failing != (err != nil) {
			failing = !failing
			p.server.deps.Logger.Warn("accepting connections", "port", p.name, "failing", failing, "error", err)
		}
		if err != nil { // out of file descriptors, or the client is gone already
			select {
			case <-p.server.base.Done():
				return
			case <-time.After(50 * time.Millisecond):
			}
			continue
		}
		p.take(raw, pool)
	}
}

// take serves a connection, or refuses it for its number.
func (p *port) take(raw net.Conn, pool *workers.Pool) {
	s := p.server
	limits := &s.live.Load().limits
	addr := addrOf(raw.RemoteAddr())
	if most := p.most(limits.Connections); most > 0 && p.conns.Load() >= int64(most) {
		p.refuse(raw)
		return
	}
	owner := p.clients.Connect(addr, p.most(limits.PerIP))
	if owner == nil {
		p.refuse(raw)
		return
	}
	c := p.newConn(raw, addr, owner, p.anyEngine())
	s.remember(c)
	var served net.Conn = c
	if p.certs != nil {
		served = newSecureConn(c, p.tls)
	}
	if c.socket != nil {
		c.socket.Go(func() { c.serve(served) })
	} else {
		pool.Go(func() { c.serve(served) })
	}
}

// refuse answers 429 without waiting for the request, as far as the socket takes it at once.
func (p *port) refuse(raw net.Conn) {
	p.server.counters.refused.Add(1)
	if p.certs == nil {
		_ = raw.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
		_, _ = raw.Write(refusal)
	}
	socket.Discard(raw)
	_ = raw.Close()
}

var refusal = func() []byte {
	body := problem.RateLimited.Because("too many connections; close some and retry").Append(nil)
	return fmt.Appendf(nil, "HTTP/1.1 429 Too Many Requests\r\nContent-Type: application/problem+json\r\n"+
		"Retry-After: 1\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
}()
