package cache

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// A watch reports the new record of a name. A changed record takes the next position, because a fetch under
// way may have read the old content. If the record is older by the registry's own revision, the cache keeps
// its entry as stale and tells the other members, because the registry may have been restored.
//
// In a cluster, the owner logs the change as a soft invalidation, sends that to all members, and then pushes
// the new record.

// applyEvent applies one event of a watch, which rests on the given evidence.
func (ws *watches) applyEvent(w *watch, ev registry.Event, e registry.Evidence) {
	ws.stats.watchEvents.Add(1)
	if ofAll(ev) { // a failure confirms nothing
		w.lastError.note(w.up.failure(w.up.ctx, ev.Err))
		w.asOf, w.failed = ws.position(), true
		return
	}
	now := ws.now()
	r := reply{asked: now, received: now, watch: w}
	r.setAge(e, now)
	asOf := w.asOf
	endsRound := ev.Kind == registry.EventSynced || ev.Kind == registry.EventAlive
	if endsRound && w.up.polled && r.aged() { // the date of the poll tells which invalidations came before it
		w.roundAsOf = ws.place(w.up, &r, ws.position())
	} else if endsRound {
		w.roundAsOf = min(w.roundAsOf, ws.place(w.up, &r, asOf)) // also notes how far the source's copy has come
	}
	if e.Stale {
		w.calledStale.Store(true)
	}
	switch ev.Kind {
	case registry.EventUpsert, registry.EventDelete, registry.EventUnreadable:
		if !ws.applyToName(w, ev, r, asOf) {
			return
		}
	case registry.EventSynced:
		w.lastError.note(w.up.watchErrorOf(e))
		ws.endList(w, r, asOf, ev.Deliberate)
	case registry.EventAlive:
		w.lastError.note(w.up.watchErrorOf(e))
	}
	// A change of a poll, or one after a failure, says nothing of the other names, whose changes may follow.
	ofPoll := w.name == allNames && !e.Asked.IsZero()
	w.failed = w.failed && !endsRound
	confirmsAll := endsRound || !ofPoll && !w.failed
	if confirmsAll && w.synced.Load() > 0 {
		w.heardAt.Store(int64(r.confirmedAt()))
		w.calledStale.Store(e.Stale)
	}
	w.asOf = ws.position()
	if endsRound && w.synced.Load() > 0 {
		w.reports.confirm(w.roundAsOf)
		w.roundAsOf = w.asOf
	}
}

// applyToName applies an event about one name, and reports whether the watch
// follows that name. r has the times of the event.
func (ws *watches) applyToName(w *watch, ev registry.Event, r reply, asOf registry.Position) bool {
	u := w.up
	name, ok := u.reportedName(ev.Name)
	if !ok || w.name != allNames && name != w.name {
		return false
	}
	if ev.Record == nil || u.Kind == registry.KindService && len(ev.Record.Instances) == 0 {
		briefly, cancel := context.WithTimeout(u.ctx, readHangs)
		ws.entries.recall(briefly, u, name) // Policy.Empty also holds for a copy that only the disk has
		cancel()
	}
	if ev.Kind == registry.EventDelete {
		w.reports.noteGone(name, ws.clock)
		ws.storeDelete(name, ev.Deliberate, r, asOf)
		return true
	}
	if w.synced.Load() == 0 && ev.Record != nil && !w.reports.repeats(name) {
		asOf = ws.listedAsOf(w, registry.Key{Registry: u.Name, Name: name}, ev.Record.Tags, asOf)
	}
	w.reports.note(name, report{})
	if ev.Record != nil {
		ev.Err = u.check(ev.Record)
	}
	if r.rec = ev.Record; ev.Err != nil {
		ws.storeUnreadable(u, name, ev.Err)
	} else {
		ws.storeUpsert(u, name, r, asOf)
	}
	return true
}

// applyRepeat counts a name towards the list under way, as the last list had it. It returns false and does
// nothing if storing that record again would make a difference.
func (ws *watches) applyRepeat(w *watch, asked string) bool {
	name, ok := w.up.localName(asked)
	last := w.reports.standing(name)
	if !ok || last == (report{}) {
		return false
	}
	key := registry.Key{Registry: w.up.Name, Name: name}
	ws.order.Lock()
	held := ws.mem.peek(key)
	needless := held == nil && !ws.wantedLocked(w.up, key) || held.restsOn(w, last) && ws.modeOfLocked(held) == registry.ModeNone
	position := ws.gens.Position()
	ws.order.Unlock()
	if needless {
		w.reports.note(name, last)
		w.asOf = position // as after any event
	}
	return needless
}

// listedAsOf returns the position of a record in a watch's first list. After a hard
// invalidation it is that of the watch's beginning, so the old record does not come
// back. Other modes allow the probation to settle it, which saves a fetch for each name.
func (ws *watches) listedAsOf(w *watch, key registry.Key, tags []string, asOf registry.Position) registry.Position {
	ws.order.Lock()
	defer ws.order.Unlock()
	if ws.gens.WorstModeSince(key, tags, w.beganAsOf) == registry.ModeHard {
		return w.beganAsOf
	}
	return asOf
}

// ofAll reports whether an event says that something cannot be read which
// concerns no single name.
func ofAll(ev registry.Event) bool { return ev.Kind == registry.EventUnreadable && ev.Name == "" }

// endList is called when the watch has reported all names that exist. It
// handles the others as deleted. From now on, the watch is gap-free.
func (ws *watches) endList(w *watch, r reply, asOf registry.Position, deliberate bool) {
	u := w.up
	seen := w.reports.endList(ws.clock)
	deliberate = (deliberate || u.can.PushEmpty) && !r.evidence.Stale
	switch {
	case w.name != allNames:
		if _, ok := seen[w.name]; !ok {
			ws.storeDelete(w.name, deliberate, r, asOf)
		}
	default:
		u.dataErrors.forgetUnlisted(seen)
		for e := range ws.mem.all() {
			if _, ok := seen[e.key.Name]; !ok && e.key.Registry == u.Name && e.rec != nil {
				ws.storeDelete(e.key.Name, deliberate, r, asOf)
			}
		}
	}
	w.heardAt.Store(int64(r.confirmedAt()))
	if u.polled && w.synced.Load() == 0 && !r.evidence.Relayed { // it may have taken over the poll of a lookup
		w.began.Store(int64(r.confirmedAt()))
	}
	w.synced.Store(int64(max(r.received, 1)))
	if u.provesByWatch() {
		u.whole.Store(w)
	}
}

// storeUpsert stores a record that a watch saw, unless it is older than held. A
// changed record takes a position, so that a fetch which began before cannot
// bring the old content back.
func (ws *watches) storeUpsert(u *upstream, name string, r reply, asOf registry.Position) {
	w, rec := r.watch, r.rec
	if rec == nil {
		return
	}
	key := registry.Key{Registry: u.Name, Name: name}
	u.dataErrors.note(name, describeDataErrors(rec.DataErrors))
	defer u.dataErrors.note(name, describeDataErrors(rec.DataErrors)) // a fetch of the former record may end before this one is stored
	r.seal(u, key)
	if w != nil {
		w.reports.note(name, report{r.hash, rec.Revision.Order})
	}
	ws.order.Lock()
	held := ws.mem.peek(key)
	if ws.retiredLocked(u) {
		ws.order.Unlock()
		return
	}
	asOf, _ = ws.asOfLocked(u, key, rec.Tags, &r, asOf)
	watchesAll := w != nil && w.name == allNames
	if held == nil && watchesAll && !ws.wantedLocked(u, key) {
		if ws.peers.isNewsLocked(w, nil) {
			ws.takeChangeLocked(key, rec.Tags, rec.Revision, asOf)
			if rec.Deliberate && len(rec.Instances) == 0 {
				ws.peers.noteDeletionLocked(key)
			}
		}
		ws.order.Unlock()
		ws.noteUnheld(w, key)
		return // nobody has asked for the name on this node, and a lookup would fetch it
	}
	holdsRecord := held != nil && held.rec != nil
	changed := !holdsRecord || held.rec.Hash() != r.hash
	if u.polled && !changed && ws.modeOfLocked(held) == registry.ModeNone { // a later poll has found the same
		asOf = max(asOf, held.asOf)
	}
	_, why := ws.decideLocked(u, key, held, &r, nil, asOf)
	// An older state counts if a watch reports it: the registry may have been restored,
	// and the other nodes would not hear of that.
	late := w == nil && why == precedence.LowerRevision
	if !late && (changed || ws.peers.isNewsLocked(w, held)) {
		r.ownChange = !changed && ws.modeOfLocked(held) == registry.ModeNone
		asOf = ws.takeChangeLocked(key, rec.Tags, rec.Revision, asOf)
	}
	out := ws.entries.storeLocked(u, key, held, r, nil, asOf)
	ws.refresher.scheduleLocked(u, out)
	if changed && !out.stored {
		ws.contradictLocked(held, false)
	}
	ws.entries.makeRoomLocked(u, held, out)
	ws.order.Unlock()
	ws.announce(u, key, held, out)
	if held == nil && watchesAll { // announce takes a first entry for no change
		ws.noteUnheld(w, key)
	}
}

// wantedLocked reports whether a name is to be stored although memory has no entry of it.
func (ws *watches) wantedLocked(u *upstream, key registry.Key) bool {
	awaited := ws.flights[key] != nil || ws.subs.Follows(key)
	return awaited || u.keeps(key.Name)
}

// noteUnheld tells the caches of clients of a change to a name that this node
// does not hold. What a watch says until it is synced need not be a change.
func (ws *watches) noteUnheld(w *watch, key registry.Key) {
	if w != nil && w.synced.Load() > 0 {
		ws.notices.changed(key, 0)
	}
}

// takeChangeLocked takes a position for a change that a watch saw. It returns
// the position to store with the new content. That is asOf if an invalidation
// since then covers the content, because the watch may have read it before the
// invalidation.
func (ws *watches) takeChangeLocked(key registry.Key, tags []string, seen registry.Revision, asOf registry.Position) registry.Position {
	covered := ws.gens.WorstModeSince(key, tags, asOf) > registry.ModeNone
	position := ws.fills.noteChangeLocked(key, seen)
	if covered {
		return asOf
	}
	return position
}

// contradictLocked handles an entry about which a watch said something else,
// which could not be stored. The watch no longer confirms the entry, so the
// next lookup fetches it.
func (ws *watches) contradictLocked(held *entry, deleted bool) {
	if held == nil || ws.mem.peek(held.key) != held {
		return
	}
	n := held.unconfirmed()
	n.deleted = n.deleted || deleted
	n.raise(registry.ModeSoft)
	ws.entries.putLocked(n)
	ws.notices.changed(held.key, 0)
}

// storeUnreadable handles a name whose data in the registry cannot be read. The
// entry that is held stays, as stale.
func (ws *watches) storeUnreadable(u *upstream, name string, err error) {
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok {
		err = up.Err
	}
	u.dataErrors.note(name, health.Clip(err.Error()))
	ws.order.Lock()
	defer ws.order.Unlock()
	held := ws.mem.peek(registry.Key{Registry: u.Name, Name: name})
	if held == nil || held.rec == nil || ws.retiredLocked(u) {
		return
	}
	// An entry that is stale already still has to lose its watch, whose signs of
	// life would renew its age.
	if held.watch != nil || held.mode() == registry.ModeNone {
		ws.contradictLocked(held, false)
	}
}

// storeDelete handles a name that a watch no longer sees. If the deletion was
// not deliberate, it must be confirmed like an empty answer.
func (ws *watches) storeDelete(name string, deliberate bool, r reply, asOf registry.Position) {
	w, u := r.watch, r.watch.up
	key := registry.Key{Registry: u.Name, Name: name}
	u.dataErrors.note(name, "")
	ws.order.Lock()
	held := ws.mem.peek(key)
	if ws.retiredLocked(u) {
		ws.order.Unlock()
		return
	}
	asOf, _ = ws.asOfLocked(u, key, nil, &r, asOf)
	if held == nil || held.rec == nil {
		if ws.flights[key] != nil || ws.peers.isNewsLocked(w, held) {
			ws.takeChangeLocked(key, nil, registry.Revision{}, asOf) // the flight may have read the deleted record
			if deliberate {
				ws.peers.noteDeletionLocked(key)
			}
		}
		mayBeOnDisk := held == nil || !held.known()
		if d := ws.entries.disk; d != nil && deliberate && mayBeOnDisk {
			ws.endings.noteReplacedLocked(key, nil)
			d.withdrawLocked(key, &withdrawal{certain: true})
		}
		ws.order.Unlock()
		ws.noteUnheld(w, key)
		return
	}
	if r.evidence.Stale && !deliberate { // see errUnproven
		ws.contradictLocked(held, false)
		ws.order.Unlock()
		return
	}
	asOf = ws.takeChangeLocked(key, held.rec.Tags, registry.Revision{}, asOf)
	if deliberate {
		ws.peers.noteDeletionLocked(key)
	}
	r.absent, r.deliberate = true, deliberate
	out := ws.entries.storeLocked(u, key, held, r, nil, asOf)
	ws.refresher.scheduleLocked(u, out)
	if !out.stored {
		ws.contradictLocked(held, deliberate)
	}
	ws.order.Unlock()
	ws.announce(u, key, held, out)
	// The entry notes a deliberate deletion, so the next absence is believed at once. A watch that has
	// just begun has not seen how the name went, but a lookup may find that out.
	unseen := w.synced.Load() == 0 && out.result == "kept" && out.entry.empties == 1
	if deliberate && !out.stored || unseen {
		ws.fills.fetchSoon(u, name, mustFetch)
	}
}

// announce tells subscribers and the refresher what became of a reply. If the
// entry has a record, it also begins to watch the name.
func (ws *watches) announce(u *upstream, key registry.Key, held *entry, out outcome) {
	if !out.stored {
		ws.refresher.scheduleAgain(u, key, out.err)
		return
	}
	if held == nil || held.index != out.entry.index {
		ws.subs.Notify(out.entry.key)
		if held != nil { // otherwise this need not be a change
			ws.notices.changed(out.entry.key, out.entry.index)
		}
		existed, exists := held != nil && held.rec != nil, out.entry.rec != nil
		if existed != exists {
			ws.lists.noteExistence(u, out.entry.key.Name, exists)
		}
		u.noteSighting(out.entry)
	}
	probeMayAsk := !u.needsClient(key.Name) && !u.excludes(key.Name)
	if out.err == nil && probeMayAsk && !isMarker(out.entry.rec) {
		u.observe(ws.now(), health.Answered{Name: out.entry.key.Name})
	}
	if out.entry.rec != nil {
		ws.watchName(u, out.entry)
	}
}

// withdrawLocked has the other nodes told that the registry has withdrawn what
// they may hold of a key. With verify, that is a deletion. It returns the position of the answer that said so.
func (ws *watches) withdrawLocked(key registry.Key, tags []string, asOf registry.Position, m registry.Mode) registry.Position {
	if ws.cluster == nil {
		return asOf
	}
	asOf = ws.takeChangeLocked(key, tags, registry.Revision{}, asOf)
	if m == registry.ModeVerify {
		ws.peers.noteDeletionLocked(key)
	} else {
		ws.peers.noteModeLocked(m)
	}
	return asOf
}

// A long TTL rests on a watch or a feed that reports changes. While nobody
// follows a name, its entry has Policy.FallbackTTL instead, so the node polls.
// The entry keeps that TTL until it is fetched again, because it may have missed
// a change.

const (
	defaultFallbackTTL = 5 * time.Second
	forever            = time.Duration(math.MaxInt64)
)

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
			ws.voidGhostsLocked(u)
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
	list   []ownership.Lease
	lapsed map[string]time.Duration // by the names of feeds: the cache time since which their leases are not alive
}

// SetFeeds tells the cache who follows the feeds. The freshness of a registry is
// shortened while the lease of one of its feeds is not alive. The list belongs
// to the cache.
func (c *Cache) SetFeeds(list []ownership.Lease) {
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
		u.feedDown.Store(slices.ContainsFunc(fl.list, func(l ownership.Lease) bool { return !l.Alive && concerns(&l, us, u) }))
	}
}

// of returns the leases of the feeds that are about a registry.
func (fl *feedLeases) of(us *upstreams, u *upstream) []ownership.Lease {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(fl.list), func(l ownership.Lease) bool { return !concerns(&l, us, u) })
}

func concerns(l *ownership.Lease, us *upstreams, u *upstream) bool {
	return us.selects(registry.Selector{Key: registry.Key{Registry: l.Registry}}, u)
}

// judgeFeeds notes in each registry whether nobody follows one of its feeds. It
// returns those for which that is new, and whether it may soon be for others.
func (ws *watches) judgeFeeds(us *upstreams, now time.Duration) (lost map[string]bool, soon bool) {
	fl := &ws.feeds
	fl.mu.Lock()
	defer fl.mu.Unlock()
	fl.noteDownLocked(us) // a reload may have replaced them
	var overdue []*ownership.Lease
	for i := range fl.list {
		if since, ok := fl.lapsed[fl.list[i].Feed]; ok && now-since >= followWithin {
			overdue = append(overdue, &fl.list[i])
		} else {
			soon = soon || ok
		}
	}
	lost = map[string]bool{}
	for _, u := range us.all {
		i := slices.IndexFunc(overdue, func(l *ownership.Lease) bool { return concerns(l, us, u) })
		if i < 0 || u.merges() {
			u.lapsedFeed.Store(nil)
		} else if u.lapsedFeed.Swap(overdue[i]) == nil {
			lost[u.Name] = true
		}
	}
	return lost, soon
}

// leases returns who follows the changes of a name.
func (ws *watches) leases(u *upstream, name string, now time.Duration) []ownership.Lease {
	list := ws.feeds.of(ws.ups.Load(), u)
	name = u.watchedName(name)
	u.mu.Lock()
	defer u.mu.Unlock()
	n := u.needs.byName[name]
	if n == nil {
		return list
	}
	l := ownership.Lease{Node: ws.opts.Node}
	best, trouble := u.watches[name].progress(now)
	if owner, ok := ws.peers.table().Registry(u.Name).Owner(name); ok && owner.Watches && !ws.peers.owns(u, name) {
		if theirs, why := n.progressOf(owner); theirs > best || u.watches[name] == nil {
			best, trouble, l.Node = theirs, why, owner.Node
		}
	}
	if best == watchFails && trouble == "" && l.Node == ws.opts.Node {
		trouble = u.unreached()
	}
	l.Alive, l.Trouble = best == watchWorks, trouble
	return slices.Insert(list, 0, l)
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
