package cache

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/retry"
	"github.com/edgecache/edgecache/registry"
)

// lists load and follow the lists of names that registries have.
type lists struct {
	*core
	fills *fills
}

// A nameList is the list of names of one registry.
type nameList struct {
	newest           atomic.Pointer[nameSnapshot] // nil: there was no list yet
	heardAt          atomic.Int64                 // cache time of the last sign of life of the watch that follows the list
	live             atomic.Bool                  // that watch is gap-free
	ailment          ailment                      // what is wrong with that watch
	interval         time.Duration                // how long that watch counts as live after its last sign of life
	lastInvalidation atomicPosition               // the position of the newest invalidation that concerns the registry
	listedAsOf       atomicPosition               // the position before the newest list was asked for

	mu           sync.Mutex    // protects the fields below
	loading      chan struct{} // closed when the load under way ends; nil: there is none
	empties      int           // how many empty lists in a row came, against which the old one is kept
	since        time.Duration // when the first of them came
	nextTry      time.Duration
	fails        int
	aged         bool   // the newest list was an old copy already, and the source would give the same one again
	changedIndex uint64 // when a name last appeared or vanished, in a registry that cannot list
}

// A nameSnapshot is one list. It never changes.
type nameSnapshot struct {
	partial   bool     // the registry may have further names
	restored  bool     // it comes from before a restart, and the registry has not confirmed it
	foldCase  bool     // set holds the names in lower case
	names     []string // in byte order
	set       map[string]struct{}
	index     uint64
	confirmed time.Duration
}

// lacks reports whether the list proves that a name does not exist. It must be
// complete, and a live watch must follow it.
func (l *nameList) lacks(name string, now time.Duration) bool {
	if !l.live.Load() || l.lastInvalidation.Load() > l.listedAsOf.Load() || now-time.Duration(l.heardAt.Load()) > l.interval {
		return false
	}
	s := l.newest.Load()
	return s != nil && !s.partial && !s.has(name)
}

// lacks does the same, but a list that may hide names from this node's
// credentials proves nothing.
func (u *upstream) lacks(name string, now time.Duration) bool {
	return u.list.lacks(name, now) && u.restriction() == ""
}

// restriction returns why the list may lack names that exist, or "".
func (u *upstream) restriction() string {
	if l, ok := u.Source.(registry.RestrictedLister); ok {
		if err := l.Restricted(); err != nil {
			return clipped(err.Error())
		}
	}
	return ""
}

// left returns how much longer the list proves anything, if the watch gives no
// further sign of life.
func (l *nameList) left(now time.Duration) time.Duration {
	return time.Duration(l.heardAt.Load()) + l.interval - now
}

func (s *nameSnapshot) setNames(names []string) {
	s.names, s.set = names, make(map[string]struct{}, len(names))
	for _, name := range names {
		if s.foldCase {
			name = strings.ToLower(name)
		}
		s.set[name] = struct{}{}
	}
}

func (s *nameSnapshot) has(name string) bool {
	if s.foldCase {
		name = strings.ToLower(name)
	}
	_, ok := s.set[name]
	return ok
}

// listInterval is the least value of nameList.interval.
const listInterval = 2 * time.Minute

// listed returns the newest list that came since the start, or nil.
func (l *nameList) listed() *nameSnapshot {
	if s := l.newest.Load(); s != nil && !s.restored {
		return s
	}
	return nil
}

func (l *nameList) indexNow() uint64 {
	if s := l.newest.Load(); s != nil {
		return s.index
	}
	return 0
}

// age returns how old the list is, and whether it is fresh.
func (l *nameList) age(s *nameSnapshot, ttl, now time.Duration) (time.Duration, bool) {
	confirmedAt := s.confirmed
	live := l.live.Load() && now-time.Duration(l.heardAt.Load()) <= l.interval
	if live {
		confirmedAt = max(confirmedAt, time.Duration(l.heardAt.Load()))
	}
	return max(now-confirmedAt, 0), (live || now-confirmedAt <= ttl) && !s.restored && l.lastInvalidation.Load() <= l.listedAsOf.Load()
}

// followList runs the watch of a registry's list until the cache closes or a
// reload replaces the registry.
func (ls *lists) followList(u *upstream) {
	watcher := u.Source.(registry.ListWatcher)
	for fails := 0; u.ctx.Err() == nil; {
		if in := u.guard.retryIn(ls.now()); in > 0 {
			if retry.Sleep(u.ctx, in+jittered(u.policy.Recheck.Min)) != nil {
				return
			}
		}
		if ok, _ := u.guard.allow(ls.now()); !ok {
			continue
		}
		asOf := ls.position()
		emit := func(names []string) {
			now := ls.now()
			fails = 0
			u.guard.heard(now)
			u.list.ailment.note(nil)
			u.list.heardAt.Store(int64(now))
			u.flaws.note(ofList, u.restriction())
			if names != nil {
				u.list.live.Store(ls.storeList(u, names, false, now, asOf))
			}
			asOf = ls.position()
		}
		_, err := callSource(ls.core, u, func() (struct{}, error) { return struct{}{}, watcher.WatchList(u.ctx, emit) })
		u.list.live.Store(false)
		if u.ctx.Err() != nil {
			return
		}
		fails++
		u.list.ailment.note(u.watchFailed(ls.now(), err))
		if retry.Sleep(u.ctx, backoff(u.policy.Recheck, fails)) != nil {
			return
		}
	}
}

// storeList stores a list, and reports whether it believes it. A partial list
// only adds names to those that are known, because it cannot prove that any is
// gone.
func (ls *lists) storeList(u *upstream, asked []string, partial bool, now time.Duration, asOf registry.Position) bool {
	names := u.localNames(asked)
	l := &u.list
	l.mu.Lock()
	old := l.newest.Load()
	if partial && old != nil {
		names = append(names, old.names...)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if old != nil && len(old.names) > 0 && len(names) == 0 && !u.can.PushEmpty && !l.emptyLocked(u.policy.Empty, now) {
		l.mu.Unlock()
		return false
	}
	l.empties = 0
	n := &nameSnapshot{partial: partial, foldCase: u.can.FoldCase, confirmed: now}
	changed := old == nil || !slices.Equal(old.names, names)
	if changed {
		n.setNames(names)
		n.index = ls.clock.Next(uint64(len(names)))
	} else {
		n.names, n.set, n.index = old.names, old.set, old.index
	}
	l.newest.Store(n)
	l.listedAsOf.Store(max(asOf, l.listedAsOf.Load()))
	l.mu.Unlock()
	if changed {
		ls.listChanged(u, old, n)
	}
	return true
}

// emptyLocked counts an empty list, and reports whether Policy.Empty says to
// believe it.
func (l *nameList) emptyLocked(e Empty, now time.Duration) bool {
	if l.empties == 0 {
		l.since = now
	}
	l.empties++
	l.nextTry = now + e.pause()
	return l.empties >= e.Confirm && now-l.since >= e.Grace
}

// listChanged handles a change of the list. It rechecks the names that appeared
// or vanished, and tells the clients that follow the list.
func (ls *lists) listChanged(u *upstream, old, n *nameSnapshot) {
	if old != nil {
		for _, name := range old.names {
			if !n.has(name) {
				ls.recheckName(u, name, true)
			}
		}
		for _, name := range n.names {
			if !old.has(name) {
				ls.recheckName(u, name, false)
			}
		}
	}
	ls.subs.notifyList(u.Name)
}

// recheckName handles a name that appeared in a list, or is gone from it. If
// the entry that is held says otherwise, it becomes stale and is fetched.
func (ls *lists) recheckName(u *upstream, name string, gone bool) {
	key := registry.Key{Registry: u.Name, Name: name}
	ls.order.Lock()
	held := ls.mem.peek(key)
	contradicted := held != nil && (held.rec != nil) == gone
	if contradicted || ls.flights[key] != nil {
		ls.fills.noteChangeLocked(key, registry.Revision{})
	}
	if contradicted {
		held.raise(registry.ModeSoft)
	}
	ls.order.Unlock()
	follows := ls.subs.follows(key)
	if contradicted && (follows || held.rec != nil) || held == nil && !gone && u.keeps() {
		ls.fills.fetchSoon(u, name, mustFetch)
	}
	if contradicted || held == nil {
		ls.notices.changed(key, 0)
	}
	if follows && !contradicted {
		ls.subs.notify(key)
	}
}

// loadList loads the list, unless a load is under way, and waits for that until
// the given cache time.
func (ls *lists) loadList(ctx context.Context, u *upstream, until time.Duration) {
	l := &u.list
	l.mu.Lock()
	done, begins := l.loading, l.loading == nil
	if begins && ls.now() < l.nextTry && (l.fails > 0 || l.empties > 0 || l.aged) {
		l.mu.Unlock()
		return
	}
	if begins {
		done = make(chan struct{})
		l.loading = done
	}
	l.mu.Unlock()
	if begins && !ls.spawn(func() { ls.runListLoad(u, done) }) {
		return // closed
	}
	ls.awaitDone(ctx, done, until)
}

func (ls *lists) runListLoad(u *upstream, done chan struct{}) {
	l := &u.list
	asOf := ls.position()
	asked := ls.now()
	names, age, partial, err := ls.askList(u)
	l.mu.Lock()
	l.loading = nil
	if err != nil {
		l.fails++
		l.nextTry = ls.now() + max(backoff(u.policy.Recheck, l.fails), err.RetryAfter)
	} else {
		l.fails = 0
		if l.aged = age > u.policy.TTL; l.aged {
			l.nextTry = ls.now() + u.policy.TTL
		}
	}
	l.mu.Unlock()
	if err == nil {
		if age > 0 {
			ls.order.Lock()
			asOf = u.invalidations.asOf(asked-age, asOf)
			ls.order.Unlock()
		}
		ls.storeList(u, names, partial, asked-age, asOf)
	}
	close(done)
}

// askList makes one call for the list, if the guard allows it. It also returns
// how old the list was already when it came.
func (ls *lists) askList(u *upstream) (names []string, age time.Duration, partial bool, up *registry.UpstreamError) {
	if up := ls.fills.awaitCall(ls.ctx, u, &turn{}, u.fillBudget); up != nil {
		return nil, 0, false, up
	}
	ctx, cancel := context.WithTimeout(ls.ctx, u.Timeout)
	defer cancel()
	ctx, said := registry.Aging(ctx)
	if u.list.lastInvalidation.Load() > u.list.listedAsOf.Load() {
		ctx = ls.readThrough(ctx, u, 0)
	}
	names, err := callSource(ls.core, u, func() ([]string, error) { return u.Source.(registry.Lister).List(ctx) })
	lacks := u.restriction()
	switch partial = errors.Is(err, registry.ErrIncomplete); {
	case partial:
		lacks = clipped(err.Error())
	case err != nil:
		up = u.failure(ctx, err)
	}
	u.flaws.note(ofList, lacks)
	u.guard.done(ls.now(), "", up)
	return names, said(), partial, up
}
