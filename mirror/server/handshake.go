package server

import (
	"crypto/tls"
	"net"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/h2"
)

// The log has some uncovered names at once, and then one a minute, because scanners try names all day.
const (
	logUncoveredAtOnce = 20
	logUncoveredAgain  = time.Minute
)

// A security says how a connection was secured. A connection reaches only the mirrors that have its
// own, or a client could shake hands with one that demands no certificate, and then choose one that does.
type security struct {
	secure bool
	files  access.TLS
}

func (s *setup) security() security { return security{s.tls != nil, s.ListenTLS} }

// An offer is what one mirror would answer to a client's hello.
type offer struct {
	from     *Server
	security security
	config   *tls.Config // has a certificate
}

// handshakeConfig returns the configuration of the mirror that a client names (SNI).
func (p *Port) handshakeConfig(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	c, mirrors := hello.Conn.(*source).of, *p.mirrors.Load()
	if c.server != p.unrouted { // it was alone when the connection began, and [conn.moveTo] does not check it again
		mirrors = []*Server{c.server}
	}
	offers, name := offersTo(hello, mirrors), hello.ServerName
	meant := named(mirrors, p.hostOf(name), true)
	at := slices.IndexFunc(offers, func(o offer) bool { return o.from == meant })
	if at < 0 {
		at = slices.IndexFunc(offers, func(o offer) bool { return o.covers(name) })
	}
	// A client that asks by address sends no name. And if the port has only one certificate, the client judges it.
	onlyOne := len(offers) == len(mirrors) && !slices.ContainsFunc(offers, func(o offer) bool { return o.security != offers[0].security })
	if at < 0 && len(offers) > 0 && (name == "" || onlyOne) {
		at = 0
	}
	if at < 0 {
		if p.uncovered.Allow() {
			p.unrouted.log.Warn("a client asks for a name that no certificate of the port covers; its handshake fails",
				"name", name[:min(len(name), 253)], "listen", p.Addr(), "client", c.raw.RemoteAddr().String())
		}
		return &tls.Config{MinVersion: tls.VersionTLS12}, nil // without a certificate, the client gets the alert unrecognized_name
	}
	c.listenTLS = offers[at].security
	if offersHTTP2(mirrors, p.hostOf(name)) {
		return h2.Offer(offers[at].config, c.server.draining.Load()), nil
	}
	return offers[at].config, nil
}

// hostOf returns the Host that a client means by a name in its handshake.
func (p *Port) hostOf(name string) string {
	_, port, _ := net.SplitHostPort(p.Addr()) // a listener has one
	return name + ":" + port
}

func offersTo(hello *tls.ClientHelloInfo, mirrors []*Server) (offers []offer) {
	for _, s := range mirrors {
		now := s.setup.Load()
		config := now.tls
		if config != nil && config.GetConfigForClient != nil {
			config, _ = config.GetConfigForClient(hello) // after an error, it offers nothing
		}
		if config != nil && len(config.Certificates) > 0 {
			offers = append(offers, offer{s, now.security(), config})
		}
	}
	return offers
}

func (o offer) covers(name string) bool {
	leaf := o.config.Certificates[0].Leaf
	return leaf != nil && leaf.VerifyHostname(name) == nil
}
