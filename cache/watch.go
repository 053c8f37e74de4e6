package cache

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/ownership"
	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// A watch follows one name of a registry, or all of them.
type watch struct {
	up     *upstream
	name   string // "": all names
	cancel context.CancelFunc

	heardAt   atomic.Int64 // cache time of the last sign of life
	synced    atomic.Int64 // the cache time since which the watch has missed no change; 0: it may miss some
	lastError watchError
	reports   reports
	began     atomic.Int64 // the cache time at which the watch last connected
	silent    atomic.Bool  // its sign of life is overdue
	doubted   atomic.Bool  // the registry hangs, see judgeSilentWatches

	usedUntil   atomic.Int64 // cache time up to which the name counts as in use, see withUse
	calledStale atomic.Bool  // a cache in between says that what the watch last saw is not fresh

	// Only the goroutine that runs the watch uses these.
	asOf      registry.Position // what the watch reports next may be older than an invalidation above this position
	beganAsOf registry.Position // the same for the first list, which the source may have read at once
	roundAsOf registry.Position // the same for all events up to the next sign of life
	failed    bool              // it has reported a failure, and no sign of life since
	announced int               // how many unchanged names the other nodes were told of, before the first complete list
}

// lastHeard returns the cache time of the last sign of life, which confirms all
// entries that the watch covers.
func (w *watch) lastHeard() time.Duration { return time.Duration(w.heardAt.Load()) }

// interval is the longest time between two signs of life of a watch that works.
func (w *watch) interval() time.Duration {
	if w.up.can.Interval > 0 {
		return w.up.can.Interval
	}
	return time.Minute
}

// live reports whether the watch is gap-free, and has given a sign of life
// within twice its interval.
func (w *watch) live(now time.Duration) bool {
	trusted := !w.doubted.Load() || w.up.health.Holds()
	return w.synced.Load() > 0 && now-w.lastHeard() <= 2*w.interval() && trusted
}

// left returns how much longer the watch counts as live, if it gives no further
// sign of life.
func (w *watch) left(now time.Duration) time.Duration { return w.lastHeard() + 2*w.interval() - now }

// syncedBefore reports whether the watch has missed no change since a cache
// time.
func (w *watch) syncedBefore(at time.Duration) bool {
	s := time.Duration(w.synced.Load())
	return s > 0 && s <= at
}

// startsWithin is how long the watch of a name counts as starting. Some never
// claim to be gap-free, and work all the same.
const startsWithin = 5 * time.Second

// progress returns how far the watch is, and why it fails. w may be nil.
func (w *watch) progress(now time.Duration) (p progress, trouble string) {
	if w == nil {
		return watchFails, ""
	}
	if trouble = w.lastError.String(); trouble != "" {
		return watchFails, trouble
	}
	since, synced := now-time.Duration(w.began.Load()), w.synced.Load() > 0
	syncOverdue := !synced && w.name == allNames && since > 2*w.interval()
	switch {
	case w.silent.Load(), syncOverdue && !w.up.declinesWatch():
		return watchFails, "the watch gives no sign of life"
	case w.doubted.Load():
		return watchFails, health.Hangs.Text
	case synced:
		return watchWorks, ""
	case !w.up.reaches():
		return watchFails, cmp.Or(w.up.unreached(), health.ErrPaused.Error())
	case w.name != allNames && since >= startsWithin, w.up.declinesWatch():
		return watchWorks, ""
	}
	return watchStarts, ""
}

// noteUse notes that a client has asked for the name that the watch follows. w may
// be nil.
func (w *watch) noteUse(now time.Duration) {
	// One store a second keeps the cache line shared.
	if w != nil && w.name != allNames && int64(now) >= w.usedUntil.Load()-int64(w.up.policy.Idle-time.Second) {
		w.usedUntil.Store(int64(now + w.up.policy.Idle))
	}
}

// provesFor returns how much longer the watch proves absences, if it gives no further sign of life.
// A negative time means that it proves none.
func (w *watch) provesFor(now time.Duration) time.Duration {
	if !w.live(now) || w.calledStale.Load() || w.lastError.String() != "" {
		return -1
	}
	return min(w.left(now), w.lastHeard()+w.up.proofLasts(listInterval)-now)
}

// confirmsReply reports whether the watch has seen all changes since the
// registry confirmed a reply. A source's own copy is the one that its watch
// keeps in step, so it is enough that the watch was gap-free when that was read.
func (w *watch) confirmsReply(r *reply) bool {
	if r.evidence.Stale || w.calledStale.Load() {
		return false
	}
	fromOtherCache := r.evidence.Relayed && !w.up.can.Replica
	return w.syncedBefore(r.asked) && (!fromOtherCache || w.syncedBefore(r.confirmedAt()))
}

// A watchError is the reason why a watch cannot report all changes: it has
// failed, or the registry said something about no single name that cannot be
// read.
type watchError struct{ why atomic.Pointer[fault.Reason] }

// note sets the reason. nil means that the watch works.
func (e *watchError) note(err *registry.UpstreamError) {
	switch {
	case err != nil:
		e.why.Store(new(health.ReasonOf(err)))
	case e.why.Load() != nil:
		e.why.Store(nil)
	}
}

func (e *watchError) reason() fault.Reason {
	if why := e.why.Load(); why != nil {
		return *why
	}
	return fault.Reason{}
}

func (e *watchError) String() string { return e.reason().Text }

// watches follow the changes in registries that can report them, and store what
// they report.
type watches struct {
	*core
	peers     *peers
	entries   *entries
	fills     *fills
	lists     *lists
	refresher *refresher

	feeds     feedLeases
	unsettled chan struct{} // holds one value: the next round of settle is due
}

// watchName has the name of an entry watched, if the registry watches single
// names and this one is worth it.
func (ws *watches) watchName(u *upstream, e *entry) {
	if u.watchesEach() && ws.worthWatch(u, e, ws.now()) {
		ws.need(u, e.key.Name)
	}
}

// need has a name watched from now on: at once if this node owns it, and
// otherwise by its owner.
func (ws *watches) need(u *upstream, name string) {
	u.mu.Lock()
	_, added := u.needLocked(name)
	u.mu.Unlock()
	if !added {
		return
	}
	if ws.peers.owns(u, name) {
		ws.startWatch(u, name)
	}
	ws.wakeSettler()
}

// resume has the names watched that were in use before a reload.
func (ws *watches) resume(all []*upstream) {
	ws.wakeSettler()
	byName := map[string]*upstream{}
	for _, u := range all {
		if u.watchesEach() {
			byName[u.Name] = u
		}
	}
	if len(byName) == 0 {
		return
	}
	now := ws.now()
	for e := range ws.mem.all() {
		fetched := e.rec != nil && !e.disk
		if u := byName[e.key.Registry]; u != nil && fetched && !ws.isIdle(u, e.key.Name, now) {
			ws.need(u, e.key.Name)
		}
	}
}

func (ws *watches) startWatch(u *upstream, name string) {
	if ws.stalled(u) { // the need stays open, so a later round comes back to it
		return
	}
	u.mu.Lock()
	if u.watches[name] != nil || u.needs.byName[name] == nil || u.closed {
		u.mu.Unlock()
		return
	}
	ctx, cancel := context.WithCancel(u.ctx)
	w := &watch{up: u, name: name, cancel: cancel}
	w.began.Store(int64(ws.now()))
	u.watches[name] = w
	u.mu.Unlock()
	started := ws.spawn(func() {
		defer cancel()
		ws.runWatch(ctx, w)
	})
	if !started {
		ws.endWatch(w)
	}
}

// endWatch ends a watch for good. If its name is still needed, the next round
// sees to that.
func (ws *watches) endWatch(w *watch) {
	u := w.up
	u.mu.Lock()
	if u.watches[w.name] == w {
		delete(u.watches, w.name)
	}
	u.mu.Unlock()
	w.synced.Store(0)
	w.cancel()
	ws.watchChanged(w, false)
}

// endWatches ends watches that may hang without knowing it. Those that are still
// needed begin anew.
func (ws *watches) endWatches(u *upstream, hangs func(*watch) bool) {
	for _, w := range u.watchesWhere(hangs) {
		ws.endWatch(w)
	}
	ws.wakeSettler()
}

// runWatch runs a watch until ctx ends. If the watch ends before, it starts it
// again after a pause.
func (ws *watches) runWatch(ctx context.Context, w *watch) {
	u := w.up
	if ws.peers.isJoining(u) && ws.peers.awaitOwner(ctx, u, allNames) {
		_ = retry.Sleep(ctx, leaseWithin) // the owner's watch lease ends this watch
	}
	if d := ws.entries.disk; d != nil && ws.opts.Replaced != nil && u.Kind == registry.KindService {
		ws.awaitDone(ctx, d.loaded, historyTimeout) // or the history would have each record of the first list read from the disk
	}
	var backoff health.Backoff
	for ws.awaitWatchTurn(ctx, u, backoff) {
		started := ws.now()
		err := ws.watchOnce(ctx, w)
		lasted := w.synced.Swap(0) > 0
		if ctx.Err() != nil {
			return
		}
		if lasted && ws.now()-started > u.policy.Recheck.Max {
			backoff = health.Backoff{}
		}
		failed := u.watchFailed(ws.now(), err)
		w.lastError.note(failed)
		ws.watchChanged(w, false)
		backoff = u.health.BackOff(ws.now(), backoff, failed)
	}
}

// watchOnce calls the source's watch, and returns why that ended.
func (ws *watches) watchOnce(ctx context.Context, w *watch) error {
	u := w.up
	var names []string
	if w.name != allNames {
		names = []string{u.upstreamName(w.name)}
	}
	w.reports.clear()
	w.asOf, w.announced = ws.position(), 0
	w.beganAsOf, w.roundAsOf = w.asOf, w.asOf
	w.began.Store(int64(ws.now()))
	silence := time.AfterFunc(forever, func() {
		w.silent.Store(true)
		ws.watchChanged(w, false)
	})
	defer silence.Stop()
	ctx = shared.WithRepeats(ws.withUse(ctx, w), func(name string) bool { return ws.applyRepeat(w, name) })
	call, meter := registry.MeterAge(u.pacingAll(ctx, &ratelimit.Ticket{}))
	emit := func(ev registry.Event) {
		was, _ := w.progress(ws.now())
		if !ofAll(ev) || w.synced.Load() > 0 && !u.failure(u.ctx, ev.Err).Timeout {
			u.observe(ws.now(), health.Alive{})
		}
		ws.applyEvent(w, ev, meter.Of(ev))
		if w.synced.Load() > 0 {
			silence.Reset(2 * w.interval())
			w.silent.Store(false)
			w.doubted.Store(false)
		}
		if is, _ := w.progress(ws.now()); is != was {
			ws.watchChanged(w, is != watchFails)
		}
	}
	_, err := callSource(ws.core, u, func() (struct{}, error) {
		return struct{}{}, u.Source.(registry.Watcher).Watch(call, registry.Revision{}, names, emit)
	})
	return err
}

// withUse returns a context that tells the source whether the watch's name is in use.
func (ws *watches) withUse(ctx context.Context, w *watch) context.Context {
	return shared.WithUse(ctx, func() bool { return int64(ws.now()) < w.usedUntil.Load() || ws.subs.FollowsName(w.name) })
}

// endIdleWatches ends the watches of names that nobody has asked for in
// Policy.Idle, and forgets the data errors of such names.
func (ws *watches) endIdleWatches() {
	for retry.Sleep(ws.ctx, ws.idleCheckEvery()) == nil {
		now := ws.now()
		for _, u := range ws.ups.Load().all {
			ws.dropIdleNeeds(u, now)
			ws.forgetIdleDataErrors(u, now)
		}
	}
}

// dropIdleNeeds forgets the names that neither this node nor a peer needs. An
// old lease is revoked first: a peer that still needs it asks again at once.
func (ws *watches) dropIdleNeeds(u *upstream, now time.Duration) {
	var idle []string
	var ended []*watch
	u.mu.Lock()
	for name, n := range u.needs.byName {
		leasedLately := n.leasedAt != 0 && now-n.leasedAt < u.policy.Idle
		switch {
		case name == allNames || leasedLately || !ws.isIdle(u, name, now):
		case n.leasedAt != 0:
			u.needs.revoke(n, now)
		case n.revokedAt == 0 || now-n.revokedAt >= leaseWithin:
			u.needs.drop(name)
			if idle = append(idle, name); u.watches[name] != nil {
				ended = append(ended, u.watches[name])
			}
		}
	}
	u.mu.Unlock()
	for _, w := range ended {
		ws.endWatch(w)
	}
	for _, name := range idle { // so that the next lookup fetches it, and has it watched again
		ws.shortenName(u, name)
	}
}

// forgetIdleDataErrors forgets the data errors of names that nobody asks for and no watch
// follows. This node would not notice when they are mended.
func (ws *watches) forgetIdleDataErrors(u *upstream, now time.Duration) {
	if u.merges() {
		return // a merge has the data errors of what its parts hold
	}
	for _, name := range u.dataErrors.notedBefore(now - u.policy.Idle) {
		if name != ofNames && u.watchOf(name) == nil && ws.isIdle(u, name, now) {
			u.dataErrors.forget(name)
		}
	}
}

func (ws *watches) isIdle(u *upstream, name string, now time.Duration) bool {
	key := registry.Key{Registry: u.Name, Name: name}
	if e := ws.mem.peek(key); e != nil {
		return !ws.worthWatch(u, e, now)
	}
	onDisk := ws.entries.disk != nil && u.pins(name) && u.warm.hasRecord(name)
	return !onDisk && !ws.subs.Follows(key)
}

// idleCheckEvery returns the pause between two checks. It is so short that no
// watch outlives Policy.Idle by more than half.
func (ws *watches) idleCheckEvery() time.Duration {
	every := time.Minute
	for _, u := range ws.ups.Load().all {
		every = min(every, max(u.policy.Idle/2, 10*time.Millisecond))
	}
	return every
}

// follow carries out a plan.
func (ws *watches) follow(u *upstream, p health.Plan) {
	ws.logHealth(u, p.Log)
	if p.Held {
		ws.mem.changes.Add(1)
	}
	if p.DoubtList {
		ws.doubtList(u)
	}
	ws.judgeSilentWatches(u, p.Silent, p.Since)
	switch {
	case p.End == health.AllWatches:
		ws.endWatches(u, func(*watch) bool { return true })
	case p.End == health.SyncedWatches && u.watching(nil).MayHang():
		ws.endWatches(u, func(w *watch) bool { return w.synced.Load() > 0 })
	}
	if (p.Opened || p.Closed) && (len(ws.ups.Load().order) > 1 || len(u.Of) > 0) { // another registry may answer now
		ws.subs.NotifyAll()
	}
	if p.Closed { // clients may hold older answers, which can be confirmed now
		u.warm.lookSoon()
		ws.notices.add(registry.Notice{Selector: registry.Selector{Key: registry.Key{Registry: u.Name}}})
	}
	if p.Recovered {
		u.recoveries.send()
	}
	if p.Probe.Kind != 0 {
		ws.spawn(func() { ws.probe(u, p.Probe) })
	}
	if p.Wake {
		ws.wakeSettler()
	}
}

func (ws *watches) logHealth(u *upstream, n health.News) {
	log := ws.opts.Logger
	switch {
	case n.Lost != "":
		log.Warn("registry lost: other nodes take over if they reach it", "registry", u.Name, "err", n.Lost)
	case n.Regained:
		log.Info("registry reached again: this node takes its work back", "registry", u.Name)
	}
	switch {
	case n.Down != "":
		log.Warn("registry down: clients get only what is cached and may still be served; edgecache status says more", "registry", u.Name, "err", n.Down)
	case n.Up:
		log.Info("registry up", "registry", u.Name)
	case n.PassedFail != "":
		log.Warn("requests past the cache fail; edgecache status says more", "registry", u.Name, "err", n.PassedFail)
	case n.PassedRecover:
		log.Info("requests past the cache are answered again", "registry", u.Name)
	}
}

// doubtList is called while a registry is down. The watch of its list, or of all
// names, proves absences again with its next sign of life.
func (ws *watches) doubtList(u *upstream) {
	if w := u.whole.Load(); w != nil {
		w.reports.doubt()
	}
	if !u.can.Local && u.list.live.Load() && !u.list.doubted.Swap(true) {
		ws.recallAbsences(u)
	}
}

// recallAbsences tells the caches of clients that the list no longer proves what
// they were told.
func (ws *watches) recallAbsences(u *upstream) {
	ws.notices.add(registry.Notice{Selector: registry.Selector{Key: registry.Key{Registry: u.Name}}})
}

// Package health decides when a source is probed, and what the result means. A registry with few names may
// never open its breaker. So while calls fail and none succeeds, the node probes another name or the list. If
// that fails too, the registry counts as down until a call succeeds.
//
// A watch may seem connected while its registry hangs, so the node checks watched registries with lookups. A
// watch that polls gets no checks, because it fails at its next poll. That of a WebAssembly adapter gets them
// on any node, once it has been silent for 2 s longer than its poll. If that adapter has no lookup, a check
// reads its last poll.

// probe asks the registry, and reports the result.
func (ws *watches) probe(u *upstream, p health.Probe) {
	if p.Invent {
		p.Name = u.inventedName()
	}
	r := reply{asked: ws.now()}
	switch {
	case p.Kind == health.Check:
		r = ws.check(u, p.Name)
	case p.Name != "" && u.health.Status(r.asked).Lost && ws.peers.ownerReaches(u, p.Name):
		r = ws.check(u, p.Name) // lookups would share a fetch and wait for it, although the owner has the answer
	case p.Name != "":
		out, _, _ := ws.fills.fetchNow(u.ctx, u, p.Name, wanted{direct: true, seen: mustFetch}, r.asked+u.fillBudget())
		r.err = out.err
	case u.can.List: // otherwise only a watch has failed, and it tries again by itself
		r.err = ws.lists.askList(u, listCall{}).err
	}
	u.observe(ws.now(), health.Probed{Probe: p, Asked: r.asked, Err: r.err})
}

// check looks a name up. The answer is not stored.
func (ws *watches) check(u *upstream, name string) reply {
	f := &flight{up: u, key: registry.Key{Registry: u.Name, Name: name}}
	f.until.Store(int64(ws.now() + u.fillBudget()))
	ws.order.Lock()
	if ws.retiredLocked(u) {
		ws.order.Unlock()
		return reply{err: &registry.UpstreamError{Err: errClosed, Harmless: true}}
	}
	have := ws.fills.holdingLocked(f).have
	u.calls.Add(1)
	ws.order.Unlock()
	defer u.calls.Done()
	ctx := u.ctx
	if !u.polled { // its last poll will do until the next one is overdue
		ctx = registry.ReadThrough(ctx)
	}
	r := ws.fills.askOnce(ctx, f, have)
	if strings.HasSuffix(name, health.AnyName) || r.err == nil && !ws.peers.owns(u, name) { // a name that fails concerns the clients of this node too
		u.dataErrors.forget(name)
	}
	return r
}

// A registry that stands still for some seconds has lost no watch. Package health decides for how
// long the watches are kept.

func hangsForPeer(g *ownership.Group) bool {
	return g != nil && slices.ContainsFunc(g.All, func(w ownership.Worker) bool { return !w.Self && w.Trouble == health.Hangs.Text })
}

// stalled reports whether new watches have to wait.
func (ws *watches) stalled(u *upstream) bool {
	return !u.health.MayWatch(hangsForPeer(ws.peers.table().Registry(u.Name)))
}

// judgeSilentWatches handles the watches that have given no sign of life since a cache time.
func (ws *watches) judgeSilentWatches(u *upstream, v health.Verdict, since time.Duration) {
	silent := func(w *watch) bool { return w.syncedBefore(since) && w.lastHeard() < since }
	switch v {
	case health.Restart:
		ws.endWatches(u, silent)
	case health.Doubt, health.Trust:
		doubted := v == health.Doubt
		for _, w := range u.watchesWhere(silent) {
			if w.doubted.Swap(doubted) != doubted {
				ws.watchChanged(w, !doubted)
			}
		}
	}
}

// reports are what a watch has last said of each name. A sign of life confirms these
// states and no others: a fetch may find one that comes and goes between two polls, and
// the watch would never report its end.
type reports struct {
	index atomic.Uint64 // of the absences that they prove; it rises when a name vanishes

	mu        sync.RWMutex      // protects the fields below
	listed    map[string]report // up to the last complete list
	since     map[string]report // after that list
	capitals  map[string]int    // for each name in lower case, how many other spellings were reported
	sorted    *nameSet          // without its set; nil: a name has come or gone since it was made
	confirmed bool              // they are complete, and the registry has not been found down since the last sign of life
	asOf      registry.Position // the position before that sign of life was asked for
}

// A report identifies one state of a name. The zero value is that of an unreadable one.
type report struct{ hash, order uint64 }

func (rs *reports) note(name string, r report) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.since == nil {
		rs.since = map[string]report{}
	}
	if !rs.hasLocked(name) {
		rs.countLocked(name, 1)
	}
	rs.since[name] = r
}

func (rs *reports) noteGone(name string, clock *registry.Clock) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.hasLocked(name) {
		rs.countLocked(name, -1)
		rs.index.Store(clock.Next(0))
	}
	delete(rs.listed, name)
	delete(rs.since, name)
}

func (rs *reports) hasLocked(name string) bool {
	_, listed := rs.listed[name]
	_, since := rs.since[name]
	return listed || since
}

// countLocked notes a name that comes or goes.
func (rs *reports) countLocked(name string, by int) {
	rs.sorted = nil
	lower := strings.ToLower(name)
	if lower == name {
		return
	}
	if rs.capitals == nil {
		rs.capitals = map[string]int{}
	}
	if rs.capitals[lower] += by; rs.capitals[lower] == 0 {
		delete(rs.capitals, lower)
	}
}

// repeats reports whether a name was reported after the last complete list.
func (rs *reports) repeats(name string) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	_, ok := rs.since[name]
	return ok
}

// standing returns what the last complete list has said of a name. It is zero if a later report has replaced that.
func (rs *reports) standing(name string) report {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	if _, replaced := rs.since[name]; replaced {
		return report{}
	}
	return rs.listed[name]
}

// endList makes the reports since the last complete list the new list, and returns it.
// Only the watch's goroutine may read the result.
func (rs *reports) endList(clock *registry.Clock) map[string]report {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	vanished := !rs.confirmed // any name may have, while the watch did not work
	for name := range rs.listed {
		if _, stays := rs.since[name]; !stays {
			rs.countLocked(name, -1)
			vanished = true
		}
	}
	if vanished {
		rs.index.Store(clock.Next(0))
	}
	rs.listed, rs.since = rs.since, nil
	return rs.listed
}

func (rs *reports) clear() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.listed, rs.since, rs.capitals, rs.sorted, rs.confirmed = nil, nil, nil, nil, false
}

// confirm notes a sign of life that was asked for at a position.
func (rs *reports) confirm(asOf registry.Position) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.confirmed, rs.asOf = true, asOf
}

// doubt notes that the registry is down.
func (rs *reports) doubt() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.confirmed = false
}

// lack reports whether the registry had no such name after the invalidation at a position. A plugin's
// lookup may ignore case although its watch has one spelling, so no spelling of the name must be known.
func (rs *reports) lack(name string, invalidated registry.Position) bool {
	lower := strings.ToLower(name)
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	known := rs.hasLocked(lower) || rs.capitals[lower] > 0
	return rs.confirmed && invalidated <= rs.asOf && !known
}

// names returns all names that the registry had after the invalidation at a position, or nil if they are not known.
func (rs *reports) names(invalidated registry.Position) *nameSet {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if !rs.confirmed || invalidated > rs.asOf {
		return nil
	}
	if rs.sorted == nil {
		names := slices.AppendSeq(slices.Collect(maps.Keys(rs.listed)), maps.Keys(rs.since))
		slices.Sort(names)
		rs.sorted = new(newNameSet(slices.Compact(names)))
	}
	return rs.sorted
}

// match reports whether a sealed record, or nil for an absence, is the last reported state.
func (rs *reports) match(name string, rec *registry.Record) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	last, ok := rs.since[name]
	if !ok {
		last, ok = rs.listed[name]
	}
	if rec == nil {
		return !ok
	}
	// A registry may spell one revision differently for watches and for lookups.
	return last.hash == rec.Hash() || last.order != 0 && last.order == rec.Revision.Order
}

// Learn applies what a feed says. It applies inv like [Cache.Invalidate], and
// returns once that is logged. The records have what the feed takes for the new
// content of single names. Another writer may have changed the registry since,
// or before the feed noticed. So the cache keeps them as answers that inv
// covers: a lookup asks the registry, and gets them only if that fails. Names
// that nobody has asked for are kept only if the whole registry is. A registry
// that orders its records is better asked, so theirs are not kept at all. Nor are
// those for a mirror.
func (c *Cache) Learn(ctx context.Context, inv *registry.Invalidation, records []*registry.Record) error {
	asOf := c.position()
	err := c.Invalidate(ctx, inv)
	for _, rec := range records {
		if u := c.ups.Load().byName[rec.Key.Registry]; u != nil && u.learns() {
			c.watches.storeLearned(u, rec, asOf)
		}
	}
	return err
}

// storeLearned stores a record that a feed carried, as of a position before
// the invalidation that came with it.
func (ws *watches) storeLearned(u *upstream, rec *registry.Record, asOf registry.Position) {
	if u.check(rec) != nil {
		return // the registry may have something better
	}
	key, now := rec.Key, ws.now()
	r := reply{rec: rec, asked: now, received: now, learned: true}
	r.seal(u, key)
	ws.order.Lock()
	held := ws.mem.peek(key)
	if ws.retiredLocked(u) || held == nil && !u.keeps(key.Name) && !ws.subs.Follows(key) {
		ws.order.Unlock()
		return
	}
	out := ws.entries.storeLocked(u, key, held, r, nil, asOf)
	ws.refresher.scheduleLocked(u, out)
	ws.entries.makeRoomLocked(u, held, out)
	ws.order.Unlock()
	ws.announce(u, key, held, out)
}
