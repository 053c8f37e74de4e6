package cache

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A leaf keeps its entries and lists current with few questions to its parent.

// A request for all services finds thousands of warm names at rest, and a question for each would
// fill a slow link. So the leaf asks about runs of names that follow each other in the list, with one
// digest of their records. If the parent has the same records, and all are fresh, it answers with the
// oldest confirmation and the earliest end of freshness. Any other run is asked for name by name.

const (
	// runLength is how many names share a question, and so how many one difference costs.
	runLength = 128
	// leastRevalidated is the number of keys below which a request asks for each.
	leastRevalidated = 8
)

// A batchRevalidation is the state of a request for many names.
type batchRevalidation struct {
	until time.Duration // from then on, it waits for the renewal of nothing that may be served
	many  bool          // it has so many keys that it gets warm ones confirmed in runs
}

type revalidationKey struct{}

// PrepareBatch prepares for a page of the keys that a request looks up, and returns the context for these
// lookups and for its lists. All its pages are one batch. On a leaf, they together wait for renewals
// no longer than timeout.
func (c *Cache) PrepareBatch(ctx context.Context, keys []registry.Key, began time.Time, timeout time.Duration) context.Context {
	elapsed := time.Since(began)
	start := c.now() - elapsed // rather too late than too early
	if len(keys) >= leastRevalidated {
		ctx = inBatch(ctx, start)
	}
	if !c.IsLeaf() {
		return ctx
	}
	s := batchRevalidation{until: start + timeout, many: len(keys) >= leastRevalidated}
	us, rounds := c.ups.Load(), map[*upstream]chan struct{}{}
	var single, inRuns []registry.Key
	for _, key := range keys {
		for _, u := range us.byName[key.Registry].listersIfAny() {
			key := registry.Key{Registry: u.Name, Name: key.Name}
			e := c.mem.peek(key)
			switch {
			case !s.confirmsInRuns(u, e):
				single = append(single, key)
			case c.evaluate(u, e, c.now()).State != freshness.Fresh:
				inRuns = append(inRuns, key)
				if rounds[u] == nil {
					rounds[u] = c.leaf.roundSince(u, start)
				}
			}
		}
	}
	c.prefetch(ctx, single)
	for u, done := range rounds {
		if c.leaf.awaitsRuns(u, s) {
			c.awaitDone(ctx, done, s.until)
		}
	}
	c.prefetch(ctx, slices.DeleteFunc(inRuns, func(key registry.Key) bool { return !c.leaf.awaitsRuns(us.byName[key.Registry], s) }))
	return context.WithValue(ctx, revalidationKey{}, s)
}

// awaitsRuns reports whether a batch revalidation still waits for the confirmation of names at rest.
func (l *leaf) awaitsRuns(u *upstream, s batchRevalidation) bool {
	return l.now() < s.until && l.synced() && u.policy.Verify > 0
}

// revalidationOf returns the batch revalidation that a context belongs to, or one that changes nothing.
func revalidationOf(ctx context.Context) batchRevalidation {
	if s, ok := ctx.Value(revalidationKey{}).(batchRevalidation); ok {
		return s
	}
	return batchRevalidation{until: forever}
}

// confirmsInRuns reports whether the batch revalidation leaves an entry at rest. e may be nil.
func (s batchRevalidation) confirmsInRuns(u *upstream, e *entry) bool {
	if !s.many || e.record() == nil {
		return false
	}
	list := u.list.newest.Load()
	return list != nil && len(list.names) > runLength && u.keeps(e.key.Name)
}

// A revalidationRound is the last confirmation of all runs of a registry.
type revalidationRound struct {
	mu    sync.Mutex // protects the fields below
	done  chan struct{}
	ended time.Duration // forever: it has not
}

// roundSince returns the end of a round that had not ended at a cache time, and begins it if there is none.
func (l *leaf) roundSince(u *upstream, since time.Duration) chan struct{} {
	w := &u.warm.round
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.done != nil && w.ended >= since {
		return w.done
	}
	done := make(chan struct{})
	w.done, w.ended = done, forever
	begun := l.spawn(func() {
		var runs sync.WaitGroup
		for run := range slices.Chunk(u.list.newest.Load().names, runLength) {
			runs.Go(func() { l.confirmRun(u.ctx, u, run[0], run[len(run)-1]) })
		}
		runs.Wait()
		w.mu.Lock()
		defer w.mu.Unlock()
		w.ended = l.now()
		close(done)
	})
	if !begun {
		close(done)
	}
	return done
}

// confirmRun has the parent confirm a run, unless all of it outlasts the question.
func (l *leaf) confirmRun(ctx context.Context, u *upstream, first, last string) {
	run, now, needed := l.heldRun(u, first, last), l.now(), l.travel()+lateAfter
	if !slices.ContainsFunc(run, func(e *entry) bool { return l.evaluate(u, e, now).TTL < needed }) {
		return
	}
	q := u.question(ctx, run[0].key)
	q.Through, q.Holds, q.Renews = run[len(run)-1].key.Name, true, true
	for _, e := range run {
		q.Have = mixRecord(q.Have, e.rec)
	}
	ctx, cancel := context.WithTimeout(ctx, keyTimeout)
	defer cancel()
	a, err := l.opts.Parent.Ask(ctx, q)
	if confirmed := err == nil && a.Same && !a.Stale; !confirmed {
		return
	}
	a.Confirmed = min(a.Confirmed, l.now())
	l.order.Lock()
	defer l.order.Unlock()
	for _, e := range run {
		if l.mem.peek(e.key) == e && !l.retiredLocked(u) {
			l.prolongLocked(u, e, &a)
		}
	}
}

// prolongLocked applies the confirmation of its run to an entry, if only its age speaks against that.
// The entry keeps its arrival, so that whatever the parent sends of the name replaces it.
func (l *leaf) prolongLocked(u *upstream, e *entry, a *ask.Answer) {
	e.raise(l.modeOfLocked(e))
	followed := !u.doubts(e) && e.arrival().Connection == a.Connection
	end := a.Confirmed + a.Fresh
	if !followed || e.partial || end <= e.confirmed+e.windows.Fresh {
		return
	}
	n, by, relay := e.clone(), *e.by, *e.relay
	if a.Confirmed > e.confirmed {
		n.confirmed, by.carried = a.Confirmed, a.Carried
	}
	w := &relay.Windows
	if w.Fresh = min(end-n.confirmed, w.Serve); w.Ends > 0 {
		w.Fresh = min(w.Fresh, w.Ends)
	}
	w.Revalidate = max(w.Revalidate, w.Fresh)
	n.by, n.relay, n.staleReasons = &by, &relay, &noReasons
	n.flags.Or(refreshBegun)
	u.setWindows(n)
	l.entries.replaceLocked(e, n)
}

// A parent pushes the answers that have changed, and tells of changes for which it has none.

// Pushed stores an answer that the parent has sent unasked, if this node holds the key, keeps it
// warm, is fetching it, or has a client that follows it.
func (c *Cache) Pushed(a ask.Answer) {
	u := c.ups.Load().byName[a.Registry]
	if !u.mayHold(a.Name) || u.parentSource == nil || u.parentSource.Shape != a.Shape {
		return
	}
	a.Confirmed = min(a.Confirmed, c.now())
	r := c.leaf.replyOfParent(u, &a, nil)
	r.pushed = true
	if r.err == nil { // while pushes keep its answers fresh, the leaf may never ask again
		u.observe(c.now(), health.Parent{Name: a.Name, Confirmed: a.Confirmed})
	}
	if refers(c.mirrors.offering(a.Key), mirror.BodyOf(r.rec).ID) { // the parent has finished the body that this leaf is reading
		return
	}
	var out outcome
	r = r.unlessCut(u, c.holdingOf(a.Key))
	usable := r.err == nil && !u.lacksBody(r.rec) // a body crosses the link only if a client wants it
	c.order.Lock()
	held := c.mem.peek(a.Key)
	awaited := c.awaitsLocked(a.Key, held)
	wanted := awaited || u.keeps(a.Name)
	if usable && wanted && !c.retiredLocked(u) {
		out = c.leaf.storeFromParentLocked(u, a.Key, held, r, a.AsOf)
		if c.disk != nil && !awaited {
			c.disk.outdateUnheldLocked(u, held, &r, nil, out)
		}
		c.refresher.scheduleLocked(u, out)
		c.entries.makeRoomLocked(u, held, out)
	}
	c.order.Unlock()
	if !out.stored {
		c.leaf.doubtName(u, a.Key)
		return
	}
	c.stats.copied.Add(1)
	lessFresh := held != nil && (a.Stale || out.entry.windows.Fresh < held.windows.Fresh)
	if held == nil || held.index == out.entry.index && lessFresh {
		c.notices.changed(a.Key, 0) // announce tells only of other content
	}
	c.watches.announce(u, a.Key, held, out)
}

// Heard acts on news from the parent.
func (c *Cache) Heard(n ask.News) {
	u := c.ups.Load().byName[n.Registry]
	switch {
	case n.Registry == "":
		c.leaf.recheck(nil)
	case u == nil || u.parentSource == nil || u.merges():
	case n.List:
		c.leaf.outdateList(u)
	case n.Name == "":
		c.leaf.recheck(u)
	default:
		c.leaf.doubtName(u, n.Key)
	}
}

// doubtName makes what is held of a key stale, because the parent has seen a change.
func (l *leaf) doubtName(u *upstream, key registry.Key) {
	l.order.Lock()
	l.ghosts.doubtLocked(key)
	if l.flights[key] != nil { // it may have got its answer already
		l.noteChangeLocked(key, registry.Revision{})
	}
	if held := l.mem.peek(key); held.known() {
		held.raise(registry.ModeSoft)
		l.mem.changes.Add(1)
		l.refresher.advanceLocked(held, l.now()+leastPause, l.now())
	}
	u.warm.noteChanged(key.Name)
	l.order.Unlock()
	l.notices.changed(key, 0)
	if l.subs.Follows(key) {
		l.subs.Notify(key)
	}
}

// pushWithin is how long a leaf waits for the push that follows a change, before it asks.
const pushWithin = 100 * time.Millisecond

// expectPushLocked has a leaf renew an entry for which a watch has seen a change, unless a
// push does. The push may have come before the invalidation, or from no parent at all.
func (l *leaf) expectPushLocked(key registry.Key) {
	if e := l.mem.peek(key); e != nil {
		l.refresher.advanceLocked(e, l.now()+pushWithin, l.now())
	}
}

// recheck has the parent asked again for all that is held. With only, the parent has shortened
// the freshness of that registry, or reaches it again. Without, the parent is new or has reloaded,
// and may not push what this node holds. Entries stay fresh for a moment then.
func (l *leaf) recheck(only *upstream) {
	us := l.ups.Load()
	concerns := func(u *upstream) bool { return u.parentSource != nil && (only == nil || u == only) }
	for _, u := range us.all {
		if !concerns(u) || u.merges() {
			continue
		}
		u.movedAt.Store(int64(l.now()) + 1)
		u.observe(l.now(), health.NewParent{})
		l.order.Lock()
		l.voidGhostsLocked(u)
		l.order.Unlock()
		l.outdateList(u)
		u.warm.lookSoon()
	}
	l.spawn(func() {
		for e := range l.mem.all() {
			if u := us.byName[e.key.Registry]; u != nil && concerns(u) && l.ctx.Err() == nil {
				l.recheckEntry(u, e.key, only == nil)
			}
		}
		told := registry.Selector{All: true}
		if only != nil {
			told = registry.Selector{Key: registry.Key{Registry: only.Name}}
		}
		l.notices.add(registry.Notice{Selector: told})
	})
}

func (l *leaf) recheckEntry(u *upstream, key registry.Key, grace bool) {
	l.order.Lock()
	defer l.order.Unlock()
	held, now := l.mem.peek(key), l.now()
	if held == nil {
		return
	}
	n := held.clone()
	n.flags.Or(refreshBegun)
	n.ownReasons()
	n.nextTry = now + leastPause
	cutoff := u.fallbackTTL()
	if grace {
		cutoff += now - n.confirmed
	}
	n.cutoff = min(cutoff, cmp.Or(n.cutoff, forever))
	u.setWindows(n)
	l.entries.replaceLocked(held, n)
	l.refresher.scheduleLocked(u, outcome{entry: n, stored: true})
}

// recordDigest is equal for records that a leaf need not be sent again. It is 0 for nil.
func recordDigest(rec *registry.Record) uint64 {
	if rec == nil {
		return 0
	}
	w := rec.Wishes
	sum := rec.Hash()
	for _, n := range [...]uint64{rec.Revision.Epoch, rec.Revision.Order, uint64(w.TTL), uint64(w.StaleWhileRevalidate), uint64(w.StaleIfError)} {
		sum = mix(sum, n)
	}
	if w.NoStore {
		sum = mix(sum, 1)
	}
	return mixText(sum, rec.Revision.Token) | 1
}

// listDigest is equal for lists that a leaf need not be sent again. It is never 0.
func listDigest(names []string, tags map[string][]string) (sum uint64) {
	for _, name := range names {
		sum = mixText(sum, name)
		of, ok := tags[name]
		for _, tag := range of {
			sum = mixText(sum, tag)
		}
		if ok {
			sum = mix(sum, uint64(len(of))+1)
		}
	}
	return sum | 1
}

func mixRecord(sum uint64, rec *registry.Record) uint64 {
	return mix(mixText(sum, rec.Key.Name), recordDigest(rec))
}

func mix(sum, n uint64) uint64 {
	sum = (sum ^ n) * 0x9e3779b97f4a7c15
	return sum ^ sum>>29
}

func mixText(sum uint64, text string) uint64 {
	for i := range len(text) {
		sum = mix(sum, uint64(text[i]))
	}
	return mix(sum, uint64(len(text))<<8)
}

// loadList asks for a list until it has one from after the parent's last news, and then
// closes done.
func (l *leaf) loadList(u *upstream, done chan struct{}, _ listCall) {
	defer close(done)
	list := &u.list
	for {
		news := u.parentSource.news.Load()
		pause := l.askParentForList(u, news)
		list.mu.Lock()
		if list.aged = pause > 0; list.aged {
			list.nextTry = l.now() + pause
		}
		again := u.parentSource.news.Load() != news && u.ctx.Err() == nil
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
	q := ask.Question{Shape: u.parentSource.Shape, Holds: held != nil, Timeout: min(u.fillBudget(), maxQuestionTimeout)}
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
	u.parentSource.tags.Store(&a.Tags)
	u.parentSource.revision.Store(a.Revision)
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
	u.parentSource.news.Add(1)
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
	at := time.Duration(u.parentSource.listed.Load())
	return at != 0 && l.now()-at <= d
}

// renewLists keeps the lists that are in use fresh, until ctx ends.
func (l *leaf) renewLists(ctx context.Context) {
	const every, ahead = 500 * time.Millisecond, 2 * time.Second
	for retry.Sleep(ctx, every) == nil {
		for _, u := range l.ups.Load().all {
			s := u.list.newest.Load()
			if u.parentSource == nil || s == nil {
				continue
			}
			outdated := s.copy == nil || !s.copy.fresh || s.copy.news != u.parentSource.news.Load()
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
