package cache

import (
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ask"
)

// loadList asks for a list until it has one from after the parent's last news, and then
// closes done.
func (l *leaf) loadList(u *upstream, done chan struct{}, _ listCall) {
	defer close(done)
	list := &u.list
	for {
		news := u.heir.news.Load()
		pause := l.askParentForList(u, news)
		list.mu.Lock()
		if list.aged = pause > 0; list.aged {
			list.nextTry = l.now() + pause
		}
		again := u.heir.news.Load() != news && u.ctx.Err() == nil
		if !again {
			list.loading = nil
		}
		list.mu.Unlock()
		if !again {
			return
		}
	}
}

// askParentForList asks once. If it brings no fresh list, it returns the pause before the next try.
func (l *leaf) askParentForList(u *upstream, news uint64) (pause time.Duration) {
	held := u.list.newest.Load()
	q := ask.Question{Shape: u.heir.Shape, Holds: held != nil, AnyKey: u.can.AnyKey, Patience: min(u.fillBudget(), mostPatience)}
	q.Registry = u.Name
	if held != nil && held.copy != nil {
		q.Have = held.copy.digest
	}
	q.Proof = u.needsProof(l.now())
	a, err := l.ask(u.ctx, u, q)
	if err != nil || a.Same && q.Have == 0 {
		return u.policy.Recheck.Min
	}
	cp := &listCopy{fresh: !a.Stale, watchedUntil: a.Confirmed + a.Fresh, news: news, connection: a.Connection, carried: a.Carried}
	if a.Serve > 0 && !a.Stale {
		cp.provesUntil = a.Confirmed + a.Serve
	}
	if a.Same {
		a.Names, a.Tags = held.copy.names, held.copy.tags
	}
	cp.names, cp.tags, cp.digest = a.Names, a.Tags, listDigest(a.Names, a.Tags)
	u.heir.tags.Store(&a.Tags)
	u.heir.revision.Store(a.Revision)
	l.lists.noteTags(u, a.Confirmed)
	load := &listLoad{before: held, partial: a.Partial, stale: a.Stale, copy: cp}
	l.lists.storeList(u, slices.Clone(a.Names), load, a.Confirmed, a.AsOf)
	s := u.list.newest.Load()
	stored := s != nil && s.copy == cp
	if !stored || a.Stale && q.Holds {
		return u.policy.Recheck.Min
	}
	if a.AsOf < u.list.lastInvalidation.Load() {
		return firstAskAgain
	}
	return 0
}

// outdateList notes that the parent has another list, or may have. A list that is in use or kept is loaded at once.
func (l *leaf) outdateList(u *upstream) {
	u.heir.news.Add(1)
	u.list.mu.Lock()
	u.list.aged = false
	u.list.mu.Unlock()
	inUse := u.list.newest.Load() != nil && (l.listedWithin(u, u.policy.Idle) || l.subs.FollowsLists())
	if u.can.List && inUse || u.keepsList() {
		l.lists.loadFromSource(u.ctx, u, health.Node, 0)
	} else {
		l.subs.NotifyList(u.Name) // leaves of this node may hold it
	}
}

func (l *leaf) listedWithin(u *upstream, d time.Duration) bool {
	at := time.Duration(u.heir.listed.Load())
	return at != 0 && l.now()-at <= d
}

// renewLists keeps the lists that are in use fresh, until ctx ends.
func (l *leaf) renewLists(ctx context.Context) {
	const every, ahead = 500 * time.Millisecond, 2 * time.Second
	for retry.Sleep(ctx, every) == nil {
		for _, u := range l.ups.Load().all {
			s := u.list.newest.Load()
			if u.heir == nil || s == nil {
				continue
			}
			outdated := s.copy == nil || !s.copy.fresh || s.copy.news != u.heir.news.Load()
			soon := l.now() + max(ahead, l.travel()+every)
			forLists := l.listedWithin(u, u.policy.TTL) && (outdated || s.copy.watchedUntil < soon)
			forAbsences := u.needsProof(l.now()) && s.copy.hasProved() && s.copy.provesUntil < soon
			expired := outdated || s.copy.watchedUntil < l.now() // the parent tells of no outage, and tries only while it is asked
			forWatches := expired && l.subs.FollowsListOf(u.Name, u.Kind)
			if forLists || forAbsences || forWatches {
				l.lists.loadFromSource(ctx, u, health.Node, 0)
			}
		}
	}
}

// A lookup passes the registries that lack its name before it reaches the one that has it. So that it
// need not ask the parent for each absence, a leaf's list proves them for as long as the parent would
// call one fresh, and is renewed ahead while lookups rely on it.

// provesToLeaf returns how much longer the list proves absences to a leaf that gets the names which
// match patterns.
func (u *upstream) provesToLeaf(patterns []string, now time.Duration) time.Duration {
	left := min(u.listedAbsence(now).TTL, u.policy.NegativeTTL)
	mayLackSpelling := u.can.FoldCase && patterns != nil && !slices.Contains(patterns, "*")
	if mayLackSpelling || u.provingList(now) == nil || u.restricted() != nil {
		return 0
	}
	return left
}

func (cp *listCopy) hasProved() bool { return cp != nil && cp.provesUntil != 0 }

// vouchesFor reports whether the parent's word that a list proves absences still holds. cp may be nil.
func (h *heir) vouchesFor(cp *listCopy, now time.Duration) bool {
	return cp.hasProved() && now < cp.provesUntil && cp.news == h.news.Load()
}

// noteMiss notes that a lookup has found no record of a name in memory.
func (u *upstream) noteMiss(name string, now time.Duration) {
	if s := u.list.newest.Load(); s != nil && !s.has(name) {
		u.needProof(now)
	}
}

// needProof has a leaf renew its list ahead. One that it does not keep anyway would cross the link
// with each change.
func (u *upstream) needProof(now time.Duration) {
	if u.heir != nil && u.keepsList() {
		u.heir.missed.Store(int64(max(now, 1)))
	}
}

func (u *upstream) needsProof(now time.Duration) bool {
	at := time.Duration(u.heir.missed.Load())
	return at != 0 && now-at <= u.policy.TTL
}

// listRests reports whether a leaf need not ask for a list yet, because its parent tells of changes.
func (u *upstream) listRests(s *nameSnapshot, now time.Duration) bool {
	if u.heir == nil || s.copy == nil {
		return false
	}
	sound := s.copy.fresh && s.copy.news == u.heir.news.Load() && u.list.current()
	return sound && now < s.copy.watchedUntil+u.rest()
}
