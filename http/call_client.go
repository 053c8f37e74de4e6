package http

import (
	"bytes"
	"fmt"
	"net/netip"
	"net/textproto"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/mirror"
)

// A request has two addresses. Its sender is known for certain, and counts for limits, zones and logs. Its client is
// whom filters and registries judge. They differ behind a proxy that is not trusted, see [mirror.MayHideClient].

var unknownClient = netip.MustParseAddr(mirror.DefaultUnknownAddress)

// senderIP returns the peer's address. If the request came through trusted proxies, it returns
// the last address in X-Forwarded-For that does not belong to one of them.
func (c *call) senderIP() netip.Addr {
	sender, _ := c.findSender()
	return sender
}

func (c *call) findSender() (_ netip.Addr, isFirstHop bool) {
	peer := peerAddr(c.ctx)
	if !c.live.trusts(peer) {
		return peer, false
	}
	return c.live.behind(peer, c.ctx.Request.Header.PeekAll(fasthttp.HeaderXForwardedFor))
}

// ClientIP returns the sender's address, or one without rights if the sender speaks for somebody else.
func (c *call) ClientIP() netip.Addr {
	if c.client.IsValid() {
		return c.client
	}
	sender, isFirstHop := c.findSender()
	c.client = sender
	if mirror.MayHideClient(sender, isFirstHop) && c.namesClient() {
		c.client = unknownClient
		c.port.server.warnOfUnknownClient(sender)
	}
	return c.client
}

func (c *call) namesClient() bool {
	for name, value := range c.ctx.Request.Header.All() {
		if mirror.NamesClient(mirror.Field{Name: asString(name), Value: asString(value)}) {
			return true
		}
	}
	return false
}

// addressesOf returns the sender and the client of a request to another server of the node.
func (s *Server) addressesOf(r access.Request) (sender, client netip.Addr) {
	if r.Host == "" { // its headers are part of a message, which no proxy has checked or added to
		return r.From, r.From
	}
	sender, isFirstHop := r.From, false
	if now := s.live.Load(); now.trusts(sender) {
		sender, isFirstHop = now.behind(sender, [][]byte{[]byte(r.Headers["x-forwarded-for"])})
	}
	if !mirror.MayHideClient(sender, isFirstHop) {
		return sender, sender
	}
	for name, value := range r.Headers {
		if mirror.NamesClient(mirror.Field{Name: textproto.CanonicalMIMEHeaderKey(name), Value: value}) {
			s.warnOfUnknownClient(sender)
			return sender, unknownClient
		}
	}
	return sender, sender
}

// warnOfUnknownClient names the setting once an hour, if a filter's answers depend on the client.
func (s *Server) warnOfUnknownClient(sender netip.Addr) {
	now, last := time.Now().Unix(), s.warnedOfUnknown.Load()
	isDue := now-last >= int64(time.Hour/time.Second)
	if isDue && s.reader.personal() && s.warnedOfUnknown.CompareAndSwap(last, now) {
		s.deps.Logger.Warn(fmt.Sprintf("%s names clients, so filters take them all for %s, an address without rights; "+
			"if it is a proxy that sets X-Forwarded-For itself, add it to http.trusted_proxies, but never for NAT or a TCP balancer", sender, unknownClient))
	}
}

// behind returns the client of a trusted proxy, by the lines of X-Forwarded-For. They
// count as one list. The nearest proxy has written the end of it. isFirstHop says that the list begins with the client.
func (l *live) behind(client netip.Addr, lines [][]byte) (_ netip.Addr, isFirstHop bool) {
	for i, line := range slices.Backward(lines) {
		for rest := line; len(rest) > 0; {
			last := rest
			if i := bytes.LastIndexByte(rest, ','); i >= 0 {
				rest, last = rest[:i], rest[i+1:]
			} else {
				rest = nil
			}
			addr, ok := forwardedAddr(asString(bytes.TrimSpace(last)))
			if !ok {
				return client, false
			}
			client, isFirstHop = addr, i == 0 && len(rest) == 0
			if !l.trusts(addr) {
				return client, isFirstHop
			}
		}
	}
	return client, isFirstHop
}

// forwardedAddr reads an address from X-Forwarded-For. Some proxies add a port.
func forwardedAddr(text string) (netip.Addr, bool) {
	addr, err := netip.ParseAddr(strings.Trim(text, "[]"))
	if err != nil {
		withPort, err := netip.ParseAddrPort(text)
		if err != nil {
			return addr, false
		}
		addr = withPort.Addr()
	}
	return addr.Unmap().WithZone(""), true
}
