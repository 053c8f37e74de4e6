package server

import (
	"context"
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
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
	if c.nameQuery(directivesOf(r, c.setup.Rule(r.target)), false) != "" {
		c.query.Name = ""
	}
	return c.query.Name != ""
}

// readWithCookie answers a read that [conn.namePublicCopy] has named. For a hit it allocates no memory.
func (c *conn) readWithCookie(steered bool) error {
	if !steered {
		switch image, use := c.strangersImage(); use {
		case imageShared:
			return c.answer(&image, nil)
		case imageInPlace:
			return c.answerInPlace(&image)
		}
	}
	got, destination := c.glance(), c.request.get("Sec-Fetch-Dest")
	seemsAFile := got.err != nil && (destination == "style" || destination == "script" || destination == "font")
	isStale := c.isForAllVisitors(&got) && !got.final
	if !steered && (seemsAFile || isStale) {
		var spare *registry.Answer
		if got, spare = c.fetchUnlessFailing(&got); spare != nil {
			return c.answerInPlace(spare)
		}
		got.discard()
	}
	if !steered && c.isForAllVisitors(&got) {
		return c.answer(&got.Answer, nil) // the cookies of that exchange would replace the visitor's
	}
	if c.isOfScript() {
		c.query.Name = ""
		return c.pass(reasonCredentials)
	}
	spare, err := c.passUnlessFailing(reasonCredentials, func(resp *http.Response) { c.notePersonal(resp, got.err != nil) })
	if spare == nil {
		return err
	}
	return c.answerInPlace(spare)
}

// answerInPlace answers with a copy that was made for another, because the origin fails.
func (c *conn) answerInPlace(spare *registry.Answer) error {
	if c.asksForPage() {
		c.server.silence.notePageReplaced()
	}
	spare.Stale, spare.TTL, spare.Details = true, min(spare.TTL, 0), spare.Details|registry.DetailSIE
	unkept := *c.setup.headOf(spare.Record) // the browser must ask again for its user's own page
	for _, lines := range []*string{&unkept.lines, &unkept.unpacked, &unkept.partial, &unkept.unchanged} {
		if noStore := "Cache-Control: no-store\r\n"; !strings.Contains("\n"+*lines, "\n"+noStore) {
			*lines += noStore
		}
	}
	c.exchange = nil
	return c.answerWith(&unkept, spare)
}

func (c *conn) isForAllVisitors(got *found) bool {
	return got.err == nil && c.setup.headOf(got.Record).forAllVisitors && c.unfit(got.Record) == "" && !c.needsPlain(got)
}

// notePersonal takes the response to a cookie. uncopied says that the node has no public copy of its URL.
func (c *conn) notePersonal(resp *http.Response, uncopied bool) {
	switch {
	case mirror.IsForAllVisitors(resp.StatusCode, resp.Header):
		if uncopied { // all visitors may have a cookie
			c.query.MaxAge = -1
			c.fetchSoon()
		}
	case resp.StatusCode != http.StatusNotModified && !mirror.IsOfPage(resp.StatusCode, resp.Header):
		c.query.Name = "" // the forecast must not count on a copy
	}
}

// originIsSilent asks without the cookie. If the origin answers that, only the visitor's own page is slow.
func (c *conn) originIsSilent(ctx context.Context, spare *registry.Answer) bool {
	in := c.makerOf(spare)
	if in == nil {
		return false
	}
	hasAsked := c.setup.leaf && !in.fields.AreStrangers() && spare.Details&registry.DetailSIE != 0 // to get the copy
	return hasAsked || c.server.isSilentFor(ctx, in)
}
