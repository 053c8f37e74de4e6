package server

import (
	"net"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/door"
)

// ServePurge answers a purge without a token for one of the mirror's domains, whose head the port for redirects has
// read from raw. It reads no further request, and closes raw.
func (s *Server) ServePurge(raw net.Conn, r *http.Request) {
	c := &conn{server: s, raw: raw, wire: raw}
	if c.guest = s.door.Connect(raw, false, &c.shown); c.guest == nil {
		c.turnAway()
		return
	}
	defer c.guest.Close()
	defer raw.Close()
	if !s.add(c) {
		return
	}
	defer s.remove(c)
	c.takeBuffers()
	defer c.recycle()
	c.setup, c.route, c.closing = s.setup.Load(), route{host: door.HostConfigured}, true
	c.request.method, c.request.target, c.request.length = r.Method, mirror.TargetOf(r.RequestURI), r.ContentLength
	c.request.fields = append(c.request.fields, mirror.Field{Name: "Host", Value: r.Host})
	for name, lines := range r.Header {
		for _, line := range lines {
			c.request.fields = append(c.request.fields, mirror.Field{Name: name, Value: line})
		}
	}
	if c.setup.logsAccess {
		defer c.logAccess(time.Now())
	}
	c.purgeByAddress()
}
