package http

import (
	"cmp"
	"crypto/tls"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/clientlimit"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/access"
)

// An accessControl implements [access.Control].
type accessControl struct {
	server *Server
	way    string
	gate   *browserGate // for callers without a token; nil: none
	conns  atomic.Int64
}

// AccessControl returns the way in for the clients of another server of this program. way
// names its protocol. listen and secure say where it listens, and whether with TLS.
func (s *Server) AccessControl(way, listen string, secure bool) access.Control {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := Options{Listen: listen, Hosts: s.options.Hosts}
	d := &accessControl{server: s, way: way}
	if !secure || len(o.Hosts) > 0 {
		d.gate = s.newDataGate(o)
	}
	return d
}

func (d *accessControl) Guarded() bool { return d.server.data.tokens.Guarded() }

func (d *accessControl) Traffic() *traffic.Ledger { return d.server.deps.Traffic }

func (d *accessControl) Limits() access.Limits {
	l := &d.server.live.Load().limits
	return access.Limits{
		Header: int(l.Header), MirrorHeader: int(cmp.Or(l.MirrorHeader, l.Header)), Body: int(l.Body), Read: l.Read, Idle: l.Idle,
		Stalls: d.server.stalls,
	}
}

func (d *accessControl) TLS(o access.TLS, protocol string) (*tls.Config, error) {
	p := &port{}
	if err := p.loadCertificate(TLSOptions(o), d.server.deps.Logger); err != nil {
		return nil, err
	}
	p.tls.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		c, err := p.handshakeConfig(hello)
		if err == nil && !slices.Contains(c.NextProtos, protocol) { // HTTP/1.1 comes with 1.0
			c.NextProtos = []string{protocol}
		}
		return c, err
	}
	return p.tls, nil
}

func (d *accessControl) Explain(err error) (status int, detail string) {
	p := problem.Of(err)
	if p.Status == fasthttp.StatusTooManyRequests {
		d.server.counters.limited.Add(1)
	}
	return p.Status, p.Detail
}

func (d *accessControl) Admit(r access.Request) (access.Caller, error) {
	s, p := d.server, d.server.data
	sender, client := s.addressesOf(r)
	if most := s.live.Load().limits.RequestsPerSecond; most > 0 && !p.clients.Get(sender).Allow() {
		return nil, problem.RateLimited.Because("more than %d requests a second from your address", most)
	}
	v := &visitor{
		server: s, way: d.way, credential: "Bearer " + r.Token, scope: r.Scope, access: p.tokens.Current(),
		writes: r.Writes, began: time.Now(), fixedAttrs: &fixedAttrs{sender: sender, addr: client, headers: r.Headers},
	}
	token, err := v.access.Check([]byte(v.credential))
	v.entry, err = auth.Admit(token, err, r.Scope)
	if err == nil && r.Registry != "" {
		err = token.CheckWrite(r.Registry)
	}
	if token == auth.Anyone && r.Host != "" && d.gate != nil && !d.gate.knows(r.Host) {
		err = problem.Forbidden.Because(unknownHost, r.Host)
	}
	if err != nil {
		v.Audit(problem.Of(err).Status)
		return nil, err
	}
	if v.may = token.Reads; token != auth.Anyone {
		v.token = token.Name
	}
	v.fixedAttrs = v.rezoned(s)
	return v, nil
}

// Limit counts the connections of all listeners of the server together, and those of
// one address together with the data port's.
func (d *accessControl) Limit(l net.Listener) net.Listener { return &limitedListener{l, d} }

type limitedListener struct {
	net.Listener
	control *accessControl
}

func (l *limitedListener) Accept() (net.Conn, error) {
	for {
		raw, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if owner := l.control.connect(raw); owner != nil {
			return &countedConn{raw, sync.OnceFunc(func() { l.control.disconnect(owner) })}, nil
		}
		_ = raw.Close() // nothing was written
	}
}

// connect counts a connection. It returns nil if that is beyond the limits.
func (d *accessControl) connect(raw net.Conn) *clientlimit.Client {
	s := d.server
	limits := &s.live.Load().limits
	if d.addConn() {
		if owner := s.data.clients.Connect(addrOf(raw.RemoteAddr()), limits.PerIP); owner != nil {
			return owner
		}
		d.conns.Add(-1)
		s.counters.refused.Add(1)
	}
	return nil
}

// addConn counts a connection for this server alone, unless that has too many.
func (d *accessControl) addConn() bool {
	most := d.server.live.Load().limits.Connections
	if n := d.conns.Add(1); most == 0 || n <= int64(most) {
		return true
	}
	d.conns.Add(-1)
	d.server.counters.refused.Add(1)
	return false
}

func (d *accessControl) disconnect(owner *clientlimit.Client) {
	d.server.data.clients.Disconnect(owner)
	d.conns.Add(-1)
}

type countedConn struct {
	net.Conn
	closed func()
}

func (c *countedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}
