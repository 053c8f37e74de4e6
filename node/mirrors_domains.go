package node

import (
	"crypto/tls"
	"net"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/redirect"
	"github.com/edgecache/edgecache/mirror/server"
	"github.com/edgecache/edgecache/node/acme"
	"github.com/edgecache/edgecache/node/config"
)

// newKeeper makes the part that gets the certificates of domains. It does nothing until a mirror has one.
func (n *Node) newKeeper(cfg *config.Config) (err error) {
	s := acme.Setup{Options: cfg.ACME, Dir: cfg.InDataDir("certificates"), Logger: n.log}
	if n.gossip != nil {
		s.Cluster = n.gossip
	}
	if n.mirrors.keeper, err = acme.New(s); err == nil {
		n.onClose(n.mirrors.keeper.Close)
	}
	return err
}

// orderedTLS returns the configuration of a mirror whose certificates come by ACME. For any
// other name than its domains, it has no certificate.
func (n *Node) orderedTLS(o *mirror.Options) *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		c, name := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1", "http/1.0"}}, strings.ToLower(hello.ServerName)
		if cert := n.mirrors.keeper.Certificate(name); cert != nil && slices.Contains(o.Domains, name) {
			c.Certificates = []tls.Certificate{*cert}
		}
		return c, nil
	}}
}

// redirects are the ports without TLS of the mirrors that have domains, by listen_redirect.
type redirects map[string]*redirect.Port

// prepareRedirects returns the ports that these mirrors need, of which some may be old ones. After an error, it
// returns those that it has by then. secure are the other ports of mirrors.
func (n *Node) prepareRedirects(setups []server.Setup, secure []*mirrorPort) (redirects, error) {
	old, next := n.mirrors.plain, redirects{}
	for _, s := range setups {
		address := s.Options.ListenRedirect
		if address == "" || next[address] != nil {
			continue
		}
		if old[address] != nil {
			next[address] = old[address]
			continue
		}
		l, err := n.listenForMirror(s.Options, "listen_redirect", address, secure)
		if err != nil {
			return next, err
		}
		next[address] = redirect.NewPort(l, n.server.AccessControl("redirect", address, true), n.mirrors.keeper.Response, n.log)
	}
	return next, nil
}

func (r redirects) closeExcept(kept redirects) {
	for address, p := range r {
		if kept[address] != p {
			p.Close()
		}
	}
}

// serveDomains tells the keeper and the redirects of the mirrors' domains. ports has that of each setup.
func (n *Node) serveDomains(setups []server.Setup, ports []*mirrorPort, plain redirects) {
	var ordered []acme.Domain
	sites := map[*redirect.Port]map[string]redirect.Site{}
	for i, s := range setups {
		o, from := s.Options, plain[s.Options.ListenRedirect]
		if from != nil && sites[from] == nil {
			sites[from] = map[string]redirect.Site{}
		}
		_, port, _ := net.SplitHostPort(ports[i].addr()) // a mirror with domains has one
		for _, name := range o.Domains {
			sites[from][name] = redirect.Site{Port: port, Mirror: ports[i].server, HasCertificate: func() bool { return !o.OrdersCertificates() || n.mirrors.keeper.Certificate(name) != nil }}
			if o.OrdersCertificates() {
				ordered = append(ordered, acme.Domain{Name: name, Listen: from.Addr()})
			}
		}
	}
	n.mirrors.keeper.Keep(ordered)
	for p, served := range sites {
		p.Serve(served)
	}
}

// awaitsCertificate reports whether a member keeps clients away from a domain that only other members can
// serve. That needs no time limit, because those members answer the authority's challenge for it.
func (n *Node) awaitsCertificate() bool { return n.mirrors.keeper.IsBehind() }
