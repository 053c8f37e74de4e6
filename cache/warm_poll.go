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

// keepsFirstPoll reports whether a name of a poll is stored before the list has shown whether the
// names are few.
func (c *core) keepsFirstPoll(u *upstream) bool {
	undecided := u.warmsIfFew() && u.list.newest.Load() == nil
	return undecided && u.polls() && c.mem.count(u.Name).Load() < int64(u.WarmUpTo)
}

// broughtByPoll waits for the first poll of all names, if this node makes one, and reports whether
// a name needs no fetch then.
func (l *loads) broughtByPoll(ctx context.Context, u *upstream, name string) bool {
	w := u.watchOf(name)
	if w == nil || !u.can.WatchAll || !u.polls() {
		return false
	}
	for {
		state, _ := w.progress(l.now())
		overdue := l.now()-time.Duration(w.began.Load()) > u.fillBudget()
		if state != watchStarts || overdue || retry.Sleep(ctx, leastPause) != nil {
			break
		}
	}
	e, now := l.mem.peek(registry.Key{Registry: u.Name, Name: name}), l.now()
	return e.record() != nil && e.confirmedLive(now) && l.evaluate(u, e, now).State == freshness.Fresh
}
