package server

import (
	"context"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// passOrFallBack passes a read that has a name. If the origin fails or is silent, the client gets a copy.
func (c *conn) passOrFallBack(why mirror.Reason) error {
	if why != reasonRequest && why != mirror.ReasonSize && why != mirror.ReasonForeign { // no node stores such a response
		return c.pass(why)
	}
	spare, err := c.passUnlessFailing(why)
	if spare == nil {
		return err
	}
	spare.Details |= registry.DetailSIE
	return c.answer(spare, nil)
}

// passUnlessFailing returns the copy with which the request must be answered, or nil.
func (c *conn) passUnlessFailing(why mirror.Reason) (*registry.Answer, error) {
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
	stop := c.watchSilence(allowed, abort)
	resp, err := c.sendToOrigin(exchange, request)
	spare := stop()
	if err == nil {
		defer resp.Body.Close()
	}
	if spare == nil && (err != nil || mirror.Fails(resp)) {
		spare = c.spareCopy(allowed)
	}
	switch {
	case spare != nil:
		return spare, nil
	case err != nil:
		return nil, c.unanswered(err, "")
	case resp.StatusCode == http.StatusPartialContent && why == reasonRequest:
		c.prefetch(resp)
	case mirror.IsRefusal(resp.StatusCode) && !mirror.Fails(resp) && why == reasonRequest: // only a fetch withdraws the copies
		c.fetchSoon()
	}
	c.countPass(why, resp)
	c.relay(resp, bypassed(why))
	return nil, nil
}

// watchSilence calls abort once the patience for a copy is over. stop then returns that copy.
func (c *conn) watchSilence(ctx context.Context, abort func()) (stop func() *registry.Answer) {
	ctx, cancel := context.WithCancel(ctx)
	result := make(chan *registry.Answer, 1)
	timer := time.AfterFunc(mirror.LeastPatience, func() {
		defer close(result)
		if spare := c.spareCopy(ctx); spare != nil && retry.Sleep(ctx, mirror.Patience(spare.Record)-mirror.LeastPatience) == nil {
			abort()
			result <- spare
		}
	})
	return func() *registry.Answer {
		if cancel(); timer.Stop() {
			return nil
		}
		return <-result
	}
}

// spareCopy returns the copy for a request that the origin does not answer, or nil.
func (c *conn) spareCopy(ctx context.Context) *registry.Answer {
	c.query.MaxAge = 0 // what is fresh has made the request pass
	got := c.prepare(ctx, mirror.ToFallBack)()
	if got.discard(); got.err != nil || c.unfit(got.Record) != "" {
		return nil
	}
	return &got.Answer
}
