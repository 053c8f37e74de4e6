package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// Some registries give only all their names at once, so each lookup of an adapter downloads
// everything. Its first poll brings the same, so warming waits for that.

// polls reports whether the watch of the source makes calls of its own.
func (u *upstream) polls() bool {
	p, ok := u.Source.(interface{ Polls() bool })
	return ok && p.Polls()
}

// broughtByWatch waits for the first list of a watch of all names, if this node has one, and reports
// whether a name needs no fetch then. Readiness may wait for a pinned name, so that waits only for a poll.
func (c *core) broughtByWatch(ctx context.Context, u *upstream, name string) bool {
	w, waits := u.watchOf(name), u.polls() || u.spares(name)
	if w == nil || !u.can.WatchAll || !waits {
		return false
	}
	for {
		state, _ := w.progress(c.now())
		overdue := c.now()-time.Duration(w.began.Load()) > u.fillBudget()
		if state != watchStarts || overdue || retry.Sleep(ctx, leastPause) != nil {
			break
		}
	}
	e, now := c.mem.peek(registry.Key{Registry: u.Name, Name: name}), c.now()
	return e.record() != nil && e.confirmedLive(now) && c.evaluate(u, e, now).State == freshness.Fresh
}
