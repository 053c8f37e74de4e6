package cache

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/cache/internal/upkeep"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// A sweeper keeps the names that nobody asks for, on members and leaves alike. Each registry has
// three goroutines: look goes through its names, work does what is to be done at once, and renew
// does the rest within the budget. If the source lists its changes, followChanges is a fourth, and
// services may need keepEstimate as a fifth. They end when the cache closes or a reload replaces the registry.
type sweeper struct {
	*core
	disk    *disk // nil: no store
	fills   *fills
	lists   *lists
	watches *watches
}

const (
	// leastLookPause, and lookPerName for a long list, keep many changes from causing as many looks.
	leastLookPause, lookPerName = 250 * time.Millisecond, 200 * time.Microsecond
	// joinPatience is how long a member waits for its peers before it loads names without them.
	joinPatience = 10 * time.Second
)

// start begins to keep the names of a registry. atStart says that the node has just started.
func (s *sweeper) start(u *upstream, atStart bool) {
	s.spawn(func() {
		if atStart && s.disk != nil {
			s.disk.waitLoaded()
		}
		if u.sparesAll() && u.heir == nil && !u.can.Local {
			s.awaitPeers(u)
			if source, ok := u.Source.(registry.ChangeLister); ok {
				s.spawn(func() { s.followChanges(u, source) })
			}
			if s.opts.SpotChecks != nil && u.Kind == registry.KindService && !u.seesAll() {
				s.spawn(func() { s.keepEstimate(u) })
			}
		}
		s.spawn(func() { s.work(u) })
		s.spawn(func() { s.renew(u) })
		if atStart && u.warmsAtStart() { // the first load goes first
			_ = retry.Sleep(u.ctx, u.lookEvery()) // look notices the end too
		}
		s.look(u)
	})
}

// awaitPeers waits until a member is synced, and a moment longer for the announcements of its peers.
func (s *sweeper) awaitPeers(u *upstream) {
	end := s.now() + joinPatience
	for waits := s.cluster != nil; waits; {
		waits = !s.synced() && s.now() < end
		if retry.Sleep(u.ctx, leastLookPause) != nil {
			return
		}
	}
}

func (s *sweeper) look(u *upstream) {
	var nextList time.Duration
	for inVain := 0; u.ctx.Err() == nil; {
		wantsList := u.warmsList() || u.sparesAll() && s.now() >= nextList
		if wantsList && !s.listFollowed(u) {
			s.lists.loadList(u.ctx, u, health.Node, s.now()+u.fillBudget())
			if list := u.list.newest.Load(); list != nil {
				inVain, nextList = 0, s.now()+upkeep.ListPause(len(list.names))
			} else {
				inVain++
				nextList = s.now() + retry.Backoff{Min: u.lookEvery(), Max: upkeep.LongestListPause}.After(inVain)
			}
		}
		names := u.warmNames()
		s.plan(u, names)
		u.awaitLook(max(leastLookPause, time.Duration(len(names))*lookPerName))
	}
}

// awaitLook waits for the next look at the names, and at least for some time.
func (u *upstream) awaitLook(least time.Duration) {
	if retry.Sleep(u.ctx, least) != nil {
		return
	}
	select {
	case <-time.After(u.lookEvery() - least):
	case <-u.warm.look:
	case <-u.ctx.Done():
	}
}

// listFollowed reports whether the node knows of new names without asking for
// the list.
func (s *sweeper) listFollowed(u *upstream) bool {
	list, now := u.list.listed(), s.now()
	if list == nil {
		return false
	}
	_, fresh := u.listAge(list, u.policy.TTL, now)
	return fresh || u.watchedWhole(now) || u.listRests(list, now)
}

// plan hands each name that needs something to work or to renew.
func (s *sweeper) plan(u *upstream, names []string) {
	var waiting []upkeep.Copy
	var urgent []string
	count := s.newCensus(u)
	copies := make([]upkeep.Copy, 0, len(names))
	for _, name := range names {
		c, e := s.copyOf(u, name)
		count.add(&c, e)
		s.attend(u, &c, e)
		if c.State != upkeep.Settled {
			copies = append(copies, c)
		}
	}
	for _, name := range u.warm.prune(u.listed, count.failed, s.now(), s.now()-u.policy.Empty.Grace-u.lookEvery()) {
		s.dropUnlisted(u, name)
	}
	sweep, now := s.sweepOf(u), s.now()
	for i := range copies {
		switch sweep.Next(&copies[i], now) {
		case upkeep.Borrow, upkeep.Fetch:
			urgent = append(urgent, copies[i].Name)
		case upkeep.Renew:
			waiting = append(waiting, copies[i])
		}
	}
	sweep.Sort(waiting)
	u.warm.urgent.add(urgent...)
	u.warm.waiting.set(waiting)
	count.report()
}

// attend sees to it that what is to be kept fresh is, and that a spare copy makes room. e may be nil.
func (s *sweeper) attend(u *upstream, c *upkeep.Copy, e *entry) {
	switch {
	case e == nil:
		if c.Pinned && u.watchesEach() && !s.watches.isIdle(u, c.Name, s.now()) {
			s.watches.need(u, c.Name)
		}
	case u.renews(e) || s.inUse(u, e, s.now()):
		if e.due.Load() == 0 {
			s.fills.refresher.schedule(u, e.key)
		}
	default:
		s.fills.entries.shed(u, e)
	}
}

// dropUnlisted ends the copy of a name that has left the list, or an outage would bring it back. Its
// fetch does that too, but only if it succeeds, and if memory keeps the entry throughout Policy.Empty.
func (s *sweeper) dropUnlisted(u *upstream, name string) {
	list := u.list.listed()
	kept, _ := u.warm.copyOf(name)
	if list == nil || list.partial || u.list.confirmedAt(list) < kept.confirmed {
		return
	}
	if u.seemsDown(s.now()) || !s.synced() || u.restricted() != nil {
		return
	}
	key := registry.Key{Registry: u.Name, Name: name}
	s.order.Lock()
	e := s.mem.peek(key)
	if e.record() == nil {
		s.noteReplacedLocked(key, nil)
		s.fills.entries.dropEvictedLocked(u, key)
	}
	s.order.Unlock()
	if e.record() != nil && e.due.Load() == 0 && !u.backingOff(e, s.now()) {
		s.fills.fetchSoon(u, name, mustFetch)
	}
}

// The sweep takes minutes or hours to come to a copy, and does not know which ones have changed.
// If the source can tell, the member that owns the list of names asks it, fetches these, and sends
// them to the others. That is only a shortcut: the sweep still finds whatever it misses.

// followChanges renews the spare copies that have changed, until the registry is closed.
func (s *sweeper) followChanges(u *upstream, source registry.ChangeLister) {
	outdated, failed := map[string]bool{}, false
	for u.ctx.Err() == nil {
		next := s.now() + u.lookEvery()
		if s.fills.peers.owns(u, allNames) && !u.health.Open() {
			next = s.now() + upkeep.ChangesPause
			err := s.listChanges(u, source, outdated)
			if err != nil && !failed && u.ctx.Err() == nil {
				s.opts.Logger.Info("the registry does not say which names have changed, so only the sweep renews prefetched entries", "registry", u.Name, "err", err)
			}
			failed = failed || err != nil
			s.renewChanged(u, outdated)
		}
		_ = retry.Sleep(u.ctx, next-s.now()) // the loop notices the end too
	}
}

// listChanges adds the names that have changed to a set. A failure says nothing about the
// registry's health, because an operator may have blocked only this call.
func (s *sweeper) listChanges(u *upstream, source registry.ChangeLister, outdated map[string]bool) error {
	ctx := u.pacingAll(u.ctx, &ratelimit.Ticket{})
	changed, err := callSource(s.core, u, func() ([]string, error) { return source.ListChanges(ctx) })
	for _, asked := range changed {
		if name, ok := u.localName(asked); ok && u.spares(name) {
			outdated[name] = true
		}
	}
	return err
}

// renewChanged fetches the names of a set one at a time, and takes them out. It stops when the
// registry fails, and leaves the rest for the next round.
func (s *sweeper) renewChanged(u *upstream, outdated map[string]bool) {
	for _, name := range slices.Sorted(maps.Keys(outdated)) {
		if u.needed(name) { // its watch has told all members
			delete(outdated, name)
			continue
		}
		began := s.now()
		out := s.fetch(u.ctx, u, name, began) // the owner's copy is as old as this one
		if out.err != nil && !out.err.NameOnly {
			return
		}
		delete(outdated, name)
		if retry.Sleep(u.ctx, began+u.changeTime()-s.now()) != nil {
			return
		}
	}
}

// changeTime returns the least time from one fetch of a changed copy to the next.
func (u *upstream) changeTime() time.Duration { return u.sweepTime(1) / upkeep.ChangesSpeed }

// This file gathers the facts of names that are kept. Package upkeep decides what follows from them.

func (c *core) useOf(u *upstream, e *entry, now time.Duration) upkeep.Use {
	flags := e.flags.Load()
	returned := flags&revisited != 0
	cannotWait := u.policy.Verify == 0 && flags&visited != 0 // a second lookup would not wait for the confirmation of a spare copy
	return upkeep.Use{Ago: now - time.Duration(e.used.Load()), Followed: c.subs.Follows(e.key),
		Returned: returned || cannotWait, Regular: returned && u.heir == nil && u.spares(e.key.Name)}
}

// inUse reports whether an entry is kept fresh for its clients.
func (c *core) inUse(u *upstream, e *entry, now time.Duration) bool {
	use := c.useOf(u, e, now)
	if e.rec == nil || u.policy.RefreshAhead == 0 {
		return use.Followed
	}
	if u.lacksTTL(e) { // its renewal must bring a watch, or the next one would be due at once
		return use.Watched(u.policy.Idle) && use.Renewed(u.policy.TTL)
	}
	return use.Renewed(e.windows.Fresh)
}

// isSpare reports whether an entry is a spare copy that no client has asked for within Policy.Idle.
func (c *core) isSpare(u *upstream, e *entry, now time.Duration) bool {
	return u.spares(e.key.Name) && !c.useOf(u, e, now).Recent(u.policy.Idle)
}

// worthWatch reports whether the name of an entry is to have a watch, if it needs one of its own.
func (c *core) worthWatch(u *upstream, e *entry, now time.Duration) bool {
	return u.renews(e) || c.useOf(u, e, now).Watched(u.policy.Idle)
}

// doubts reports whether more than its age speaks against a copy. On a leaf, that is also so
// until the present parent has been asked for it, and so pushes its changes.
func (u *upstream) doubts(e *entry) bool {
	unpushed := e.disk || e.cutoff > 0 || e.calledStale
	awaitsParent := u.heir != nil && (unpushed || e.fails > 0)
	return awaitsParent || e.mode() > registry.ModeNone
}

// restsUntil returns when a spare copy is to be renewed.
func (u *upstream) restsUntil(e *entry) time.Duration {
	if e.rec == nil {
		return e.confirmed + u.policy.TTL + u.rest()
	}
	w := &e.windows
	age := w.Fresh + upkeep.Rest(w.Serve)
	if w.Ends > 0 {
		age = min(age, w.Ends)
	}
	return e.confirmedAt() + age
}

func (s *sweeper) sweepOf(u *upstream) *upkeep.Sweep {
	copies, failed := u.warm.counts()
	sweep := &upkeep.Sweep{Leaf: u.heir != nil, Peers: s.members(u) > 1, Allowance: u.WarmUpTo - copies - failed,
		Look: u.lookEvery(), Rest: max(u.rest(), u.lookEvery())}
	if list := u.list.newest.Load(); list != nil && u.sparesAll() {
		sweep.Spares = len(list.names)
	}
	return sweep
}

// members returns how many nodes share the copies of a registry, and so the budget for them.
func (s *sweeper) members(u *upstream) int {
	if g := s.fills.peers.table().Registry(u.Name); g != nil && !u.private() {
		return max(len(g.All), 1)
	}
	return 1
}

// copyOf describes a name that is kept, and returns its entry in memory, if there is one.
func (s *sweeper) copyOf(u *upstream, name string) (upkeep.Copy, *entry) {
	c := upkeep.Copy{Name: name, Pinned: u.pins(name), Foreign: s.fills.peers.asksOwner(u, name), Tries: u.warm.triesOf(name)}
	if c.Fetched < max(u.health.ClosedAt(), time.Duration(u.movedAt.Load())) {
		c.InVain = 0
	}
	key := registry.Key{Registry: u.Name, Name: name}
	s.order.Lock()
	defer s.order.Unlock()
	e := s.mem.peek(key)
	if e == nil || !e.answered() && !c.Pinned {
		c.State, c.Due = s.stateOfEvictedLocked(u, key)
	} else {
		e.raise(s.modeOfLocked(e))
		u.warm.note(u, e, s.now())
		c.State, c.Due = s.stateOfLocked(u, e), u.restsUntil(e)
	}
	if c.State == upkeep.Missing {
		c.Due = never
		u.warm.forget(name)
	}
	return c, e
}

func (s *sweeper) stateOfLocked(u *upstream, e *entry) upkeep.State {
	name, now := e.key.Name, s.now()
	kept, _ := u.warm.copyOf(name)
	keptFresh := u.pins(name) || s.inUse(u, e, now)
	switch {
	case u.pins(name) && e.rec == nil && e.answered():
		if now-e.confirmed < u.policy.TTL || u.lacks(name, now) || u.watchedWhole(now) {
			return upkeep.Settled
		}
		return upkeep.Changed
	case keptFresh && (e.fails > 0 || e.mode() == registry.ModeNone): // the refresher backs off
		return upkeep.Settled
	case keptFresh, kept.changed:
		return upkeep.Changed
	case !e.answered(), e.mode() == registry.ModeHard, u.reshaped(e):
		return upkeep.Missing
	case u.doubts(e):
		return upkeep.Doubted
	case e.confirmedLive(now):
		return upkeep.Settled
	}
	return upkeep.Held
}

func (s *sweeper) stateOfEvictedLocked(u *upstream, key registry.Key) (state upkeep.State, due time.Duration) {
	kept, ok := u.warm.copyOf(key.Name)
	mode := s.gens.ModeSince(key, kept.tags, kept.asOf)
	lost := kept.size > 0 && (kept.unsaved || s.disk == nil)
	fits := s.mem.hasRoom(kept.size)
	switch {
	case !ok, u.pins(key.Name) && fits:
		return upkeep.Missing, 0
	case lost && !fits && u.warm.diskTight.Load():
		return upkeep.Settled, 0
	case kept.changed:
		return upkeep.Changed, kept.due
	case lost, mode == registry.ModeHard:
		return upkeep.Missing, 0
	case mode > registry.ModeNone, u.heir != nil && kept.soundAt < time.Duration(u.movedAt.Load()):
		return upkeep.Doubted, kept.due
	}
	return upkeep.Held, kept.due
}

// passingPart is the part of the memory that copies from disk may take while they are renewed.
const passingPart = 32

// leastWarmBatch is how many urgent names make a batch.
const leastWarmBatch = 64

// work takes the urgent names, a few at a time. So however many there are, they take no more of
// the registry's rate than is left, and none is refused a turn.
func (s *sweeper) work(u *upstream) {
	var fetches sync.WaitGroup
	defer fetches.Wait()
	mostBytes := int64(s.mem.limit.Load() / passingPart)
	slots, bytes := newWarmSlots(u), semaphore.NewWeighted(mostBytes)
	batch := u.ctx // of the names that are missing, until none waits any more
	for u.ctx.Err() == nil {
		name, ok := u.warm.urgent.take(func(name string) bool { return s.fills.peers.asksOwner(u, name) })
		if !ok {
			slots.reset()
			batch = u.ctx
			u.warm.urgent.wake.wait(u.ctx)
			continue
		}
		if batch == u.ctx && u.warm.urgent.len() >= leastWarmBatch {
			batch = inBatch(u.ctx, s.now())
		}
		ctx := batch
		var size int64
		evicted := s.mem.peek(registry.Key{Registry: u.Name, Name: name}) == nil
		if kept, _ := u.warm.copyOf(name); evicted {
			size = min(int64(kept.size), mostBytes)
		}
		if bytes.Acquire(u.ctx, size) != nil {
			return
		}
		slots.take()
		u.awaitThrottle(name, slots)
		fetches.Go(func() {
			began := s.now()
			left, out := s.keep(ctx, u, name)
			if out.spared && u.spares(name) {
				slots.narrow()
			}
			u.warm.urgent.done(name)
			bytes.Release(size)
			idle := slots.give(s.now()-began < s.travel())
			roomForSpares := evicted && idle && u.spares(name)
			if left == upkeep.Renew || roomForSpares { // the last look did not know what would be left
				u.lookSoon()
			}
		})
	}
}

// A throttledSource spends so much processor time on a lookup that spare copies may have to wait.
type throttledSource interface{ Throttle() time.Duration }

func (u *upstream) awaitThrottle(name string, slots *warmSlots) {
	source, ok := u.Source.(throttledSource)
	if !ok || !u.spares(name) {
		return
	}
	if pause := source.Throttle(); pause > 0 {
		slots.narrow()
		_ = retry.Sleep(u.ctx, pause) // the fetch notices the end too
	}
}

// keep does what a name needs at once, and returns its last step. A name may have waited for long,
// so the step is chosen anew.
func (s *sweeper) keep(ctx context.Context, u *upstream, name string) (step upkeep.Step, out outcome) {
	if s.broughtByWatch(u.ctx, u, name) {
		return upkeep.None, out
	}
	if u.pins(name) {
		return upkeep.Fetch, s.fetch(ctx, u, name, 0)
	}
	step = s.next(u, name)
	if step == upkeep.Borrow {
		s.borrow(u, name)
		step = s.next(u, name)
	}
	if step == upkeep.Fetch {
		out = s.fetch(ctx, u, name, 0)
	}
	return step, out
}

func (s *sweeper) next(u *upstream, name string) upkeep.Step {
	c, _ := s.copyOf(u, name)
	return s.sweepOf(u).Next(&c, s.now())
}

// renew fetches the waiting names within this node's share of the budget. A lookup that a
// shared download answers is free, so that one download renews all names. On a leaf, only the
// questions for which the parent has no copy yet are paid for.
func (s *sweeper) renew(u *upstream) {
	var fetches sync.WaitGroup
	defer fetches.Wait()
	slots := newWarmSlots(u)
	for u.ctx.Err() == nil {
		name, ok := u.warm.waiting.take()
		if !ok {
			u.warm.waiting.wake.wait(u.ctx)
			continue
		}
		paused := u.health.TurnIn(s.now()) > 0 && !s.fills.peers.ownerReaches(u, name)
		whole, _ := u.watchOf(allNames).progress(s.now()) // its first list will bring the name
		if paused || whole == watchStarts || s.next(u, name) != upkeep.Renew {
			continue
		}
		slots.take()
		u.awaitThrottle(name, slots)
		price, onLeaf := u.sweepTime(s.members(u)), u.heir != nil
		if onLeaf {
			price = upkeep.AskPerName
		}
		turn, refund := context.WithTimeout(u.ctx, price)
		fetches.Go(func() {
			out := s.fetch(u.ctx, u, name, 0)
			if out.spared || onLeaf && out.entry.known() {
				refund()
			}
			slots.give(false)
		})
		<-turn.Done()
		refund()
	}
}

// sweepTime returns how long the budget takes for so many calls.
func (u *upstream) sweepTime(calls int) time.Duration {
	seconds := float64(calls) / cmp.Or(u.WarmRate, DefaultWarmRate)
	return time.Duration(min(seconds, longAgo.Seconds()) * float64(time.Second))
}

// fetch gets a new copy of a name, and sends a spare one to the other members. Unless notBefore
// is 0, the registry itself is asked, and no earlier than at that cache time.
func (s *sweeper) fetch(ctx context.Context, u *upstream, name string, notBefore time.Duration) outcome {
	before, seen := s.copyOf(u, name)
	if before.State != upkeep.Missing { // it may have changed since the download of a batch
		ctx = u.ctx
	}
	began := s.now()
	u.warm.fetchedAt.Store(int64(began))
	s.fills.entries.recall(ctx, u, name)
	out, _, _ := s.fills.fetchNow(warming(ctx), u, name, wanted{seen: seen, notBefore: notBefore, spare: u.heir != nil}, began+keyPatience)
	c, _ := s.copyOf(u, name)
	c.Fetched, c.InVain = began, 0
	if c.State > upkeep.Held {
		c.InVain = before.InVain + 1
	}
	u.warm.setTries(&c)
	renewedHere := out.stored && !out.copied && out.entry.rec != nil
	if renewedHere && !c.Pinned && s.members(u) > 1 {
		s.opts.Members.Push([]registry.Ask{{Key: out.entry.key, Source: u.fingerprint}})
	}
	return out
}

// borrow takes the owner's copy of a name or, if this node has none, that of any member.
func (s *sweeper) borrow(u *upstream, name string) {
	c, _ := s.copyOf(u, name)
	c.Borrowed = s.now()
	u.warm.setTries(&c)
	a := registry.Ask{Key: registry.Key{Registry: u.Name, Name: name}, Source: u.fingerprint, Younger: -1, Any: true,
		Owner: s.fills.peers.ownedKey(u, name), OwnerOnly: c.State != upkeep.Missing}
	ctx, cancel := context.WithTimeout(u.ctx, u.Timeout)
	defer cancel()
	r, asOf, ok := s.fills.peers.askPeers(ctx, u, a)
	if !ok || r.rec == nil {
		return
	}
	if a.OwnerOnly && s.fills.peers.invalidated(a.Key, &r, asOf) {
		return
	}
	r.spare, r.evidence.Stale = r.evidence.Stale, false // its age is no sign of an outage
	s.fills.entries.recall(ctx, u, name)
	s.order.Lock()
	held := s.mem.peek(a.Key)
	inUse := held != nil && s.inUse(u, held, s.now())
	if inUse || s.retiredLocked(u) {
		s.order.Unlock()
		return
	}
	out := s.fills.entries.storeLocked(u, a.Key, held, r, nil, asOf)
	s.fills.refresher.scheduleLocked(u, out)
	s.fills.entries.makeRoomLocked(u, held, out)
	s.order.Unlock()
	s.watches.announce(u, a.Key, held, out)
}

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

// A nameQueue has names that wait to be fetched. One that another node owns goes
// to the back once. So nodes that load the same names each begin with their own,
// and then find the others at their owners, instead of all calling the registry.
type nameQueue struct{ waiting []queuedName }

type queuedName struct {
	name     string
	deferred bool
}

func (q *nameQueue) push(name string) { q.waiting = append(q.waiting, queuedName{name: name}) }

// pop returns the next name. foreign reports whether another node owns a name.
func (q *nameQueue) pop(foreign func(name string) bool) (name string, ok bool) {
	for len(q.waiting) > 0 {
		next := q.waiting[0]
		if q.waiting = q.waiting[1:]; next.deferred || !foreign(next.name) {
			return next.name, true
		}
		q.waiting = append(q.waiting, queuedName{next.name, true})
	}
	q.waiting = nil
	return "", false
}

// A signal wakes one goroutine, however often it is sent meanwhile.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

func (s signal) wait(ctx context.Context) {
	select {
	case <-s:
	case <-ctx.Done():
	}
}

// urgentNames need not wait for the budget of the sweep.
type urgentNames struct {
	wake signal

	mu     sync.Mutex // protects the fields below
	queue  nameQueue
	queued map[string]bool
}

func (q *urgentNames) add(names ...string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, name := range names {
		if !q.queued[name] {
			q.queued[name] = true
			q.queue.push(name)
			q.wake.send()
		}
	}
}

// take returns the next name. It counts as queued until done.
func (q *urgentNames) take(foreign func(name string) bool) (name string, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.queue.pop(foreign)
}

func (q *urgentNames) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.queued)
}

func (q *urgentNames) done(name string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.queued, name)
}

// waitingNames wait for that budget. Each look replaces them.
type waitingNames struct {
	wake signal

	mu   sync.Mutex // protects list
	list []upkeep.Copy
}

func (q *waitingNames) set(list []upkeep.Copy) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.list = list
	q.wake.send()
}

func (q *waitingNames) take() (name string, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.list) == 0 {
		return "", false
	}
	name, q.list = q.list[0].Name, q.list[1:]
	return name, true
}

// A leaf loads between so many names of one registry at the same time.
const leafParallel, mostLeafParallel = 64, 256

// warmSlots bound the fetches that warm a registry. A leaf allows one more after each prompt answer,
// so that a long link is used, and one fewer after each answer that had to queue, because a client
// that wants one of these names waits behind them.
type warmSlots struct {
	least, most int

	mu           sync.Mutex // protects the fields below
	freed        sync.Cond
	taken, limit int
	wanted       bool // names have waited for a slot since the last reset
	narrowed     int  // so many further fetches run alone
}

func newWarmSlots(u *upstream) *warmSlots {
	least := cmp.Or(u.can.Parallel, perRegistry)
	if u.Rate > 0 && !u.can.Local { // so that lists and refreshes wait no longer than a second behind them
		least = min(least, max(int(u.Rate), 1))
	}
	s := &warmSlots{least: least, most: least, limit: least}
	if s.freed.L = &s.mu; u.heir != nil {
		s.most = mostLeafParallel
	}
	return s
}

func (s *warmSlots) take() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.taken >= s.limit || s.narrowed > 0 && s.taken > 0 {
		s.wanted = true
		s.freed.Wait()
	}
	s.taken++
	s.narrowed = max(s.narrowed-1, 0)
}

// narrow is called after a lookup in a shared download. Those wait only for the processor, so
// many at a time would gain nothing, and would hold up the lookups of clients.
func (s *warmSlots) narrow() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.narrowed = s.least
}

// give returns a slot, and reports whether all are free.
func (s *warmSlots) give(prompt bool) (idle bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if prompt && s.wanted {
		s.limit = min(s.limit+1, s.most)
	} else {
		s.limit = max(s.limit-1, s.least)
	}
	s.taken--
	s.freed.Signal()
	return s.taken == 0
}

// reset is called when no name waits. The next records may be larger.
func (s *warmSlots) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limit, s.wanted = s.least, false
}
