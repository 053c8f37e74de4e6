package server

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// The cache chooses the copy that stands in for a failure, among all responses of the URL. It does so by itself
// for a fetch. A read that passes asks it with [conn.staleIfError], and fallback_silence.go says when.

// passOrFallBack passes a read that has a name. If the origin fails or is silent, the client gets a copy.
func (c *conn) passOrFallBack(why mirror.Reason) error {
	if !mayBeStored(why) && !c.isVisit() || c.inner.mode() != web.ModeDefault {
		return c.pass(why)
	}
	c.counted.Reason = string(why)
	allowed, release, err := c.hold()
	if err != nil {
		return err
	}
	c.setup.shared.Pace(allowed, c.guest.ClientIP(), false)
	request := c.passed() // from here on, only the watch reads the request
	watch := c.watchSilence(allowed, release, why == reasonCredentials)
	defer watch.release()
	resp, err := c.sendOrTry(allowed, request)
	stale := watch.stop()
	if err == nil {
		defer resp.Body().Close()
	}
	_, notSent := errors.AsType[mirror.NotSentError](err)
	mayWork := notSent && why == reasonCredentials && c.setup.Service == nil // a leaf that has no way to the origin must not hide that from a user
	if stale == nil && !mayWork && (err != nil || fails(resp) && !c.setup.IsVisitorsLimit(resp.StatusCode)) {
		if stale = c.staleIfError(allowed, mirror.ToFallBack); stale != nil && err == nil && c.failsOnlyVisitor(stale) {
			stale = nil
		}
	}
	switch {
	case stale != nil && (why == reasonCredentials || mirror.IsStrangersCopy(stale.Record)):
		return c.answerInPlace(stale)
	case stale != nil:
		stale.Details |= registry.DetailSIE
		return c.answer(stale, nil)
	case err != nil:
		return c.unanswered(err, "")
	case why == reasonRequest:
		c.fetchAfterPass(resp)
	}
	c.countPass(why, resp)
	c.relay(resp, bypassed(why))
	return nil
}

// mayBeStored reports whether the name of a read that passes for this reason may have a response all the same.
func mayBeStored(why mirror.Reason) bool {
	return slices.Contains([]mirror.Reason{reasonCredentials, reasonRequest, reasonFilter, mirror.ReasonSize, mirror.ReasonForeign, mirror.ReasonKeepStored}, why)
}

// fetchAfterPass begins the fetch that a range or a condition has kept a read from.
func (c *conn) fetchAfterPass(resp *outbound.Reply) {
	switch {
	case resp.StatusCode == http.StatusPartialContent:
		c.prefetch(resp.Response())
	case mirror.IsRefusal(resp.StatusCode) && !fails(resp): // only a fetch withdraws the copies
		c.fetchSoon()
	}
}

// staleIfError returns the best copy for a read that the origin does not answer, or nil.
func (c *conn) staleIfError(ctx context.Context, purpose mirror.Purpose) *registry.Answer {
	c.query.MaxAge = 0 // what is fresh has made the request pass
	got := c.lookUp(ctx, purpose)
	if got.discard(); got.err != nil || c.unfit(got.Record) != "" {
		return nil
	}
	return &got.Answer
}
