package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// purges reports whether a request is meant for the cache. An application that got its own BAN would answer 200, as
// to any method. The origin of any other mirror may be a Varnish, and a handler may mean one.
func (t *transaction) purges() bool {
	if t.request.method == mirror.MethodPurge {
		return true
	}
	ofApplication := t.setup.Website || len(t.setup.PurgeFrom) > 0
	return ofApplication && t.inner == nil && mirror.IsPurge(t.request.method)
}

// purgeByAddress answers a PURGE without a token.
func (c *conn) purgeByAddress() {
	c.guarded, c.chain.handler, c.counted.Writes = false, nil, true
	err := c.answerPurge((*purge).byAddress)
	if err == nil {
		return
	}
	why, sender := c.server.explain(err), c.request.purgeSender(c.guest)
	c.server.noteRefusedPurge(sender, why.text)
	if c.route.refusal != nil {
		for _, s := range *c.port.mirrors.Load() {
			s.NoteStrayPurge(sender, c.route.refusal.text)
		}
	}
	c.audit(why.status)
	c.fail(why)
}

// answerPurge carries out a purge in one of its two ways, and answers unless that fails.
func (c *conn) answerPurge(carryOut func(*purge) error) error {
	p := &purge{server: c.server, setup: c.setup, guest: c.guest, request: &c.request, route: c.route}
	if err := carryOut(p); err != nil {
		return err
	}
	status, text := http.StatusOK, "purged, and no member calls the old answer fresh"
	if p.unconfirmed {
		status, text = http.StatusAccepted, "purged, but not all members have confirmed that yet"
	}
	if c.chain.choose(c.judged(mirror.WithoutSingleDots(c.request.target))) == nil && c.chain.handler != nil {
		text += "; the handler " + c.chain.handler.Name + " answers for this path, so purge the URLs that it fetches"
	}
	c.audit(status)
	c.count(traffic.Purge)
	c.say(status, text+p.note)
	return nil
}

// A purge is a client's request to invalidate. No handler can make one.
type purge struct {
	server  *Server
	setup   *setup
	guest   access.Guest
	request *request
	route   route

	unconfirmed bool   // some members have not answered in time
	note        string // ends the text of the answer
}

// byAddress takes a purge without a token from a listed sender. An application sends one for each edit, and often for the whole
// site, so the entries stay for an outage, and in doubt it covers more. That of a deleted page goes when the origin says 404,
// for which the stranger asks.
func (p *purge) byAddress() error {
	_, err := p.guest.Enter("", "", p.route.host, false)
	sender := p.request.purgeSender(p.guest)
	switch {
	case err != nil:
		return err
	case !p.setup.TakesPurgesFrom(sender):
		return refuse(http.StatusUnauthorized, "PURGE needs a token with the scope invalidate, or a sender that the mirror has in purge_from")
	case p.route.refusal != nil:
		return p.route.refusal
	}
	asked, err := p.parse()
	if err != nil {
		return err
	}
	if asked.Doubt != "" {
		path, _, _ := strings.Cut(asked.Wide.Prefix, "?") // the query may have a secret
		note := fmt.Sprintf("was widened to /%.100s*, because %s", path, asked.Doubt)
		p.server.refused.widened.Store(&refusedPurge{sender, note, time.Now()}) // the origin gets more calls
		asked.Named, p.note = append(asked.Named, asked.Wide), "; the purge "+note
	}
	err = p.invalidate(registry.ModeVerify, asked.Named)
	for _, purged := range asked.Named {
		p.server.recheckPurged(p.setup, purged, p.request.get("Host"))
	}
	return err
}

// byToken takes a purge with a valid token. Its mode erases the copies for an outage, so in doubt it is refused.
// It still covers what it names, because the sender may ignore the answer, and the doubt may be a proxy's header.
func (p *purge) byToken() error {
	asked, err := p.parse()
	switch {
	case err != nil:
	case asked.Doubt != "" && len(asked.Named) == 0:
		err = malformed(asked.Doubt)
	default:
		if err := p.invalidate(registry.ModeHard, asked.Named); err != nil || asked.Doubt == "" {
			return err
		}
		err = malformed("only what it literally names was purged, because " + asked.Doubt)
	}
	p.server.refused.near.Store(&refusedPurge{p.guest.ClientIP(), err.Error(), time.Now()})
	return err
}

func (p *purge) parse() (mirror.Purge, error) {
	r := p.request
	asked, err := p.setup.ReadPurge(r.method, r.target, r.fields, r.length != 0)
	if err != nil {
		return asked, malformed(err.Error())
	}
	return asked, nil
}

func (p *purge) invalidate(mode registry.Mode, selectors []registry.Selector) error {
	release, err := p.guest.Hold(func() {}) // an invalidation goes on without its client
	if err != nil {
		return err
	}
	defer release()
	err = p.guest.Invalidate(mode, selectors)
	if p.unconfirmed = errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, registry.ErrNotDurable); p.unconfirmed {
		return nil
	}
	return err
}

// purgeSender returns the address from which a request has set out, or the zero value if that is in doubt.
// A proxy often has a listed address, such as the loopback, and must not lend it to its visitors. So a request
// with any sign of a proxy has a sender only if trusted proxies vouch for the whole of its way.
func (r *request) purgeSender(guest access.Guest) netip.Addr {
	sender, isFirstHop := guest.Sender()
	if isFirstHop || !slices.ContainsFunc(r.fields, func(f mirror.Field) bool { return f.Name == "Via" || mirror.IsForwarded(f.Name) }) {
		return sender
	}
	return netip.Addr{}
}

// ServePurge answers a purge without a token for one of the mirror's domains, whose head the port for redirects has
// read from raw. It reads no further request, and closes raw.
func (s *Server) ServePurge(raw net.Conn, r *http.Request) {
	c := &conn{server: s, raw: raw, wire: raw}
	if c.guest = s.control.Connect(raw, false, &c.shown); c.guest == nil {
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
	c.setup, c.route, c.closing = s.setup.Load(), route{host: access.HostConfigured}, true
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
