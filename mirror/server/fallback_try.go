package server

import (
	"context"

	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
)

// sendOrTry is [conn.sendToOrigin] for a read that may be given up for a copy. While the origin is silent, one such
// read at a time is a try, which goes on waiting when ctx has ended, as a fetch does. It keeps the silence from
// lapsing, and ends it if the origin is back but slow. So no client has to wait long again to find that out.
func (c *conn) sendOrTry(ctx context.Context, r mirror.Passed) (*outbound.Reply, error) {
	s, meter, clock := c.server, c.setup.cache.Silence(c.setup.Name), c.setup.cache
	mayTry := r.Body == nil && ctx.Err() == nil && meter.Length(clock.Time()) >= silence.DefaultTimeout
	if !mayTry || !s.silence.passing.CompareAndSwap(false, true) {
		return c.sendToOrigin(ctx, r)
	}
	apart := &conn{buffers: new(buffers), server: s} // c goes on to other requests meanwhile
	apart.setup, apart.relinking.withheld = c.setup, c.relinking.withheld.Clone()
	type result struct {
		resp *outbound.Reply
		err  error
	}
	results := make(chan result)
	trying, end := context.WithCancel(s.base)
	try := func() {
		call := meter.Begin(clock.Time())
		resp, err := apart.sendToOrigin(trying, r)
		if err == nil {
			meter.Heard(clock.Time())
		}
		meter.Unanswered(clock.Time(), call) // after an answer, this changes nothing
		s.silence.passing.Store(false)
		select {
		case results <- result{resp, err}:
			context.AfterFunc(ctx, end)
		case <-ctx.Done():
			if end(); err == nil {
				resp.Body().Close()
			}
		}
	}
	if !s.start(try) {
		end()
		return c.sendToOrigin(ctx, r)
	}
	select {
	case got := <-results:
		return got.resp, got.err
	case <-ctx.Done():
		stop := context.AfterFunc(s.serving, end) // a server that closes does not wait for it
		context.AfterFunc(trying, func() { stop() })
		return nil, ctx.Err()
	}
}
