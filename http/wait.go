package http

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/internal/blocking"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

// gather is how long changes are collected after the first one before those
// who wait are answered.
const gather = 10 * time.Millisecond

// enterWait takes one of the places for those who wait; the caller gives it
// back with leaveWait.
func (p *port) enterWait() error {
	most := p.most(p.server.live.Load().limits.Waiters)
	if n := p.waiters.Add(1); most > 0 && n > int64(most) {
		p.waiters.Add(-1)
		return problem.RateLimited.Because("%d blocking lookups and watches are waiting, no more can; retry without index", most)
	}
	return nil
}

func (p *port) leaveWait() { p.waiters.Add(-1) }

// block answers a lookup with index: at once unless that is the current index,
// else at the next change, when its time is over or its client is gone.
func (s *Server) block(c *call) error {
	ctx, done := s.present.whileThere(s.base, connOf(c.ctx))
	defer done()
	err := s.resolve(ctx, &c.query, c, &c.result)
	if !c.unchanged(err) {
		return c.answer(err)
	}
	name := strings.Clone(c.query.Name) // the subscription keeps it
	err = s.await(ctx, c, registry.Subscribe{
		Registry: strings.Clone(c.query.Registry), Names: []string{name}, Kind: c.query.Kind,
	}, func() (bool, error) {
		c.judged.look = time.Time{} // a client that has closed only its own side gets an answer that takes little work
		err := s.resolve(ctx, &c.query, c, &c.result)
		s.builders.build(&c.result.Answer)
		c.unsteady = c.result.Selection.Unsteady || err == nil && c.isAhead() // see [call.LookAgain]
		return c.unchanged(err), err
	})
	if err == nil && c.isAhead() {
		c.result.Answer, err = registry.Answer{}, blocking.ErrBehind
	}
	return c.answer(err)
}

// isAhead reports whether the client may have a newer record than the last answer.
func (c *call) isAhead() bool {
	own := c.result.Index
	return blocking.Behind(&c.result.Answer, own, c.index, own&contentBits == c.index&contentBits)
}

// unchanged reports whether the last answer still has the index that the
// client knows, or an older one. A name that does not exist has an index too; a failure is
// answered at once.
func (c *call) unchanged(err error) bool {
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return false
	}
	return c.result.Index == c.index || err == nil && c.isAhead()
}

// await calls look whenever what is subscribed to may have changed, until it
// reports a change, fails otherwise than by not finding, or time is over; the
// last error of look is returned. The wait ends early when the server drains, or
// ctx: a client that closed only its own side has its answer then.
func (s *Server) await(ctx context.Context, c *call, to registry.Subscribe, look func() (unchanged bool, err error)) error {
	from := connOf(c.ctx)
	if from != nil && from.replayed {
		_, err := look()
		return err
	}
	g := c.hold()
	if from != nil && from.crowd != nil {
		if c.wait = never; from.crowd.outdated() { // the crowd has limits of its own
			c.wait = 0
		}
	} else {
		if err := c.port.enterWait(); err != nil {
			g.release()
			return err
		}
		if c.waitsWithOthers(to, g) {
			return errAway
		}
		if from != nil {
			from.pinned = pinsBlocks
		}
		defer c.port.leaveWait()
		defer c.waits(to)()
	}
	defer g.release()
	err := s.lookUntilChanged(ctx, c, g, to, look)
	if g.revoked() { // nothing that was read under the old rights goes out
		c.result.Answer = registry.Answer{}
		if err = c.authorizeAgain(); err == nil {
			_, err = look()
		}
	}
	return err
}

// lookUntilChanged is the part of await that waits. It also returns when the grant
// ends.
func (s *Server) lookUntilChanged(ctx context.Context, c *call, g *grant, to registry.Subscribe, look func() (unchanged bool, err error)) (err error) {
	sub, filters := s.reader.subscribe(to, c), s.reader.filterSet.Load()
	defer sub.Close()
	over := time.NewTimer(c.wait)
	defer over.Stop()
	var names []string
	var unchanged bool
	var asking <-chan time.Time
	first := func() {
		began := time.Now()
		c.unsteady, asking = false, nil
		if unchanged, err = look(); c.unsteady {
			asking = time.After(s.askingPause(began))
		}
	}
	again := func() {
		names, _, _ = sub.Take(names[:0])
		first()
	}
	first() // after subscribing, so that no change in between is missed
	for unchanged {
		select {
		case <-asking:
			s.lookups.after(0, &c.judged, again)
			continue
		case <-sub.Wake():
			s.lookups.after(gather, &c.judged, again)
			continue
		case <-filters.replaced:
			filters, c.zoned = s.reader.filterSet.Load(), false
			s.lookups.after(gather, &c.judged, again)
			continue
		case <-over.C:
		case <-ctx.Done():
		case <-g.ctx.Done():
		case <-s.drained:
		}
		_, err = look() // once more: the age is that of now
		break
	}
	return err
}

// settle waits for d; false: the server drains, or ctx has ended.
func (s *Server) settle(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	case <-s.drained:
		return false
	}
}
