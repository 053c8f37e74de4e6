package server

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/variant"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/plugin/web"
	"github.com/edgecache/edgecache/registry"
)

// passOrFallBack passes a read that has a name. If the origin fails or is silent, the client gets a copy.
func (c *conn) passOrFallBack(why mirror.Reason) error {
	if !mayBeStored(why) && !c.isVisit() || c.mode() != web.ModeDefault {
		return c.pass(why)
	}
	stale, err := c.passUnlessFailing(why, func(resp *outbound.Reply) {
		switch {
		case why != reasonRequest:
		case resp.StatusCode == http.StatusPartialContent:
			c.prefetch(resp.Response())
		case mirror.IsRefusal(resp.StatusCode) && !fails(resp): // only a fetch withdraws the copies
			c.fetchSoon()
		}
	})
	if stale == nil {
		return err
	}
	if mirror.IsStrangersCopy(stale.Record) {
		return c.answerInPlace(stale)
	}
	stale.Details |= registry.DetailSIE
	return c.answer(stale, nil)
}

// mayBeStored reports whether the name of a read that passes for this reason may have a response all the same.
func mayBeStored(why mirror.Reason) bool {
	return slices.Contains([]mirror.Reason{reasonCredentials, reasonRequest, reasonFilter, mirror.ReasonSize, mirror.ReasonForeign, mirror.ReasonDoubt}, why)
}

// passUnlessFailing returns the copy with which the request must be answered, or nil. If it relays
// a response, it shows that to note first.
func (c *conn) passUnlessFailing(why mirror.Reason, note func(*outbound.Reply)) (*registry.Answer, error) {
	c.counted.Reason = string(why)
	allowed, release, err := c.hold()
	if err != nil {
		return nil, err
	}
	defer release()
	exchange, abort := context.WithCancel(allowed)
	defer abort()
	c.setup.shared.Pace(exchange, c.guest.ClientIP(), false)
	request := c.passed() // from here on, only the timer reads the request
	stop := c.watchSilence(allowed, why, abort)
	resp, err := c.sendOrTry(exchange, request)
	stale := stop()
	if err == nil {
		defer resp.Body().Close()
	}
	_, notSent := errors.AsType[mirror.NotSentError](err)
	mayWork := notSent && why == reasonCredentials && c.setup.Service == nil // a leaf that has no way to the origin must not hide that from a user
	if stale == nil && !mayWork && (err != nil || fails(resp) && !c.setup.IsVisitorsLimit(resp.StatusCode)) {
		if stale = c.staleIfError(allowed, why, mirror.ToFallBack); stale != nil && err == nil && c.failsOnlyVisitor(stale) {
			stale = nil
		}
	}
	switch {
	case stale != nil:
		return stale, nil
	case err != nil:
		return nil, c.unanswered(err, "")
	}
	note(resp)
	c.countPass(why, resp)
	c.relay(resp, bypassed(why))
	return nil, nil
}

// staleIfError returns the best copy for a read that the origin does not answer, or nil. The cache has the best one
// for each name, and a visitor of a web site may take that of two names.
func (c *conn) staleIfError(ctx context.Context, why mirror.Reason, purpose mirror.Purpose) *registry.Answer {
	strangers, own := c.lookUpStrangers(ctx, purpose), found{err: registry.ErrNotFound}
	switch hasStrangers := c.choose(&own, &strangers) != nil; {
	case hasStrangers && c.mayBeShared(ctx, strangers.Record):
		own = c.anonymous().run(ctx, mirror.ToFallBack, mirror.Errand{Task: mirror.TaskCopy}, true)
		own.Details &^= registry.DetailSIE // nobody has asked the origin, see [conn.originIsSilent]
	case !hasStrangers && mayBeStored(why):
		c.query.MaxAge = 0 // what is fresh has made the request pass
		own = c.prepare(ctx, purpose)()
		own.discard()
	}
	return c.choose(&own, &strangers)
}

// choose returns the response that [variant.Select] prefers in an outage, or nil.
func (c *conn) choose(own, strangers *found) *registry.Answer {
	all := [...]*found{own, strangers}
	choices := variant.Select(c.asVisitor(), []variant.Stored{c.describeShared(own), c.describeStrangers(strangers)})
	if len(choices) == 0 {
		return nil
	}
	return &all[choices[0].At].Answer
}

// asVisitor describes the request for [variant.Select]. With a name of its own, a cookie is like any credential.
func (c *conn) asVisitor() variant.Request {
	return variant.Request{Cookie: c.setup.Website && !c.query.Private && c.request.get("Cookie") != ""}
}

// describeShared describes what the request's own name has found. The cache has compared the names. It does not allocate.
func (c *conn) describeShared(got *found) variant.Stored {
	if got.err != nil || c.unfit(got.Record) != "" {
		return variant.Stored{}
	}
	return c.setup.describe(got, variant.FitExactly)
}

func (s *setup) describe(got *found, fit variant.Fit) variant.Stored {
	h := s.headOf(got.Record)
	return variant.Stored{Traits: h.traits, Type: h.mediaType, Fit: fit, Age: got.Age, Fresh: !got.Stale}
}
