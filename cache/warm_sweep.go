package cache

import (
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// warmFill is the part of the memory for records up to which an evicted name is
// fetched again. Above it, that would only evict another one.
const warmFill = 0.9

// longestListPause is the greatest pause between two calls for a list that is too
// long for its names to be kept, or that the registry does not give.
const longestListPause = 10 * time.Minute

// sweepWarm looks for names that are to be kept and are missing, until the cache
// closes or a reload replaces the registry. Those that memory holds are left to
// the refresher. At the start, the first load goes first.
func (l *loads) sweepWarm(u *upstream, start bool) {
	var pause, nextList time.Duration
	if start && u.warmsAtStart() {
		pause = u.warmEvery()
	} else if start && l.disk != nil {
		l.disk.waitLoaded()
	}
	for inVain := 0; u.awaitLook(pause); pause = u.warmEvery() {
		needsList := u.warmsList() || u.warmsIfFew() && l.now() >= nextList
		if needsList && !l.listFollowed(u) {
			l.lists.loadList(u.ctx, u, l.now()+u.fillBudget())
			if inVain++; u.keepsAll() {
				inVain, nextList = 0, 0
			} else {
				nextList = l.now() + retry.Backoff{Min: u.warmEvery(), Max: longestListPause}.After(inVain)
			}
		}
		if u.heir != nil {
			l.queueLacking(u)
		} else {
			l.queueMissing(u)
		}
	}
}

// leastLookPause keeps many invalidations from causing as many looks.
const leastLookPause = 250 * time.Millisecond

// awaitLook waits for the next look at the names, and returns false if there will be none.
func (u *upstream) awaitLook(pause time.Duration) bool {
	if pause > 0 && retry.Sleep(u.ctx, min(pause, leastLookPause)) == nil && pause > leastLookPause {
		select {
		case <-time.After(pause - leastLookPause):
		case <-u.warm.look:
		case <-u.ctx.Done():
		}
	}
	return u.ctx.Err() == nil
}

// listFollowed reports whether the node knows of new names without asking for
// the list.
func (l *loads) listFollowed(u *upstream) bool {
	s, now := u.list.listed(), l.now()
	if s == nil {
		return false
	}
	_, fresh := u.listAge(s, u.policy.TTL, now)
	return fresh || l.watchedWhole(u, now) || u.listRests(s, now)
}

func (l *loads) watchedWhole(u *upstream, now time.Duration) bool {
	w := u.watchOf(allNames)
	return w != nil && w.live(now)
}

// queueMissing queues the names that memory lacks, and counts those for which it
// has no room.
func (l *loads) queueMissing(u *upstream) {
	now, names := l.now(), u.warmNames()
	room := float64(l.mem.records.WeightedSize()) < warmFill*float64(l.mem.records.GetMaximum())
	tries, evicted := make(map[string]warmTry, len(names)), 0
	for _, name := range names {
		e := l.mem.peek(registry.Key{Registry: u.Name, Name: name})
		u.warm.mu.Lock()
		try, tried := u.warm.tries[name]
		queued := u.warm.queued[name]
		u.warm.mu.Unlock()
		switch {
		case queued:
		case e != nil:
			try.at, tried = e.confirmedAt(), true
			l.attend(u, e, now)
		case !tried:
			u.warm.add(name)
		case now-try.at >= l.warmAgainAfter(u, try, room):
			try.again++
			u.warm.add(name)
		}
		if tried {
			tries[name] = try
		}
		if e == nil && tried && !room {
			evicted++
		}
	}
	u.warm.mu.Lock()
	defer u.warm.mu.Unlock()
	for name, try := range u.warm.tries { // fetches have ended meanwhile
		if kept, ok := tries[name]; try.at >= now || ok && try.at > kept.at {
			tries[name] = warmTry{try.at, kept.again}
		}
	}
	u.warm.tries, u.warm.evicted = tries, evicted
}

// attend sees to it that an entry which is to be kept will be fetched again.
func (l *loads) attend(u *upstream, e *entry, now time.Duration) {
	switch {
	case e.absent() || e.passed != nil:
		if now-e.confirmed >= u.policy.TTL && !u.lacks(e.key.Name, now) && !l.watchedWhole(u, now) {
			u.warm.add(e.key.Name)
		}
	case e.fails == 0 && l.invalidated(u, e):
		u.warm.add(e.key.Name)
	case e.due.Load() == 0 && u.renews(e):
		l.fills.refresher.schedule(u, e.key)
	}
}

func (l *loads) invalidated(u *upstream, e *entry) bool {
	l.updateMark(u, e)
	return e.mode() > registry.ModeNone
}

// warmAgainAfter returns how long a name rests that memory did not keep. If there
// is no room, it is fetched only so often that its entry on disk stays usable.
func (l *loads) warmAgainAfter(u *upstream, try warmTry, room bool) time.Duration {
	longest := max(u.policy.StaleIfError/2, u.policy.TTL)
	switch {
	case room:
		return retry.Backoff{Min: u.warmEvery(), Max: longest}.After(try.again + 1)
	case l.disk != nil:
		return longest
	}
	return longAgo
}
