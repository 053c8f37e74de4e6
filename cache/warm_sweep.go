package cache

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/ratelimit"
	"github.com/edgecache/edgecache/cache/internal/refreshpolicy"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/registry"
	"golang.org/x/sync/semaphore"
)

// The sweeper fetches and renews the names that nobody asks for, within a budget. Package refreshpolicy decides which
// are due.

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
	// joinTimeout is how long a member waits for its peers before it loads names without them.
	joinTimeout = 10 * time.Second
)

// start begins to keep the names of a registry. atStart says that the node has just started.
func (s *sweeper) start(u *upstream, atStart bool) {
	s.spawn(func() {
		if atStart && s.disk != nil {
			s.disk.waitLoaded()
		}
		if u.sparesAll() && u.parentSource == nil && !u.can.Local {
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
	end := s.now() + joinTimeout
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
				inVain, nextList = 0, s.now()+refreshpolicy.ListPause(len(list.names))
			} else {
				inVain++
				nextList = s.now() + retry.Backoff{Min: u.lookEvery(), Max: refreshpolicy.LongestListPause}.After(inVain)
			}
		}
		names := u.warmNames()
		s.plan(u, names)
		u.awaitLook(max(leastLookPause, time.Duration(len(names))*lookPerName))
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
	var waiting []refreshpolicy.Copy
	var urgent []string
	count := s.newCensus(u)
	copies := make([]refreshpolicy.Copy, 0, len(names))
	for _, name := range names {
		c, e := s.copyOf(u, name)
		count.add(&c, e)
		s.attend(u, &c, e)
		if c.State != refreshpolicy.Settled {
			copies = append(copies, c)
		}
	}
	for _, name := range u.warm.prune(u.listed, count.failed, s.now(), s.now()-u.policy.Empty.Grace-u.lookEvery()) {
		s.dropUnlisted(u, name)
	}
	sweep, now := s.sweepOf(u), s.now()
	for i := range copies {
		switch sweep.Next(&copies[i], now) {
		case refreshpolicy.PeerFetch, refreshpolicy.Fetch:
			urgent = append(urgent, copies[i].Name)
		case refreshpolicy.Renew:
			waiting = append(waiting, copies[i])
		}
	}
	sweep.Sort(waiting)
	u.warm.urgent.add(urgent...)
	u.warm.waiting.set(waiting)
	count.report()
}

// attend sees to it that what is to be kept fresh is, and that a spare copy makes room. e may be nil.
func (s *sweeper) attend(u *upstream, c *refreshpolicy.Copy, e *entry) {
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
		s.endings.noteReplacedLocked(key, nil)
		s.fills.entries.dropEvictedLocked(u, key)
	}
	s.order.Unlock()
	if e.record() != nil && e.due.Load() == 0 && !u.backingOff(e, s.now()) {
		s.fills.fetchSoon(u, name, mustFetch)
	}
}

func (s *sweeper) sweepOf(u *upstream) *refreshpolicy.Sweep {
	copies, failed := u.warm.counts()
	sweep := &refreshpolicy.Sweep{Leaf: u.parentSource != nil, Peers: s.members(u) > 1, Allowance: u.WarmUpTo - copies - failed,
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
func (s *sweeper) copyOf(u *upstream, name string) (refreshpolicy.Copy, *entry) {
	c := refreshpolicy.Copy{Name: name, Pinned: u.pins(name), Foreign: s.fills.peers.asksOwner(u, name), Tries: u.warm.triesOf(name)}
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
	if c.State == refreshpolicy.Missing {
		c.Due = never
		u.warm.forget(name)
	}
	return c, e
}

func (s *sweeper) stateOfLocked(u *upstream, e *entry) refreshpolicy.State {
	name, now := e.key.Name, s.now()
	kept, _ := u.warm.copyOf(name)
	keptFresh := u.pins(name) || s.inUse(u, e, now)
	switch {
	case u.pins(name) && e.rec == nil && e.answered():
		if now-e.confirmed < u.policy.TTL || u.lacks(name, now) || u.watchedWhole(now) {
			return refreshpolicy.Settled
		}
		return refreshpolicy.Changed
	case keptFresh && (e.fails > 0 || e.mode() == registry.ModeNone): // the refresher backs off
		return refreshpolicy.Settled
	case keptFresh, kept.changed:
		return refreshpolicy.Changed
	case !e.answered(), e.mode() == registry.ModeHard, u.reshaped(e):
		return refreshpolicy.Missing
	case u.doubts(e):
		return refreshpolicy.Doubted
	case e.confirmedLive(now):
		return refreshpolicy.Settled
	}
	return refreshpolicy.Held
}

func (s *sweeper) stateOfEvictedLocked(u *upstream, key registry.Key) (state refreshpolicy.State, due time.Duration) {
	kept, ok := u.warm.copyOf(key.Name)
	mode := s.gens.ModeSince(key, kept.tags, kept.asOf)
	lost := kept.size > 0 && (kept.unsaved || s.disk == nil)
	fits := s.mem.hasRoom(kept.size)
	switch {
	case !ok, u.pins(key.Name) && fits:
		return refreshpolicy.Missing, 0
	case lost && !fits && u.warm.diskTight.Load():
		return refreshpolicy.Settled, 0
	case kept.changed:
		return refreshpolicy.Changed, kept.due
	case lost, mode == registry.ModeHard:
		return refreshpolicy.Missing, 0
	case mode > registry.ModeNone, u.parentSource != nil && kept.soundAt < time.Duration(u.movedAt.Load()):
		return refreshpolicy.Doubted, kept.due
	}
	return refreshpolicy.Held, kept.due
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
			if left == refreshpolicy.Renew || roomForSpares { // the last look did not know what would be left
				u.warm.lookSoon()
			}
		})
	}
}

// keep does what a name needs at once, and returns its last step. A name may have waited for long,
// so the step is chosen anew.
func (s *sweeper) keep(ctx context.Context, u *upstream, name string) (step refreshpolicy.Step, out outcome) {
	if s.broughtByWatch(u.ctx, u, name) {
		return refreshpolicy.None, out
	}
	if u.pins(name) {
		return refreshpolicy.Fetch, s.fetch(ctx, u, name, 0)
	}
	step = s.next(u, name)
	if step == refreshpolicy.PeerFetch {
		s.fetchFromPeer(u, name)
		step = s.next(u, name)
	}
	if step == refreshpolicy.Fetch {
		out = s.fetch(ctx, u, name, 0)
	}
	return step, out
}

func (s *sweeper) next(u *upstream, name string) refreshpolicy.Step {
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
		if paused || whole == watchStarts || s.next(u, name) != refreshpolicy.Renew {
			continue
		}
		slots.take()
		u.awaitThrottle(name, slots)
		price, onLeaf := u.sweepTime(s.members(u)), u.parentSource != nil
		if onLeaf {
			price = refreshpolicy.AskPerName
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

// fetch gets a new copy of a name, and sends a spare one to the other members. Unless notBefore
// is 0, the registry itself is asked, and no earlier than at that cache time.
func (s *sweeper) fetch(ctx context.Context, u *upstream, name string, notBefore time.Duration) outcome {
	before, seen := s.copyOf(u, name)
	if before.State != refreshpolicy.Missing { // it may have changed since the download of a batch
		ctx = u.ctx
	}
	began := s.now()
	u.warm.fetchedAt.Store(int64(began))
	s.fills.entries.recall(ctx, u, name)
	out, _, _ := s.fills.fetchNow(warming(ctx), u, name, wanted{seen: seen, notBefore: notBefore, spare: u.parentSource != nil}, began+keyTimeout)
	c, _ := s.copyOf(u, name)
	c.Fetched, c.InVain = began, 0
	if c.State > refreshpolicy.Held {
		c.InVain = before.InVain + 1
	}
	u.warm.setTries(&c)
	renewedHere := out.stored && !out.copied && out.entry.rec != nil
	if renewedHere && !c.Pinned && s.members(u) > 1 {
		s.opts.Members.Push([]registry.Ask{{Key: out.entry.key, Source: u.fingerprint}})
	}
	return out
}

// fetchFromPeer takes the owner's copy of a name or, if this node has none, that of any member.
func (s *sweeper) fetchFromPeer(u *upstream, name string) {
	c, _ := s.copyOf(u, name)
	c.PeerFetched = s.now()
	u.warm.setTries(&c)
	a := registry.Ask{Key: registry.Key{Registry: u.Name, Name: name}, Source: u.fingerprint, Younger: -1, Any: true,
		Owner: s.fills.peers.ownedKey(u, name), OwnerOnly: c.State != refreshpolicy.Missing}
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

// The sweep takes minutes or hours to come to a copy, and does not know which ones have changed.
// If the source can tell, the member that owns the list of names asks it, fetches these, and sends
// them to the others. That is only a shortcut: the sweep still finds whatever it misses.

// followChanges renews the spare copies that have changed, until the registry is closed.
func (s *sweeper) followChanges(u *upstream, source registry.ChangeLister) {
	outdated, failed := map[string]bool{}, false
	for u.ctx.Err() == nil {
		next := s.now() + u.lookEvery()
		if s.fills.peers.owns(u, allNames) && !u.health.Open() {
			next = s.now() + refreshpolicy.ChangesPause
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

// A census is what one look has found of the names that are kept.
type census struct {
	*sweeper
	u         *upstream
	diskLimit uint64

	names, failed int
	unreadable    int // see [upstream.unreadable]
	withoutRoom   int // memory has no room for them
	spare         int
	oldest        time.Duration // when the oldest spare copy was confirmed
	bytes         uint64
	faults        []string
}

func (s *sweeper) newCensus(u *upstream) *census {
	limit, tight := s.disk.headroom()
	u.warm.diskTight.Store(tight)
	return &census{sweeper: s, u: u, diskLimit: limit, oldest: forever}
}

func (n *census) add(c *refreshpolicy.Copy, e *entry) {
	kept, ok := n.u.warm.copyOf(c.Name)
	n.names++
	n.bytes += uint64(kept.size)
	if !ok && c.InVain > 0 {
		n.failed++
	}
	if n.u.unreadable(c, e) {
		n.unreadable++
	}
	if kept.size == 0 {
		return
	}
	if e == nil && !n.mem.hasRoom(kept.size) {
		n.withoutRoom++
	}
	if c.State != refreshpolicy.Settled {
		n.spare, n.oldest = n.spare+1, min(n.oldest, kept.confirmed)
	}
}

// report keeps the census for the status, and logs a new fault.
func (n *census) report() {
	u, tight := n.u, n.u.warm.diskTight.Load()
	remedy := fmt.Sprintf("these names take %.1f MiB, and share the room with all other entries: raise that key, ", max(float64(n.bytes)/(1<<20), 0.1))
	if u.parentSource != nil {
		remedy += "narrow the leaf's token, or set parent.warm: none"
	} else {
		remedy += "or name fewer in warm"
	}
	fault := func(format string, args ...any) { n.faults = append(n.faults, fmt.Sprintf(format, args...)) }
	const noRoom = "cache.memory has no room for %d of the %d names to keep warm, so %s; %s"
	switch {
	case n.withoutRoom == 0:
	case tight:
		fault(noRoom, n.withoutRoom, n.names, "they may be missing in an outage", remedy)
	case u.parentSource != nil || u.warms():
		fault(noRoom, n.withoutRoom, n.names, "only the disk has them", remedy)
	}
	if tight && n.diskLimit > 0 && n.bytes > n.diskLimit/2 {
		fault("store.max_bytes has no room for the names to keep warm, so some may be missing after a restart; %s", remedy)
	}
	life := u.policy.StaleIfError
	tooSlow := life > 0 && u.sweepTime(n.spare) > life && n.now()-n.oldest > life
	if tooSlow && u.parentSource == nil {
		fault("some of its %d prefetched entries are older than stale_if_error, because a sweep takes %s: raise warm_rate", n.spare, u.sweepTime(n.spare).Round(time.Second))
	}
	known := len(u.warm.faults())
	u.warm.census.Store(n)
	if len(n.faults) > known {
		n.opts.Logger.Warn("not all names are cached for an outage", "registry", u.Name, "reason", n.faults[len(n.faults)-1])
	}
}

// The sweep takes minutes or hours to renew all spare copies, so a collapse of services that nobody uses would go
// unnoticed for as long. When a service loses or gains most of its healthy instances, the member therefore fetches a
// random sample of the copies, and estimates from it what the others have lost.

const (
	// spotCheckEvery is the least pause between two samples. If the sweep rests, one copy is renewed so often.
	spotCheckEvery = 15 * time.Second
	// spotCheckPause follows the second whole sample in a row, so that a lasting loss costs fewer calls than the sweep.
	spotCheckPause = time.Minute
	spotCheckSize  = 32
	// A sample ends early once at most a third of it has swung, not counting its first leastSpotCheck copies.
	leastSpotCheck = 3
	// lossCounts is for how long the loss that a copy shows is taken for its part in a collapse, so that no estimate adds another.
	lossCounts = time.Hour
)

// An estimate is the share of the healthy instances that are gone, among the copies from before a cache time.
type estimate struct {
	share  float64
	before time.Duration
}

// swings reports whether a service has lost over half of its healthy instances, or has more than doubled them.
func swings(before, after int) bool { return max(before, after) > 2*min(before, after) }

// keepEstimate keeps the estimate of a registry, until that is closed.
func (s *sweeper) keepEstimate(u *upstream) {
	for wasWhole := false; u.ctx.Err() == nil; {
		isDue := false
		select {
		case <-u.warm.swung:
			isDue = retry.Sleep(u.ctx, time.Second) == nil // the other services may be just about to follow
		case <-time.After(spotCheckEvery):
			isDue = s.unseenLoss(u) > 0
		case <-u.ctx.Done():
			return
		}
		switch {
		case !s.opts.SpotChecks() || u.health.Open():
		case isDue:
			isWhole, pause := s.spotCheck(u), spotCheckEvery
			if isWhole && wasWhole {
				pause = spotCheckPause
			}
			wasWhole = isWhole
			_ = retry.Sleep(u.ctx, pause) // the loop notices the end too
		default:
			wasWhole = false
			s.checkOne(u)
		}
	}
}

// checkOne renews one copy, unless the sweep has just done so, or no collapse could spare the services in use.
func (s *sweeper) checkOne(u *upstream) {
	if s.now()-time.Duration(u.warm.fetchedAt.Load()) < spotCheckEvery/2 || !s.fills.peers.owns(u, allNames) {
		return
	}
	copies, healthy, ofAll := s.unconfirmed(u, s.now())
	if len(copies) > 0 && (2*healthy > ofAll || u.warm.estimate.Load() != nil) {
		s.fetch(u.ctx, u, inRandomOrder(copies, s.now())[0].name, s.now())
	}
}

// spotCheck replaces the estimate, and reports whether the sample has run to its end.
func (s *sweeper) spotCheck(u *upstream) (isWhole bool) {
	began := s.now()
	copies, _, _ := s.unconfirmed(u, began)
	var lost, weighed float64
	var compared, swung, vanishing int
	for _, c := range inRandomOrder(copies, began)[:min(len(copies), spotCheckSize)] {
		if out := s.fetch(u.ctx, u, c.name, began); out.err != nil && out.err.NameOnly {
			continue
		} else if out.err != nil {
			return false // an outage says nothing about the instances
		}
		now, _ := u.warm.copyOf(c.name)
		vanishing += int(now.vanishing)
		if c.healthy > 0 && !c.hasLost {
			lost, weighed = lost+max(1-float64(now.healthy)/float64(c.healthy), 0), weighed+1
		}
		if swings(c.healthy, now.healthy) {
			swung++
		}
		if c.healthy+now.healthy > 0 {
			compared++
		}
		if compared >= leastSpotCheck+3*swung {
			u.warm.estimate.Store(nil)
			return false
		}
	}
	// The standard error is taken off, because a false alarm may freeze the registry.
	var e *estimate
	if share := lost / weighed; lost > 0 {
		e = &estimate{share - math.Sqrt(share*(1-share)/weighed), began}
	} else if vanishing > 0 { // an earlier sample has met all of these, and their grace goes on
		e = &estimate{0, began}
	}
	u.warm.estimate.Store(e)
	return true
}

type spareCopy struct {
	name    string
	healthy int
	hasLost bool // see lossCounts
	rank    float64
}

// unconfirmed returns the copies from before a cache time that nothing keeps fresh, their healthy instances, and those of all copies.
func (s *sweeper) unconfirmed(u *upstream, before time.Duration) (copies []spareCopy, healthy, ofAll int) {
	now := s.now()
	u.warm.mu.Lock()
	for name, kept := range u.warm.copies {
		if ofAll += kept.healthy; kept.size > 0 && kept.confirmed < before {
			copies = append(copies, spareCopy{name: name, healthy: kept.healthy, hasLost: kept.lostAt != 0 && now-kept.lostAt < lossCounts})
		}
	}
	u.warm.mu.Unlock()
	copies = slices.DeleteFunc(copies, func(kept spareCopy) bool {
		e := s.mem.peek(registry.Key{Registry: u.Name, Name: kept.name})
		isFollowed := e != nil && (e.confirmedLive(now) || s.inUse(u, e, now))
		return isFollowed || !u.spares(kept.name)
	})
	for _, kept := range copies {
		healthy += kept.healthy
	}
	return copies, healthy, ofAll
}

// inRandomOrder gives each healthy instance the same chance to bring its service to the front. The
// mean of the shares that the first services have lost then estimates the share of all instances.
// The copies come in the order of a map, so each draws its number by a hash of its name and the time.
func inRandomOrder(copies []spareCopy, now time.Duration) []spareCopy {
	hasher, salt := seeded.NewHasher(), now.String()
	for i := range copies {
		uniform := float64(hasher.Pair(salt, copies[i].name)) / math.MaxUint64
		copies[i].rank = -math.Log(uniform) / float64(max(copies[i].healthy, 1))
	}
	slices.SortFunc(copies, func(a, b spareCopy) int { return cmp.Compare(a.rank, b.rank) })
	return copies
}

func (s *sweeper) unseenLoss(u *upstream) int {
	e := u.warm.estimate.Load()
	if e == nil {
		return 0
	}
	copies, healthy, _ := s.unconfirmed(u, e.before)
	for _, kept := range copies {
		if kept.hasLost {
			healthy -= kept.healthy
		}
	}
	return int(max(e.share, 0) * float64(healthy))
}

// vanishing returns the healthy instances that only the grace for empty answers keeps, if a sample has shown a loss.
// The estimate leaves out the sample itself, which is most of a small registry.
func (w *warmSet) vanishing() (instances int) {
	if w.estimate.Load() == nil {
		return 0
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, kept := range w.copies {
		instances += int(kept.vanishing)
	}
	return instances
}

// Unconfirmed returns how many services of a registry have spare copies, which may be outdated, and
// how many of the healthy instances in these copies are gone by the last sample.
func (c *Cache) Unconfirmed(registryName string) (services, lost int) {
	u := c.ups.Load().byName[registryName]
	if u == nil || u.seesAll() {
		return 0, 0
	}
	if n := u.warm.census.Load(); n != nil {
		services = n.spare
	}
	return services, c.sweeper.unseenLoss(u) + u.warm.vanishing()
}
