package cache

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// The lists are loaded from their sources or from peers, and followed by watches.

// lists load and follow the lists of names that registries have.
type lists struct {
	*core
	fills *fills
}

// followList runs the watch of a registry's list until the cache closes or a
// reload replaces the registry.
func (ls *lists) followList(u *upstream) {
	watcher := u.Source.(registry.ListWatcher)
	var backoff health.Backoff
	for ls.awaitWatchTurn(u.ctx, u, backoff) {
		asOf := ls.position()
		call, meter := registry.MeterAge(u.pacingAll(shared.WithUse(u.ctx, ls.subs.FollowsLists), &ratelimit.Ticket{}))
		var last []string
		emit := func(names []string) {
			now := ls.now()
			r := reply{asked: now, received: now}
			r.setAge(meter.Take(), now)
			asOf = ls.place(u, &r, asOf)
			backoff = health.Backoff{}
			u.observe(now, health.Alive{})
			u.list.lastError.note(nil)
			u.list.doubted.Store(false)
			if wasStale := u.list.calledStale.Swap(r.evidence.Stale); wasStale && !r.evidence.Stale && names == nil {
				names = last // only now does it prove that the other names are gone
			}
			if names == nil && u.list.loadedBy(r.confirmedAt()) {
				names = last
			}
			u.dataErrors.note(ofList, u.restriction())
			ls.noteTags(u, r.confirmedAt())
			if names != nil {
				last = slices.Clone(names)
				u.list.live.Store(ls.storeList(u, u.localNames(names), nil, r.confirmedAt(), asOf))
			}
			u.list.heardAt.Store(int64(r.confirmedAt()))
			u.list.keepConfirmation()
			if u.restricted() == nil {
				u.dataErrors.forgetAbsent(func(name string) bool { return u.listLacks(name, now) })
			}
			asOf = ls.position()
		}
		_, err := callSource(ls.core, u, func() (struct{}, error) { return struct{}{}, watcher.WatchList(call, emit) })
		u.list.live.Store(false)
		if u.ctx.Err() != nil {
			return
		}
		failed := u.watchFailed(ls.now(), err)
		u.list.lastError.note(failed)
		backoff = u.health.BackOff(ls.now(), backoff, failed)
	}
}

// tryForFollowers does for the clients that follow a failing list what their polls would do. It
// returns how soon it has to be called again.
func (ls *lists) tryForFollowers(u *upstream, now time.Duration) (again time.Duration) {
	l := &u.list
	l.mu.Lock()
	fails, rested := l.backoff.Failures > 0 || l.lastError.String() != "", now-l.askedAt >= u.policy.Recheck.Min
	l.mu.Unlock()
	if !fails {
		return forever
	}
	if _, _, fresh := u.servableList(now); !fresh && rested && ls.subs.FollowsListOf(u.Name, u.Kind) {
		ls.loadList(u.ctx, u, health.Client, 0)
	}
	return health.Round
}

// noteExistence handles a name that has got a record, or has lost it.
func (ls *lists) noteExistence(u *upstream, name string, exists bool) {
	if !u.lists() {
		ls.noteNamesChanged(u)
		return
	}
	if !u.listsByWatch() {
		return
	}
	if s := u.list.newest.Load(); s == nil || s.has(name) == exists {
		return
	}
	u.list.missed.Store(&sighting{name: name, at: ls.now(), gone: !exists})
	if u.watchOf(allNames) != nil || ls.subs.FollowsLists() { // without the watch, a list has its price
		ls.loadList(u.ctx, u, health.Node, 0)
	}
}

// A listLoad is a call for the list that has succeeded.
type listLoad struct {
	before         *nameSnapshot // the newest list when the call began
	partial, stale bool
	copy           *listCopy // nil: the registry has answered, and not a peer
}

// overtakenBy reports whether the watch has brought s since the call began. The
// result of the call may be older then, and the watch would not repeat its own.
// Between two copies, undoneBy decides.
func (load *listLoad) overtakenBy(s *nameSnapshot) bool {
	if s == load.before || s.restored {
		return false
	}
	return load.copy == nil || s.copy == nil
}

// storeList stores a list, and reports whether it believes it. A partial or
// stale list only adds names to those that are known, because it cannot prove
// that any is gone. load is nil for a list of the watch. It keeps names.
func (ls *lists) storeList(u *upstream, names []string, load *listLoad, now time.Duration, asOf registry.Position) bool {
	l := &u.list
	l.mu.Lock()
	old, partial := l.newest.Load(), load != nil && load.partial
	if load != nil {
		mayBeOlder := load.copy != nil && !load.copy.follows(old)
		if load.overtakenBy(old) || mayBeOlder && u.undoneBy(old, names, load.copy.listed, now, asOf) {
			l.mu.Unlock()
			return false
		}
		l.calledStale.Store(load.stale)
	}
	if old != nil && old.reshaped { // it adds no names, and does not speak against an empty list
		old = nil
	}
	if (partial || l.calledStale.Load()) && old != nil {
		names = append(names, old.names...)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	emptied := old != nil && len(old.names) > 0 && len(names) == 0
	if emptied && !u.can.PushEmpty && !l.emptyLocked(u.policy.Empty, now) {
		l.mu.Unlock()
		return false
	}
	l.empties = 0
	n := &nameSnapshot{partial: partial, loaded: load != nil, foldCase: u.can.FoldCase, confirmed: now}
	changed := old == nil || !slices.Equal(old.names, names)
	if load != nil {
		n.copy = load.copy
	}
	if changed {
		n.setNames(names)
		n.index = ls.clock.Next(uint64(len(names)))
	} else {
		n.nameSet, n.index = old.nameSet, old.index
	}
	if !changed && n.copy != nil && !old.restored { // the peer's confirmation may be the older one
		n.confirmed = max(now, u.list.confirmedAt(old))
	}
	l.newest.Store(n)
	if load == nil {
		l.heardAt.Store(int64(now)) // after the old list has gone, and before clients are woken
	}
	l.listedAsOf.Store(max(asOf, l.listedAsOf.Load()))
	l.mu.Unlock()
	if changed {
		ls.listChanged(u, old, n)
	} else if n.peersTags() != old.peersTags() {
		ls.tagsChanged(u)
	}
	return true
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
	if old != nil && u.can.FoldCase {
		ls.recheckSpellings(u, old, n)
	}
	u.warm.lookSoon()
	ls.subs.NotifyList(u.Name)
}

// recheckName handles a name that appeared in a list, or is gone from it. If
// the entry that is held says otherwise, it becomes stale and is fetched.
func (ls *lists) recheckName(u *upstream, name string, gone bool) {
	key := registry.Key{Registry: u.Name, Name: name}
	ls.order.Lock()
	held := ls.mem.peek(key)
	if held == nil {
		ls.ghosts.doubtLocked(key)
	}
	if gone {
		ls.fills.disk.noteUnlistedLocked(u, name)
	}
	contradicted := held != nil && (held.rec != nil) == gone
	announced := u.ownersWatch.lease.Load() != nil && u.listsByWatch() // to the owner, an echo would be news
	if (contradicted || ls.flights[key] != nil) && !announced {
		ls.fills.noteChangeLocked(key, registry.Revision{})
	}
	if contradicted {
		held.raise(registry.ModeSoft)
		u.warm.noteChanged(name)
		ls.mem.changes.Add(1)
	}
	ls.order.Unlock()
	follows, news := ls.subs.Follows(key), contradicted || held == nil
	outdated := contradicted && (follows || held.rec != nil)
	goneFromDisk := gone && held == nil && u.warm.hasRecord(name)
	if goneFromDisk {
		u.warm.noteChanged(name)
		u.warm.urgent.add(name)
	} else if outdated {
		ls.fills.fetchSoon(u, name, mustFetch)
	} else if news && !gone && u.keeps(name) {
		u.warm.urgent.add(name)
	}
	if news {
		ls.notices.changed(key, 0)
	}
	if follows && !contradicted {
		ls.subs.Notify(key)
	}
}

// loadFromSource loads the list, unless a load is under way, and waits for that
// until the given cache time.
func (ls *lists) loadFromSource(ctx context.Context, u *upstream, caller health.Caller, until time.Duration) {
	l, now := &u.list, ls.now()
	l.mu.Lock()
	done, begins := l.loading, l.loading == nil
	lastHard := l.lastHard.Load()
	written := lastHard > l.askedAsOf // so the registry may be back
	gate := health.Go
	switch {
	case !begins || written:
	case (l.empties > 0 || l.aged) && now < l.nextTry:
		gate = health.Hold
	default:
		gate = u.health.Admit(now, health.Request{Caller: caller, Backoff: l.backoff})
	}
	switch gate {
	case health.Hold:
		l.mu.Unlock()
		return
	case health.TryBehind:
		until = now
	}
	if begins {
		done = make(chan struct{})
		l.loading, l.askedAsOf, l.askedAt = done, lastHard, now
	}
	if u.parentSource == nil { // a list that hangs must not hold up each caller for its whole minute
		until = min(until, l.askedAt+u.fillBudget()+u.Timeout)
	}
	l.mu.Unlock()
	if begins && !ls.spawn(func() { l.load(u, done, listCall{insists: written, try: gate.Tries()}) }) {
		return // closed
	}
	ls.awaitDone(ctx, done, until)
}

func (ls *lists) runListLoad(u *upstream, done chan struct{}, call listCall) {
	l := &u.list
	asOf := ls.position()
	before, ttl := l.newest.Load(), u.listTTL()
	if u.polled && u.watched() { // the next poll comes by itself
		ttl = max(ttl, l.interval)
	}
	invalidated := l.lastInvalidation.Load() > l.listedAsOf.Load()
	call.latest = invalidated
	r := ls.askList(u, call)
	// A cache in between that calls its list stale has tried already, and a replica
	// keeps itself as young as it can.
	mayHaveNewer := !invalidated && !r.evidence.Stale && !u.can.Replica
	if r.err == nil && r.age > ttl && mayHaveNewer {
		if latest := ls.askList(u, listCall{latest: true}); latest.err == nil {
			r = latest
		}
	}
	l.mu.Lock()
	l.loading = nil
	switch {
	case r.err != nil:
		l.failedAsOf.Store(l.askedAsOf)
		l.backoff = u.health.BackOff(ls.now(), l.backoff, r.err)
	case r.fromOwnCopy() && (r.evidence.Stale || u.can.Replica && r.age > ttl): // the registry behind that copy fails
		l.backoff, l.aged = u.backOffOld(ls.now(), l.backoff), false
	default:
		l.backoff = health.Backoff{}
		if l.aged = r.age > ttl; l.aged {
			l.nextTry = ls.now() + ttl
		} else if l.aged = r.evidence.Stale; l.aged {
			l.nextTry = ls.now() + u.policy.Recheck.Min
		}
	}
	l.mu.Unlock()
	if r.err == nil {
		ls.storeLoaded(u, &r, before, asOf)
	}
	close(done)
}

// storeLoaded stores the reply to a call that began at asOf, when before was the newest list.
func (ls *lists) storeLoaded(u *upstream, r *listReply, before *nameSnapshot, asOf registry.Position) {
	asOf = ls.place(u, &r.reply, asOf)
	ls.noteTags(u, r.confirmedAt())
	load := &listLoad{before: before, partial: r.incomplete, stale: r.evidence.Stale}
	ls.storeList(u, u.localNames(r.names), load, r.confirmedAt(), asOf)
}

// loadLatest loads the list for a caller who needs the registry's latest state. It shares
// no load, which may have begun too early. Another list that comes meanwhile takes its
// place, but may be older, so the registry is asked again if the two differ.
func (ls *lists) loadLatest(u *upstream) error {
	const tries = 3
	for range tries {
		asOf, before := ls.position(), u.list.newest.Load()
		r := ls.askList(u, listCall{latest: true})
		switch {
		case r.err != nil:
			return r.err
		case r.evidence.Stale:
			return errOldAnswer
		}
		names := slices.Compact(slices.Sorted(slices.Values(u.localNames(slices.Clone(r.names)))))
		ls.storeLoaded(u, &r, before, asOf)
		if s := u.list.newest.Load(); s == before || r.incomplete || slices.Equal(s.names, names) {
			return nil
		}
	}
	return errListChanges
}

// keepFormerList gives u the list of a predecessor with another shape, for the case of an outage.
func (ls *lists) keepFormerList(u, was *upstream) {
	old := was.list.newest.Load()
	if old == nil || !u.can.List || u.Kind != was.Kind {
		return
	}
	s := &nameSnapshot{restored: true, reshaped: true, partial: old.partial, foldCase: u.can.FoldCase, index: old.index, confirmed: was.list.confirmedAt(old)}
	s.setNames(ls.withoutDeleted(was, old))
	u.list.newest.Store(s)
}

var errListChanges = errors.New("the list of names has changed during each attempt to read it")

// A listReply is the result of one call for the list.
type listReply struct {
	reply
	names      []string
	incomplete bool
}

// A listCall says how to ask for the list.
type listCall struct {
	latest  bool // a cache in between is to give what the registry has now
	insists bool // the open breaker does not hold up the call
	try     bool // nor does it hold up a try, see [health.Try]
}

var errListOverdue = fmt.Errorf("the list of names has not come: %w", context.DeadlineExceeded)

// boundList returns the context of a call for the list, which gets a poll's time. An overdue
// call ends as soon as others fail, because it might hang on after the registry is back.
func (ls *lists) boundList(u *upstream) (context.Context, context.CancelFunc) {
	if u.can.Replica { // it answers from its copy when the time is over
		return context.WithTimeout(ls.ctx, u.Timeout)
	}
	if u.polled {
		return context.WithTimeout(ls.ctx, shared.PolledTime)
	}
	overdue := shared.Overdue(u.health.OverdueAfter(), time.Duration(u.list.took.Load()))
	if u.fails(ls.now()) {
		return context.WithTimeout(ls.ctx, overdue)
	}
	ctx, end := context.WithCancelCause(outbound.ExpectWithin(ls.ctx, overdue))
	ctx, cancel := context.WithTimeout(ctx, max(u.Timeout, shared.PollTime))
	ls.spawn(func() {
		for pause := overdue; retry.Sleep(ctx, pause) == nil; pause = u.Timeout / 4 {
			if u.fails(ls.now()) {
				end(errListOverdue)
			}
		}
	})
	return ctx, func() { cancel(); end(nil) }
}

// askList makes one call for the list, if the breaker allows it.
func (ls *lists) askList(u *upstream, call listCall) (r listReply) {
	r.asked, r.try = ls.now(), call.try
	r.err = ls.fills.awaitCall(ls.ctx, u, &ratelimit.Ticket{}, call.insists || call.try, u.fillBudget)
	if r.err != nil {
		return r
	}
	ctx, cancel := ls.boundList(u)
	defer cancel()
	ctx, meter := registry.MeterAge(u.pacing(ctx, &ratelimit.Ticket{}))
	if call.try {
		ctx = shared.Try(ctx)
	}
	if call.latest {
		ctx = ls.readThrough(ctx, u, r.asked-u.listTTL()/2)
	}
	names, err := callSource(ls.core, u, func() ([]string, error) { return u.Source.(registry.Lister).List(ctx) })
	r.names, r.received = names, ls.now()
	if err == nil {
		u.list.took.Store(int64(r.received - r.asked))
	} else if errors.Is(context.Cause(ctx), errListOverdue) && !errors.Is(err, registry.ErrIncomplete) {
		ctx, err = ls.ctx, &registry.UpstreamError{Timeout: true, Err: errListOverdue}
	}
	if u.list.declined.Store(errors.Is(err, errors.ErrUnsupported)); u.list.declined.Load() {
		r.incomplete = true
		u.observe(r.received, health.Unasked{})
		return r
	}
	r.setAge(meter.Read(), r.received)
	lacks := u.restriction()
	switch r.incomplete = errors.Is(err, registry.ErrIncomplete); {
	case r.incomplete:
		lacks = health.Clip(err.Error())
	case err != nil:
		r.err = u.failure(ctx, err)
	}
	u.dataErrors.note(ofList, lacks)
	u.observe(r.received, callOf("", &r.reply))
	return r
}

// A node that does not get a list from its registry takes a copy from a peer with
// the same fingerprint. A peer gives only what the registry has told it, and asks
// no other node on behalf of a peer, so no question can go round in a circle.

const (
	// pollPeerEvery is how often a node asks for a list that it cannot watch.
	pollPeerEvery = time.Second
	// peerWatchLasts is how long a peer's word that it watches a list counts.
	peerWatchLasts = 3 * pollPeerEvery
	// listTravels is the time that the pages of a list get, besides its load.
	listTravels = 10 * time.Second
)

// A listCopy is what is known of a list that came from a peer.
type listCopy struct {
	fresh        bool          // the peer called it so
	watchedUntil time.Duration // up to this cache time, the peer's watch confirms it
	listed       *tagSnapshot  // nil: the peer gave no tags

	// The fields below are those of a leaf.
	connection  uint64        // on which the list came
	news        uint64        // parentSource.news before it was asked for
	carried     time.Duration // as in the parent's answer
	provesUntil time.Duration // up to this cache time, it proves absences; 0: it never did
	names       []string
	tags        map[string][]string
	digest      uint64
}

// follows reports whether a parent has sent this list after s.
func (cp *listCopy) follows(s *nameSnapshot) bool {
	if s == nil || s.copy == nil {
		return false
	}
	return cp.connection != 0 && s.copy.connection == cp.connection
}

func (cp *listCopy) hasProved() bool { return cp != nil && cp.provesUntil != 0 }

// loadList gets the list from the registry or from a peer, and waits for that
// until the given cache time.
func (ls *lists) loadList(ctx context.Context, u *upstream, caller health.Caller, until time.Duration) {
	if u.list.newest.Load() == nil {
		ls.fills.peers.awaitOwner(ctx, u, allNames)
	}
	reaches := u.reaches()
	ofWatch := u.listsByWatch() && u.watched() && !u.declinesWatch()
	fromPeer := !reaches || ofWatch && ls.fills.peers.asksOwner(u, allNames)
	if fromPeer && ls.awaitCopy(ctx, u, until) {
		return
	}
	needed := caller != health.Node && u.list.newest.Load() == nil
	if !needed && (ls.fills.peers.pollsAtOwner(u) || ls.fills.peers.isJoining(u) && !ls.synced()) {
		return
	}
	ls.loadFromSource(ctx, u, caller, until)
	u.list.mu.Lock()
	failed := u.list.backoff.Failures > 0
	u.list.mu.Unlock()
	if reaches && failed { // it takes some seconds until the registry counts as lost
		ls.awaitCopy(ctx, u, until)
	}
}

// peerToAsk returns the peer to ask for a list. A source on this machine answers
// lookups by itself, and would not know the names of another's list.
func (ls *lists) peerToAsk(u *upstream) (member uint64, ok bool) {
	if ls.opts.Members == nil || u.private() || u.can.Replica {
		return 0, false
	}
	w, ok := ls.fills.peers.table().Registry(u.Name).Deputy(allNames)
	if !ok {
		return 0, false
	}
	return w.ID, true
}

// awaitCopy asks a peer for the list, unless that is under way, and waits until
// the given cache time. It returns false if no copy is to be expected.
func (ls *lists) awaitCopy(ctx context.Context, u *upstream, until time.Duration) bool {
	member, ok := ls.peerToAsk(u)
	if !ok {
		return false
	}
	l := &u.list
	refused := func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return ls.now() < l.nextCopy
	}
	if refused() {
		return false
	}
	l.mu.Lock()
	done, begins := l.copying, l.copying == nil
	if begins {
		done = make(chan struct{})
		l.copying = done
	}
	l.mu.Unlock()
	ask := func() {
		defer close(done)
		got := ls.copyList(u, member, false)
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.copying = nil; !got {
			l.nextCopy = ls.now() + pollPeerEvery
		}
	}
	if begins && !ls.spawn(ask) {
		return false // closed
	}
	ls.awaitDone(ctx, done, until)
	return !refused()
}

// followPeer stands in for the watch of a list, from when the registry is not
// reached until the registry gives a list again.
func (ls *lists) followPeer(u *upstream) {
	for retry.Sleep(u.ctx, pollPeerEvery) == nil {
		if s := u.list.newest.Load(); u.reaches() && (s == nil || s.copy == nil) {
			continue
		}
		if member, ok := ls.peerToAsk(u); ok {
			ls.copyList(u, member, true)
		}
	}
}

// copyList asks a member for the list, and reports whether it stored the answer.
func (ls *lists) copyList(u *upstream, member uint64, poll bool) bool {
	asked, held := ls.now(), u.list.newest.Load()
	r := ownership.ListRequest{Registry: u.Name, Fingerprint: u.fingerprint, Held: forever, Younger: u.listTTL() / 2,
		Watches: u.Watch && (u.can.WatchList || u.listsByWatch()), Poll: poll}
	if held != nil {
		r.Have = held.digest
		r.Held, _ = u.listAge(held, 0, asked)
		if u.list.misses(held) {
			r.Younger = min(r.Younger, asked-u.list.missed.Load().at)
		}
	}
	heldTags := u.tags.in(held)
	if heldTags != nil && heldTags.digest != 0 {
		r.HaveTags = heldTags.digest
	} else if u.listsTags() {
		r.HaveTags = ownership.NoTags
	}
	ctx, cancel := context.WithTimeout(u.ctx, u.fillBudget()+listTravels)
	defer cancel()
	list, asOf, ok := ls.opts.Members.FetchList(ctx, member, r)
	if list.Same && held != nil {
		list.Names = held.names
	} else if list.Same || slices.ContainsFunc(list.Names, func(name string) bool { return u.checkName(name) != nil }) {
		return false
	}
	cp := &listCopy{fresh: list.Fresh, listed: ls.copiedTags(&list, heldTags)}
	if r.Watches && list.Watched > 0 {
		cp.watchedUntil = asked + min(list.Watched, peerWatchLasts)
	}
	if !list.Fresh { // the peer may know of a write, but have a list from before it
		asOf = min(asOf, u.list.listedAsOf.Load())
	}
	return ok && ls.storeList(u, slices.Clone(list.Names), &listLoad{before: held, partial: list.Partial, copy: cp}, asked-list.Age, asOf)
}

// listFor returns the registry whose list a peer asks for, or nil if this node
// does not share it with that peer, or does not reach it.
func (ls *lists) listFor(r ownership.ListRequest) *upstream {
	u := ls.ups.Load().byName[r.Registry]
	if u == nil || u.fingerprint != r.Fingerprint {
		return nil
	}
	hasNames := u.can.List || u.wantsOnlyProof(r)
	if shares := hasNames && !u.merges() && !u.private(); !shares || !u.reaches() {
		return nil
	}
	return u
}

// FillList loads a list from the registry, unless this node has one that suits a
// peer's request.
func (c *Cache) FillList(ctx context.Context, r ownership.ListRequest) {
	u := c.lists.listFor(r)
	if u == nil {
		return
	}
	if _, ok := u.watchedList(r, c.now()); ok || u.wantsOnlyProof(r) {
		return
	}
	if list, ok := u.ownList(r, c.now()); ok {
		youngEnough := list.Age <= r.Younger || r.Watches && list.Watched > 0
		unchangedPoll := list.Same && r.Poll
		replacesHeld := list.Fresh && (list.Same || list.Age <= r.Held)
		if youngEnough && (unchangedPoll || replacesHeld) {
			return
		}
	}
	c.lists.loadFromSource(ctx, u, health.Node, c.now()+u.fillBudget())
}

// CopyList returns this node's list of a registry, for a peer. It does not wait.
// ok is false if there is none, or nothing that a poll could learn from it.
func (c *Cache) CopyList(r ownership.ListRequest) (list ownership.List, ok bool) {
	u := c.lists.listFor(r)
	if u == nil {
		return list, false
	}
	if list, ok = u.watchedList(r, c.now()); ok || u.wantsOnlyProof(r) {
		return list, ok
	}
	list, ok = u.ownList(r, c.now())
	noNews := r.Poll && list.Same && !list.Fresh
	return list, ok && !noNews
}
