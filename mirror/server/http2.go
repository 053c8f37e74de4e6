package server

import (
	"crypto/tls"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/h2"
)

// A stream of HTTP/2 is a request like any other: a conn of its own reads and answers it. That conn moves to
// the mirror that the request names, while the connection stays with the mirror that its handshake has named.

// offersHTTP2 reports whether a client that names this host in its handshake may choose HTTP/2.
// One that names no mirror may ask for any of them.
func offersHTTP2(mirrors []*Server, host string) bool {
	lacks := func(s *Server) bool { return !s.setup.Load().HTTP2 }
	if !slices.ContainsFunc(mirrors, lacks) {
		return true
	}
	meant := named(mirrors, host, true)
	return meant != nil && !lacks(meant)
}

// serveHTTP2 serves a connection whose handshake has chosen HTTP/2, until that ends.
func (c *conn) serveHTTP2(secure *tls.Conn) {
	host := c.port.hostOf(secure.ConnectionState().ServerName)
	if meant := named(*c.port.mirrors.Load(), host, true); meant != nil {
		// After any other refusal, each stream gets that as its answer.
		if why := c.moveTo(meant); why != nil && why.status == http.StatusTooManyRequests {
			return
		}
	}
	c.idle.Store(false)
	c.endless.Store(true) // a stop waits for its streams
	c.setup = c.server.setup.Load()
	_ = c.raw.SetDeadline(time.Time{}) // the next read fails, too
	limits := h2.Limits{Header: c.limits.MirrorHeader, Read: c.limits.Read, Write: c.setup.stepTimeout(), Idle: c.limits.Idle, Stalls: c.limits.Stalls}
	c.stripe = rand.N[uint8](stripes)
	h2.Serve(c.server.serving, secure, limits, h2.WorkersOf(c.socket, c.port.workers), func(stream *h2.Stream) {
		if mirrors := *c.port.mirrors.Load(); c.outdated(mirrors) {
			stream.GoAway()
		} else if c.server.draining.Load() || !offersHTTP2(mirrors, host) {
			stream.LeaveWhenQuiet()
		}
		c.forStream(stream).serveStream()
	})
}

// outdated reports whether a reload has changed what the handshake of a connection would ask of its client.
func (c *conn) outdated(mirrors []*Server) bool {
	fits := func(s *Server) bool { return s.setup.Load().security() == c.listenTLS }
	if c.server == c.port.unrouted {
		return !slices.ContainsFunc(mirrors, fits)
	}
	return !fits(c.server)
}

func (c *conn) forStream(stream *h2.Stream) *conn {
	s := &conn{port: c.port, server: c.server, listenTLS: c.listenTLS, limits: c.limits, raw: stream, isStream: true, stripe: c.stripe}
	s.source = source{Conn: stream, of: s}
	s.wire = &s.source // it differs from raw, as with TLS
	s.guest = c.guest.Stream(stream, &s.shown)
	return s
}

func (c *conn) serveStream() {
	if !c.server.add(c) {
		return
	}
	c.takeBuffers()
	defer func() {
		if c.broken {
			_ = c.raw.Close() // it does not fail
		}
		c.recycle()
		c.server.remove(c)
	}()
	defer c.survive()
	c.attach()
	c.serveRequest()
}

// needsHTTP1 reports whether a stream names a mirror without HTTP/2 by its host. A browser does so
// if the certificate of an open connection covers that host too.
func (c *conn) needsHTTP1(to *Server) bool {
	return c.isStream && c.route.host == access.HostConfigured && to != c.port.unrouted && !to.setup.Load().HTTP2
}
