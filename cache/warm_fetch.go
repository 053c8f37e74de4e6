package cache

import (
	"cmp"
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/edgecache/edgecache/cache/internal/upkeep"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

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
		s.opts.Cluster.Push([]registry.Ask{{Key: out.entry.key, Source: u.fingerprint}})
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
