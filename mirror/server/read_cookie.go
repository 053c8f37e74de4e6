package server

import (
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
)

// A visitor of a web site who has a cookie that counts may get the public copy of a URL: at any time if the
// origin has meant that for all visitors, and otherwise in place of an error. Such a read has the name of
// one without cookies. The ticket of that name brings no cookie, so what is made for one is never stored.

// namePublicCopy follows a [conn.nameRead] that has found a credential. It prepares c.query, and reports whether the public copy may answer it.
func (c *conn) namePublicCopy() bool {
	r := &c.request
	takesCopy := r.reads() && c.inner.mode() == web.ModeDefault
	if !c.setup.Website || !takesCopy || !c.setup.hasOnlyCookies(c.naming) {
		return false
	}
	if c.nameQuery(c.naming, directivesOf(r, c.setup.Rule(r.target)), false) != "" {
		c.query.Name = ""
	}
	return c.query.Name != ""
}

// readWithCookie answers a read that [conn.namePublicCopy] has named. For a hit it allocates no memory.
func (c *conn) readWithCookie(steered bool) error {
	got := c.peek()
	if !steered && !got.final && c.isForAllVisitors(&got) { // it is renewed as for a visitor without cookies
		got = c.fetch()
		if got.discard(); got.err == nil && mirror.IsStrangersCopy(got.Record) && c.unfit(got.Record) == "" {
			return c.answerInPlace(&got.Answer)
		}
	}
	if !steered && c.isForAllVisitors(&got) {
		c.fetchGzipSoon(&got)
		return c.answer(&got.Answer, nil) // the cookies of that exchange would replace the visitor's
	}
	return c.passOrFallBack(reasonCredentials)
}

// isForAllVisitors reports whether a shared entry answers a cookie while it is fresh.
func (c *conn) isForAllVisitors(got *found) bool {
	return got.err == nil && c.unfit(got.Record) == "" && c.useOf(got.Record, true, true) == variant.AsHit && !c.needsPlain(got)
}
