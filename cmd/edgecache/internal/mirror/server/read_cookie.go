package server

import (
	"context"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror/variant"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/plugin/web"
	"github.com/edgecache/edgecache/registry"
)

// A visitor of a web site who has a cookie that counts may get the public copy of a URL: at any time if the
// origin has meant that for all visitors, and otherwise in place of an error. Such a read has the name of
// one without cookies. The ticket of that name brings no cookie, so what is made for one is never stored.

// namePublicCopy prepares c.query for a read that has a credential, and reports whether the public copy may answer it.
func (c *conn) namePublicCopy() bool {
	r := &c.request
	takesCopy := r.reads() && c.mode() == web.ModeDefault
	if !c.setup.Website || !takesCopy || !c.hasOnlyCookies() {
		return false
	}
	if c.nameQuery(c.namingFields(), directivesOf(r, c.setup.Rule(r.target)), false) != "" {
		c.query.Name = ""
	}
	return c.query.Name != ""
}

// readWithCookie answers a read that [conn.namePublicCopy] has named. For a hit it allocates no memory.
func (c *conn) readWithCookie(steered bool) error {
	if !steered {
		switch image, use := c.strangersImage(); use {
		case variant.AsHit:
			return c.answer(&image, nil)
		case variant.InOutage:
			return c.answerInPlace(&image)
		}
	}
	got := c.glance()
	if !steered && c.goesWithoutCookie(&got) {
		var stale *registry.Answer
		if got, stale = c.fetchUnlessFailing(&got); stale != nil {
			return c.answerInPlace(stale)
		}
		got.discard()
	}
	if !steered && c.isForAllVisitors(&got) {
		return c.answer(&got.Answer, nil) // the cookies of that exchange would replace the visitor's
	}
	stale, err := c.passUnlessFailing(reasonCredentials, func(*outbound.Reply) {})
	if stale == nil {
		return err
	}
	return c.answerInPlace(stale)
}

// goesWithoutCookie reports whether the visitor's own request is likely to bring a response for all visitors. It is
// then an ordinary miss of the shared entry, in place of a request that passes, and no further fetch of the node's.
func (c *conn) goesWithoutCookie(held *found) bool {
	if held.err == nil {
		return c.isForAllVisitors(held) && !held.final
	}
	destination := c.request.get("Sec-Fetch-Dest")
	return destination == "style" || destination == "script" || destination == "font"
}

// answerInPlace answers with a copy that was made for another, because the origin fails.
func (c *conn) answerInPlace(stale *registry.Answer) error {
	if c.asksForPage() {
		c.server.silence.notePageReplaced()
	}
	stale.Stale, stale.TTL, stale.Details = true, min(stale.TTL, 0), stale.Details|registry.DetailSIE
	unkept := *c.setup.headOf(stale.Record) // the browser must ask again for its user's own page
	for _, lines := range []*string{&unkept.lines, &unkept.unpacked, &unkept.partial, &unkept.unchanged} {
		if noStore := "Cache-Control: no-store\r\n"; !strings.Contains("\n"+*lines, "\n"+noStore) {
			*lines += noStore
		}
	}
	c.exchange = nil
	return c.answerWith(&unkept, stale)
}

// isForAllVisitors reports whether a shared entry answers a cookie while it is fresh.
func (c *conn) isForAllVisitors(got *found) bool {
	stored := c.describeShared(got)
	stored.Fresh = true
	return variant.UseOf(variant.Request{Cookie: true}, &stored) == variant.AsHit && !c.needsPlain(got)
}

// originIsSilent asks without the cookie. If the origin answers that, only the visitor's own page is slow.
func (c *conn) originIsSilent(ctx context.Context, stale *registry.Answer) bool {
	in := c.makerOf(stale)
	if in == nil {
		return false
	}
	hasAsked := c.setup.leaf && !in.fields.AreStrangers() && stale.Details&registry.DetailSIE != 0 // to get the copy
	return hasAsked || c.server.isSilentFor(ctx, in)
}
