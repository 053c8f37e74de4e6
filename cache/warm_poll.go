package cache

import (
	"context"
	"slices"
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
		state, _ := u.watchOf(name).progress(c.now()) // the owner's promise may end w
		overdue := c.now()-time.Duration(w.began.Load()) > u.fillBudget()
		if state != watchStarts || overdue || retry.Sleep(ctx, leastPause) != nil {
			break
		}
	}
	e, now := c.mem.peek(registry.Key{Registry: u.Name, Name: name}), c.now()
	return e.record() != nil && e.confirmedLive(now) && c.evaluate(u, e, now).State == freshness.Fresh
}

// awaitFirstPolls waits while the node knows nothing of a polled registry, and its first poll is under way.
// A lookup would time out meanwhile, so the node is not ready.
func (c *core) awaitFirstPolls(ctx context.Context) {
	for slices.ContainsFunc(c.ups.Load().all, (*upstream).awaitsFirstPoll) {
		if retry.Sleep(ctx, settlePause) != nil {
			return
		}
	}
}

func (u *upstream) awaitsFirstPoll() bool {
	if !u.polled || u.list.newest.Load() != nil || !u.reaches() {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	n := u.needs.byName[allNames]
	return n != nil && !n.followed && !n.short
}
