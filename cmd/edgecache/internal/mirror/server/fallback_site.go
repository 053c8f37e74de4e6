package server

import (
	"context"
	"errors"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// errFailsOnlySome replaces a copy that the cache has served for the failure of another visitor.
var errFailsOnlySome = errors.New("the origin does not fail all visitors")

// fetchUnlessFailing is [conn.fetch] for a request whose glance has found held. The cache falls back on the entries
// of the request's own name. If the origin fails, and the stranger's copy is better, it returns that as stale.
func (c *conn) fetchUnlessFailing(held *found) (got found, stale *registry.Answer) {
	if !c.isVisit() {
		return c.fetch(), nil
	}
	base := c.server.base
	waiting, abort := context.WithCancel(base)
	defer abort()
	lookUp, stop := c.prepare(waiting, mirror.ToAnswer), func() *registry.Answer { return nil }
	if held.err != nil || mirror.Status(held.Record) == 0 {
		stop = c.watchSilence(base, mirror.ReasonPrivate, abort)
	}
	got = lookUp()
	if stale = stop(); stale != nil {
		got.discard()
		return got, stale
	}
	got = c.followFetch(got)
	c.noteRestriction(held, &got)
	best := c.afterFailure(&got)
	switch {
	case best == nil:
	case c.isOwnFailure(&got, best):
		return found{err: errFailsOnlySome, own: got.own}, nil
	case best != &got.Answer:
		got.discard()
		return got, best
	}
	return got, nil
}

// afterFailure returns the best copy for a lookup that the origin has not answered, which may be its own, or nil.
func (c *conn) afterFailure(got *found) *registry.Answer {
	base := c.server.base
	switch {
	case got.err == nil && got.Details&registry.DetailSIE == 0, got.err != nil && c.mayOnlyFailForParent(got):
		return nil
	case got.err == nil: // a search of the peers would only keep the visitor waiting
		if held := c.stranger().held(base); c.choose(got, &held) != &held.Answer {
			return &got.Answer
		}
	}
	strangers := c.lookUpStrangers(base, mirror.ToFallBack)
	return c.choose(got, &strangers)
}

// isOwnFailure reports whether a lookup has ended with a 5xx that no copy may replace, or in the pause after such a one.
func (c *conn) isOwnFailure(got *found, best *registry.Answer) bool {
	switch own := got.own.Response; {
	case own != nil && mirror.Fails(own), mirror.IsFailure(got.FwdStatus):
		return c.failsOnlyVisitor(best)
	case got.err != nil, got.Details&registry.DetailVerifyTimeout != 0:
		return false
	}
	in := c.stranger()
	return in != nil && c.needsOutage(best) && c.server.stranger.FailsOnlySome(c.server.digest(in.name))
}

// failsOnlyVisitor follows a 5xx for which there is a copy. It reports whether the stranger gets an answer for that URL.
func (c *conn) failsOnlyVisitor(stale *registry.Answer) bool {
	s, in := c.server, c.stranger()
	if in == nil || !c.isVisit() || !c.needsOutage(stale) {
		return false
	}
	return !s.stranger.FailsToo(s.digest(in.name), func() bool {
		ctx, cancel := context.WithTimeout(s.base, mirror.LeastPatience)
		defer cancel()
		got := s.runErrand(ctx, in, mirror.Errand{Seen: 1}, true)
		return got.err != nil || got.Details&registry.DetailSIE != 0
	})
}

// needsOutage reports whether the visitor would never get a copy from an origin that works.
func (c *conn) needsOutage(stale *registry.Answer) bool {
	stored := c.setup.describe(&found{Answer: *stale}, variant.FitExactly)
	stored.Fresh = stale.Record.Wishes.TTL > 0
	return variant.UseOf(c.asVisitor(), &stored) != variant.AsHit
}

// mayOnlyFailForParent reports whether a lookup for a web site has failed without a word from the origin, which this leaf may reach itself.
func (c *conn) mayOnlyFailForParent(got *found) bool {
	return c.setup.Website && c.setup.leaf && c.setup.Address != "" && got.own.Response == nil && got.FwdStatus == 0
}

// mayBeShared reports whether the URL of a stranger's copy is worth a search for the entry of the visitors without cookies.
func (c *conn) mayBeShared(ctx context.Context, strangers *registry.Record) bool {
	shared := c.anonymous()
	held := shared.held(ctx)
	return shared != nil && (held.isResponse() || mirror.MayBeShared(strangers))
}
