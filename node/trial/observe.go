package trial

import (
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// roundPause lies between two rounds of a comparison with a version that runs.
const roundPause = time.Second

// A Finding says how the version that runs compares with the former one.
type Finding struct {
	Plugin string
	Loss   registry.PluginLoss // the worst one above the limit that is certain; the zero value: there is none
	// Doubted is for how long a loss above the limit has shown without being certain; 0: there is none.
	Doubted time.Duration
}

// Observe compares the setup that has just taken over with the former one, which it runs beside that. It calls
// tell after each round, and returns when ctx ends, a loss is certain or there is nothing to compare.
//
// Failures of the running version do not count, since a rollout counts those of all requests. Nor do a guard's refusals.
func (t *Trials) Observe(ctx context.Context, former *Setup, limit loss.Limit, tell func(Finding)) {
	next, began := t.Running(), time.Now()
	all := comparableChanges(former, next)
	if len(all) == 0 {
		return
	}
	list := slices.Concat(all.ofKind(guest.KindAdapter), all.ofKind(guest.KindFilter))
	was, err := t.newBeside(former, list)
	if err != nil {
		t.Logger.Warn("plugins: the former version does not start, so the answers of the new one are not compared", "err", err)
		return
	}
	defer was.close()
	var from records = live{t.Cache, began}
	if _, callsNoRegistry := was.records.(held); callsNoRegistry {
		from = was.records
	}
	is, err := t.newLocal(next, from)
	if err != nil {
		t.Logger.Warn("plugins: the answers of the new version are not compared", "err", err)
		return
	}
	defer is.close()
	reads := former.reads().and(next.reads())
	stop, _ := t.sampler.listen(reads)
	defer stop()

	c := newComparison(was, is, list)
	var surveyed time.Time
	for hasNames := false; ; {
		roundBegan := time.Now()
		if len(list) > 0 {
			c.screen(ctx)
			c.add(t.recent(former, next, list, reads))
		}
		if s, ok := was.records.(*scratch); ok && !hasNames && time.Since(surveyed) > askAgainAfter { // the registry may be down at first
			names := slices.DeleteFunc(survey(ctx, list, was), func(q question) bool { return q.Form.isCensus() })
			s.endRound()
			c.add(names)
			hasNames, surveyed = len(names) > 0, time.Now()
		}
		c.round(ctx)
		f := c.finding(limit)
		for _, h := range t.compareHandlers(ctx, former, next, all) {
			if worst := limit.Worst(slices.DeleteFunc(h.Losses(), func(l registry.PluginLoss) bool { return l.Usual })); worst.Lost > 0 {
				f = Finding{Plugin: h.Name, Loss: worst}
			}
		}
		if ctx.Err() != nil {
			return
		}
		tell(f)
		if f.Loss.Lost > 0 || retry.Sleep(ctx, max(roundPause, time.Since(roundBegan))) != nil {
			return
		}
	}
}

// finding applies a limit to the verdicts so far. What is only presumed does not count, since
// other members may have the requests that prove it wrong.
func (c *comparison) finding(limit loss.Limit) (f Finding) {
	worst := func(change *change, verdicts []judged) registry.PluginLoss {
		var out guest.Comparison
		c.changes.sumUp(&out, change, verdicts)
		return limit.Worst(slices.DeleteFunc(out.Losses(), func(l registry.PluginLoss) bool { return l.Presumed }))
	}
	certain, possible := c.verdicts(false), c.verdicts(true)
	for i := range c.changes {
		change := &c.changes[i]
		if l := worst(change, certain); l.Lost > 0 {
			return Finding{Plugin: change.Name, Loss: l}
		}
		if worst(change, possible).Lost > 0 {
			f.Doubted = c.doubted()
		}
	}
	return f
}
