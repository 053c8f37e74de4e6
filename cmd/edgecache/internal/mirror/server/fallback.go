package server

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/plugin/web"
	"github.com/edgecache/edgecache/registry"
)

// passOrFallBack passes a read that has a name. If the origin fails or is silent, the client gets a copy.
func (c *conn) passOrFallBack(why mirror.Reason) error {
	if !mayBeStored(why) && !c.isVisit() || c.mode() != web.ModeDefault {
		return c.pass(why)
	}
	spare, err := c.passUnlessFailing(why, func(resp *outbound.Reply) {
		switch {
		case why != reasonRequest:
		case resp.StatusCode == http.StatusPartialContent:
			c.prefetch(resp.Response())
		case mirror.IsRefusal(resp.StatusCode) && !fails(resp): // only a fetch withdraws the copies
			c.fetchSoon()
		}
	})
	if spare == nil {
		return err
	}
	if mirror.IsStrangersCopy(spare.Record) {
		return c.answerInPlace(spare)
	}
	spare.Details |= registry.DetailSIE
	return c.answer(spare, nil)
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
	spare := stop()
	if err == nil {
		defer resp.Body().Close()
	}
	_, notSent := errors.AsType[mirror.NotSentError](err)
	mayWork := notSent && why == reasonCredentials && c.setup.Service == nil // a leaf that has no way to the origin must not hide that from a user
	if spare == nil && !mayWork && (err != nil || fails(resp)) {
		spare = c.spareCopy(allowed, why, mirror.ToFallBack)
	}
	switch {
	case spare != nil:
		return spare, nil
	case err != nil:
		return nil, c.unanswered(err, "")
	}
	note(resp)
	c.countPass(why, resp)
	c.relay(resp, bypassed(why))
	return nil, nil
}

// spareCopy returns the best copy for a request that the origin does not answer, or nil.
func (c *conn) spareCopy(ctx context.Context, why mirror.Reason, purpose mirror.Purpose) *registry.Answer {
	if spare := c.strangersSpare(ctx, purpose); spare != nil {
		return cmp.Or(c.betterThan(ctx, spare), spare)
	}
	if mayBeStored(why) {
		return c.namedSpare(ctx, why, purpose)
	}
	return nil
}

// namedSpare is spareCopy for the name in c.query.
func (c *conn) namedSpare(ctx context.Context, why mirror.Reason, purpose mirror.Purpose) *registry.Answer {
	c.query.MaxAge = 0 // what is fresh has made the request pass
	got := c.prepare(ctx, purpose)()
	if got.discard(); got.err != nil || c.unfit(got.Record) != "" {
		return nil
	}
	if why == reasonCredentials && !c.setup.headOf(got.Record).ofPage {
		return nil
	}
	return &got.Answer
}
