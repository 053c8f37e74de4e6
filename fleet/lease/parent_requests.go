package lease

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A load counts requests and waits that have no answer yet.
type load struct{ calls, bytes int }

var (
	mostForLeaf = load{calls: 4 * core.Window, bytes: 4 << 20}
	mostForAll  = load{calls: 16384, bytes: 64 << 20}
)

func (l *load) add(calls, bytes int) { l.calls, l.bytes = l.calls+calls, l.bytes+bytes }

// refuses reports whether a request of a size is too much. The bytes of a backlog keep no
// small one out.
func (l load) refuses(size int, most load) bool {
	return l.calls >= most.calls || size > core.MostSmall && l.bytes >= most.bytes
}

// paceBytes is how much a parent takes from all its leaves in a second, of small requests and
// again of large ones. Each goes to every disk and over every link of the fleet, where grants of
// leases wait behind it.
const paceBytes = 256 << 10

// A pace spreads the backlog of leaves over time.
type pace struct {
	small, large *rate.Limiter
	witnessed    *rate.Limiter // of tokens that may not invalidate, which must not use up the turns of others
}

func newPace() pace {
	return pace{rate.NewLimiter(paceBytes, link.MaxFrameUp), rate.NewLimiter(paceBytes, link.MaxFrameUp), rate.NewLimiter(paceBytes/16, link.MaxFrameUp)}
}

func (p pace) wait(ctx context.Context, size int) error {
	if size > core.MostSmall {
		return p.large.WaitN(ctx, size)
	}
	return p.small.WaitN(ctx, size)
}

// serveLocked answers a request or a wait in another goroutine, unless there are too many.
func (p *Parent) serveLocked(c *child, number uint64, size int, serve func(context.Context) core.Answer) {
	if c.load.refuses(size, mostForLeaf) || p.load.refuses(size, mostForAll) || p.ctx.Err() != nil {
		p.replyLocked(c, core.Answer{Number: number, Outcome: core.Busy})
		return
	}
	c.load.add(1, size)
	p.load.add(1, size)
	p.wg.Go(func() {
		ctx, cancel := context.WithCancel(p.ctx)
		defer cancel()
		defer context.AfterFunc(c.Context(), cancel)()
		a := serve(ctx)
		a.Number = number
		p.mu.Lock()
		defer p.mu.Unlock()
		c.load.add(-1, -size)
		p.load.add(-1, -size)
		p.replyLocked(c, a)
	})
}

func (p *Parent) replyLocked(c *child, f core.Frame) {
	if c.state != nil {
		now := p.now()
		p.core.Reply(now, c.state, f)
		p.flushLocked(now, c)
	}
}

// issue makes a leaf's invalidation one of this node, and waits for a majority.
func (p *Parent) issue(ctx context.Context, c *child, r core.Request) core.Answer {
	asked, err := registry.ParseInvalidation(r.Raw)
	if err != nil {
		return refusal(err)
	}
	inv := &registry.Invalidation{Mode: asked.Mode, Selectors: asked.Selectors, By: "leaf " + c.Peer().Name, Automatic: asked.Automatic}
	denied, busy := allowed(c.Rights(), inv), error(nil)
	if mode := mirror.Witnessed(inv); denied != nil && mode != registry.ModeNone && p.readsMirror(c, inv.Selectors[0].Key.Registry) {
		inv.Mode, denied, busy = mode, nil, p.pace.witnessed.WaitN(ctx, len(r.Raw))
	} else if c.Rights().Invalidate {
		busy = p.pace.wait(ctx, len(r.Raw))
	}
	if busy != nil {
		return core.Answer{Outcome: core.Busy}
	}
	if err = errors.Join(wellFormed(inv), denied); err == nil {
		err = p.confine(c.Rights(), inv)
	}
	if err == nil {
		// Other members may log what this node's disk does not.
		if err = p.cache.Invalidate(p.ctx, inv); errors.Is(err, registry.ErrNotDurable) {
			err = nil
		}
	}
	if c.Audit("invalidate", describe(inv), err); err != nil {
		return refusal(err)
	}
	p.mu.Lock()
	p.replyLocked(c, core.Taken{Number: r.Number, ID: inv.ID()})
	p.mu.Unlock()
	return p.confirmed(ctx, inv.ID(), registry.LevelQuorum)
}

// confine narrows an invalidation to what the leaf's token may read. Each parent above does the same with its own leaf's.
func (p *Parent) confine(may *link.Rights, inv *registry.Invalidation) error {
	selectors, err := p.cache.Confine(inv.Selectors, may.Reads)
	if err != nil {
		return fmt.Errorf("token %s: %w", may.Token, err)
	}
	inv.Selectors = selectors
	return nil
}

// readsMirror reports whether a registry is a mirror that a leaf may read.
func (p *Parent) readsMirror(c *child, name string) bool {
	_, reads := p.cache.Visible(registry.Selector{Key: registry.Key{Registry: name}}, c.Rights().Reads)
	return reads && p.cache.KindOf(name) == registry.KindResponse
}

func (p *Parent) await(ctx context.Context, c *child, id string, level registry.Level) core.Answer {
	if !c.Rights().Invalidate || !slices.Contains([]registry.Level{registry.LevelQuorum, registry.LevelAll, registry.LevelFleet}, level) {
		return refusal(fmt.Errorf("token %s cannot wait for %.20q", c.Rights().Token, level))
	}
	return p.confirmed(ctx, id, level)
}

func (p *Parent) confirmed(ctx context.Context, id string, level registry.Level) core.Answer {
	confirmation, err := p.cache.Await(ctx, id, level)
	switch {
	case err == nil:
		return core.Answer{Confirmation: confirmation}
	case errors.Is(err, registry.ErrNotPassedOn):
		return refusal(err)
	}
	return core.Answer{Outcome: core.Busy}
}

func refusal(err error) core.Answer { return core.Answer{Outcome: core.Refused, Reason: err.Error()} }

// mostSelectors is above what a client or a feed puts into one invalidation.
const mostSelectors = 16384

func wellFormed(inv *registry.Invalidation) error {
	if n := len(inv.Selectors); n == 0 || n > mostSelectors {
		return fmt.Errorf("%d selectors, 1 to %d expected", n, mostSelectors)
	}
	for _, s := range inv.Selectors {
		if len(s.Prefix) > registry.MaxName {
			return fmt.Errorf("a prefix of %d bytes, and no name has more than %d", len(s.Prefix), registry.MaxName)
		}
		if err := registry.CheckKeyName(s.Key.Name); s.ByKey() && err != nil {
			return err
		}
	}
	return nil
}

// allowed returns why a leaf's token may not send an invalidation, or nil.
func allowed(may *link.Rights, inv *registry.Invalidation) error {
	if !may.Invalidate {
		return fmt.Errorf("token %s lacks the scope invalidate", may.Token)
	}
	for _, s := range inv.Selectors {
		if !may.Reaches(s.Key.Registry) {
			return fmt.Errorf("token %s is limited to the registries %v: name one of them in each selector", may.Token, may.Registries)
		}
	}
	return nil
}

// describe returns an invalidation's mode and first selector, for logs.
func describe(inv *registry.Invalidation) string {
	if len(inv.Selectors) == 0 {
		return inv.Mode.String()
	}
	s, text := inv.Selectors[0], "all"
	switch {
	case s.ByKey():
		text = fmt.Sprintf("service %.200q", mirror.Shown(s.Key.Name))
	case s.Tag != "":
		text = fmt.Sprintf("tag %.200q", mirror.ShownTag(s.Tag))
	case s.Prefix != "":
		text = fmt.Sprintf("prefix %.200q", mirror.Shown(s.Prefix))
	}
	if s.Key.Registry != "" {
		text += fmt.Sprintf(" in %.200q", s.Key.Registry)
	}
	if more := len(inv.Selectors) - 1; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return inv.Mode.String() + " " + text
}
