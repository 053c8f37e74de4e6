package server

import (
	"context"
	"errors"
	"strings"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// On a web site, one visitor cannot cause an outage. So a copy that the origin would never give that visitor
// stands in for a failure only if the origin fails others too.

// These errors replace a copy that the cache has served although the origin may answer this visitor.
var (
	errFailsOnlySome = errors.New("the origin does not fail all visitors")
	errParentFails   = errors.New("the origin may only fail the leaf's parent")
)

// visit describes the present read for the cache.
func (c *conn) visit() mirror.Visit {
	if !c.setup.Website || c.query.Private { // with a name of its own, a cookie is like any credential
		return mirror.Visit{}
	}
	return mirror.Visit{Request: variant.Request{Cookie: c.request.get("Cookie") != ""}, TakesStrangers: c.isVisit() && !c.handlerChooses()}
}

// judgeFallback takes the result of each fetch, and returns it unless it is such a copy.
func (c *conn) judgeFallback(got found) found {
	if got.err != nil || got.Details&registry.DetailSIE == 0 || !c.isVisit() {
		return got
	}
	passes := false
	switch own := got.own.Response; {
	case own != nil && mirror.Fails(own), mirror.IsFailure(got.FwdStatus):
		passes = c.failsOnlyVisitor(&got.Answer)
	case got.Details&registry.DetailVerifyTimeout != 0:
		c.server.silence.confirm()
	case mirror.IsStrangersCopy(got.Record) && c.mayOnlyFailForParent(&got):
		return found{err: errParentFails}
	default: // the cache may pause the URL after another visitor's 5xx
		in := c.stranger()
		passes = in != nil && c.needsOutage(&got.Answer) && c.server.stranger.FailsOnlySome(c.server.digest(in.name))
	}
	if passes {
		return found{err: errFailsOnlySome, own: got.own}
	}
	return got
}

// failsOnlyVisitor follows a 5xx for which there is a copy. It reports whether the stranger gets an answer for that URL.
func (c *conn) failsOnlyVisitor(stale *registry.Answer) bool {
	s, in := c.server, c.stranger()
	if in == nil || !c.isVisit() || !c.needsOutage(stale) {
		return false
	}
	ctx, cancel := context.WithTimeout(s.base, mirror.LeastFallbackTimeout)
	defer cancel()
	return s.checkAdmission(ctx, in) == 0 && !s.stranger.FailsToo(s.digest(in.name), func() bool {
		if !s.stranger.Allows((&publicURL{server: s, strangers: in}).unviewed()) {
			return true
		}
		got := s.runCommand(ctx, in, mirror.Command{}, true)
		return got.err != nil || got.Details&registry.DetailSIE != 0
	})
}

// needsOutage reports whether the visitor would never get a copy from an origin that works.
func (c *conn) needsOutage(stale *registry.Answer) bool {
	return c.useOf(stale.Record, stale.Record.Wishes.TTL > 0, c.request.get("Cookie") != "" && !c.query.Private) != variant.AsHit
}

// useOf is [variant.UseOf] for a response that fits. It does not allocate.
func (c *conn) useOf(rec *registry.Record, fresh, cookie bool) variant.Use {
	return variant.UseOf(variant.Request{Cookie: cookie}, &variant.Stored{Traits: c.setup.headOf(rec).traits, Fit: variant.FitExactly, Fresh: fresh})
}

// mayOnlyFailForParent reports whether a lookup for a web site has failed without a word from the origin, which this leaf may reach itself.
func (c *conn) mayOnlyFailForParent(got *found) bool {
	return c.setup.Website && c.setup.leaf && c.setup.Address != "" && got.own.Response == nil && got.FwdStatus == 0
}

// answerInPlace answers with a copy that was made for another, because the origin fails.
func (c *conn) answerInPlace(stale *registry.Answer) error {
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
