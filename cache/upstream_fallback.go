package cache

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// A long TTL rests on a watch or a feed that reports changes. While nobody
// follows a name, its entry has Policy.FallbackTTL instead, so the node polls.
// The entry keeps that TTL until it is fetched again, because it may have missed
// a change.

const (
	defaultFallbackTTL = 5 * time.Second
	forever            = time.Duration(math.MaxInt64)
)

func (u *upstream) fallbackTTL() time.Duration {
	return cmp.Or(u.policy.FallbackTTL, defaultFallbackTTL)
}

// unfollowed reports whether a watch or a feed that should follow a name does not.
func (u *upstream) unfollowed(name string) bool {
	if u.lapsedFeed.Load() != nil {
		return true
	}
	if !u.watched() {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.needs.short == 0 {
		return false
	}
	n := u.needs.byName[u.watchedName(name)]
	return n != nil && n.short
}

// shortenName shortens the freshness of the entry that is held of a name.
func (ws *watches) shortenName(u *upstream, name string) {
	key := registry.Key{Registry: u.Name, Name: name}
	if ws.shortenEntry(u, key, forever) {
		ws.notices.changed(key, 0)
	}
}

// shortenAll does so for the entries of some registries that were confirmed
// before a cache time.
func (ws *watches) shortenAll(registries map[string]bool, before time.Duration) {
	ws.order.Lock() // an entry that is being stored with the long TTL is in memory after this
	us, shortened := ws.ups.Load(), map[string]bool{}
	for _, u := range us.all {
		if registries[u.Name] {
			ws.voidReceiptsLocked(u)
		}
	}
	ws.order.Unlock()
	for e := range ws.mem.all() {
		if ws.ctx.Err() != nil {
			return
		}
		if u := us.byName[e.key.Registry]; u != nil && registries[u.Name] && ws.shortenEntry(u, e.key, before) {
			shortened[u.Name] = true
		}
	}
	for name := range shortened { // the caches of clients were told the long TTL
		ws.notices.add(registry.Notice{Selector: registry.Selector{Key: registry.Key{Registry: name}}})
	}
}

func (ws *watches) shortenEntry(u *upstream, key registry.Key, before time.Duration) (shortened bool) {
	ws.order.Lock()
	defer ws.order.Unlock()
	held := ws.mem.peek(key)
	if !held.known() || held.flags.Load()&unfollowed != 0 || held.confirmedAt() >= before {
		return false
	}
	n := held.clone()
	n.flags.Or(unfollowed)
	u.setWindows(n)
	shortened = n.windows.Fresh < held.windows.Fresh
	if n.fails == 0 && !n.unsettled() && n.nextTry > 0 {
		n.ownReasons()
		n.nextTry = 0 // that was the end of the long TTL
	}
	ws.entries.putLocked(n)
	ws.refresher.scheduleLocked(u, outcome{entry: n, stored: true})
	return shortened
}

// feedLeases say who follows the feeds of this node.
type feedLeases struct {
	mu     sync.Mutex // protects the fields below
	list   []duty.Lease
	lapsed map[string]time.Duration // by the names of feeds: the cache time since which their leases are not alive
}

// SetFeeds tells the cache who follows the feeds. The freshness of a registry is
// shortened while the lease of one of its feeds is not alive. The list belongs
// to the cache.
func (c *Cache) SetFeeds(list []duty.Lease) {
	fl := &c.watches.feeds
	fl.mu.Lock()
	lapsed := map[string]time.Duration{}
	for _, l := range list {
		if !l.Alive {
			lapsed[l.Feed] = cmp.Or(fl.lapsed[l.Feed], c.now(), 1)
		}
	}
	fl.list, fl.lapsed = list, lapsed
	fl.noteDownLocked(c.ups.Load())
	fl.mu.Unlock()
	c.watches.wakeSettler()
}

// noteDownLocked notes in each registry whether one of its feeds is not alive.
func (fl *feedLeases) noteDownLocked(us *upstreams) {
	for _, u := range us.all {
		u.feedDown.Store(slices.ContainsFunc(fl.list, func(l duty.Lease) bool { return !l.Alive && concerns(&l, us, u) }))
	}
}

// of returns the leases of the feeds that are about a registry.
func (fl *feedLeases) of(us *upstreams, u *upstream) []duty.Lease {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(fl.list), func(l duty.Lease) bool { return !concerns(&l, us, u) })
}

func concerns(l *duty.Lease, us *upstreams, u *upstream) bool {
	return us.selects(registry.Selector{Key: registry.Key{Registry: l.Registry}}, u)
}

// judgeFeeds notes in each registry whether nobody follows one of its feeds. It
// returns those for which that is new, and whether it may soon be for others.
func (ws *watches) judgeFeeds(us *upstreams, now time.Duration) (lost map[string]bool, soon bool) {
	fl := &ws.feeds
	fl.mu.Lock()
	defer fl.mu.Unlock()
	fl.noteDownLocked(us) // a reload may have replaced them
	var overdue []*duty.Lease
	for i := range fl.list {
		if since, ok := fl.lapsed[fl.list[i].Feed]; ok && now-since >= followWithin {
			overdue = append(overdue, &fl.list[i])
		} else {
			soon = soon || ok
		}
	}
	lost = map[string]bool{}
	for _, u := range us.all {
		i := slices.IndexFunc(overdue, func(l *duty.Lease) bool { return concerns(l, us, u) })
		if i < 0 || u.merges() {
			u.lapsedFeed.Store(nil)
		} else if u.lapsedFeed.Swap(overdue[i]) == nil {
			lost[u.Name] = true
		}
	}
	return lost, soon
}

// fallbackReason returns why the freshness of the registry, or of some of its
// names, is shortened, or "".
func (u *upstream) fallbackReason() string {
	if l := u.lapsedFeed.Load(); l != nil {
		return fmt.Sprintf("feed %s does not bring all changes", l.Feed)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case u.needs.short == 0:
		return ""
	case u.can.WatchAll:
		return "its watch for changes does not work"
	}
	return fmt.Sprintf("the watch for changes does not work for %d of its names", u.needs.short)
}

// noteFallback notes when a registry falls back on polling, and when that ends.
func (ws *watches) noteFallback(u *upstream) {
	why := u.fallbackReason()
	switch was := u.fellBack.Swap(why != ""); {
	case why != "" && !was:
		ws.opts.Logger.Warn("changes do not arrive, so the node polls: answers are fresh for at most fallback_ttl", "registry", u.Name, "because", why, "fallback_ttl", u.fallbackTTL())
		if u.list.live.Load() {
			ws.recallAbsences(u)
		}
	case why == "" && was:
		ws.opts.Logger.Info("changes arrive again", "registry", u.Name)
	}
}
