package cache

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/duty"
)

// Each response of a mirror has two homes; package placement has the model. This file follows the members.
// homes_offer.go is the holder's side, homes_take.go the home's, and homes_surplus.go decides what leaves a full disk.

// A homeCluster is a [Cluster] whose members can offer each other responses. Its Fetch heeds [registry.Ask.Member].
type homeCluster interface {
	dutyCluster
	// OfferTo returns what [Cache.TakeOffers] returns on a member.
	OfferTo(ctx context.Context, member uint64, offers []byte) ([]byte, error)
}

const (
	rosterEvery = 200 * time.Millisecond // how often the members are looked at
	// A new roster counts once it has lasted for rosterSettles. If it lacks a member, it must last for
	// absenceSettles, so that a restart moves no copies.
	rosterSettles, absenceSettles = time.Second, 5 * time.Second
	// surveyAgain is the least time between two surveys that no change of the members has caused.
	surveyAgain = 10 * time.Minute
	// homesPoll is how often a caller looks whether the copies for which it waits have moved.
	homesPoll = 20 * time.Millisecond
)

// homes keep the responses of this member at their homes. They are nil on any other node.
type homes struct {
	*mirrors
	cluster homeCluster
	intake  intake
	leaving atomic.Bool

	mu       sync.Mutex // protects the fields below, and those of plans; it may be taken under the order lock
	plan     *homePlan
	seed     maphash.Seed // of this member's Announcement.Disk
	tickets  uint64
	surplus  placement.Set
	borrowed placement.Set // in an outage, and without free room
	homeless placement.Set // a home has declined these
}

// A homePlan is the work under one roster. It begins with a survey, which offers all that this member holds.
type homePlan struct {
	table  *duty.Table // nil: none has counted yet
	began  time.Duration
	ctx    context.Context
	cancel context.CancelFunc

	lanes      map[laneKey]*offerLane
	yielded    surplusBytes
	logged     bool // the log has told of its start
	surveyed   bool
	overflowed bool // a response has found no room in the queues, so another survey is due
	gaveUp     bool // a home has put a response off for too long, so another survey is due some time
}

func newHomes(ms *mirrors) *homes {
	cluster, ok := ms.opts.Cluster.(homeCluster)
	if !ok || ms.disk == nil {
		return nil
	}
	h := &homes{mirrors: ms, cluster: cluster, seed: maphash.MakeSeed(), plan: &homePlan{cancel: func() {}},
		surplus: placement.Set{}, borrowed: placement.Set{}, homeless: placement.Set{}}
	h.intake.pace = rate.NewLimiter(intakeRate, intakeBurst)
	h.intake.small, h.intake.large = make(chan struct{}, smallAtOnce), make(chan struct{}, largeAtOnce)
	ms.disk.isSurplus, ms.disk.leavesOut = h.isSurplus, h.staysInMemory
	if s, ok := ms.disk.store.(yieldingStore); ok {
		s.EvictFirst(h)
	}
	return h
}

// run follows the roster until the cache closes.
func (h *homes) run() {
	var roster uint64
	var since time.Duration
	for first := true; first || retry.Sleep(h.ctx, rosterEvery) == nil; first = false {
		h.announceDisk()
		table, now := h.cluster.Duties(), h.now()
		if table.Roster() != roster || !h.opts.Cluster.Synced() {
			roster, since = table.Roster(), now
		} else if h.needsPlan(table, now-since) {
			h.beginPlan(table)
		}
	}
}

// announceDisk tells the members what [duty.Announcement] says of copies.
func (h *homes) announceDisk() {
	regained, directory := h.regainedRoom(), h.disk.store.Directory()
	h.mu.Lock()
	if regained {
		h.seed = maphash.MakeSeed()
	}
	var disk, surveyed uint64
	for _, u := range h.ups.Load().all {
		if u.hasHomes() && directory != 0 && !h.leaving.Load() {
			disk += maphash.Comparable(h.seed, [2]string{u.Name, u.fingerprint}) + uint64(directory)
		}
	}
	if h.plan.surveyed && disk != 0 {
		surveyed = h.plan.table.Roster()
	}
	h.mu.Unlock()
	h.cluster.Announce(func(a *duty.Announcement) { a.Disk, a.Surveyed = disk, surveyed })
}

// hasHomes reports whether the members keep the entries of u for each other. u may be nil.
func (u *upstream) hasHomes() bool { return u != nil && u.mirror != nil && !u.private() }

// needsPlan reports whether a survey is due under a table whose roster has lasted for some time.
func (h *homes) needsPlan(table *duty.Table, lasted time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.plan
	isAbsent := func(was duty.Member) bool {
		return was.KeepsCopies() && !slices.ContainsFunc(table.Members(), func(m duty.Member) bool { return m.ID == was.ID && m.Synced })
	}
	switch {
	case table.Roster() == p.table.Roster():
		soon, late := p.overflowed && p.queued() == 0, (p.overflowed || p.gaveUp) && h.now()-p.began >= surveyAgain
		return p.surveyed && (soon || late)
	case h.leaving.Load():
		return true
	case slices.ContainsFunc(p.table.Members(), isAbsent):
		return lasted >= absenceSettles
	}
	return lasted >= rosterSettles
}

// beginPlan replaces the plan. The new one begins with the responses that may have no second copy yet.
// If a home has gone, no copy is surplus until the survey has found that again.
func (h *homes) beginPlan(table *duty.Table) {
	p := &homePlan{table: table, began: h.now(), lanes: map[laneKey]*offerLane{}}
	p.ctx, p.cancel = context.WithCancel(h.ctx)
	for _, m := range table.Members() {
		if m.KeepsCopies() && !m.Self {
			for _, key := range []laneKey{{m.ID, false}, {m.ID, true}} {
				p.lanes[key] = &offerLane{laneKey: key, wake: newSignal()}
			}
		}
	}
	p.logged = len(p.lanes) > 0 && table.Roster() != h.plan.table.Roster() // only this goroutine replaces the plan
	if p.logged {
		h.opts.Logger.Info("copying responses to their homes, because the members or their disks have changed", "peers", len(p.lanes)/2)
	}
	h.order.Lock()
	defer h.order.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.plan.cancel()
	for key, l := range h.plan.lanes {
		for _, t := range l.Urgent() {
			p.add(t, key.large, 0)
		}
		if p.lanes[key] == nil {
			h.surplus = placement.Set{}
			h.bodies.ReclaimAll()
		}
	}
	h.plan, h.homeless = p, placement.Set{}
	for _, l := range p.lanes {
		h.disk.spawnLocked(func() { h.runLane(p, l) })
	}
	h.disk.spawnLocked(func() { h.survey(p) })
}

// HomeStats say how far the responses of mirrors have reached their homes.
type HomeStats struct {
	// Settled says that nothing is queued here, and that each member has offered what it holds since the members
	// last changed. A node without a cluster, a mirror or a store is always settled.
	Settled     bool
	Queued      int    // responses that this member has yet to offer, as far as it has looked
	WithoutRoom int    // responses that a home has declined since the members last changed
	Copied      uint64 // responses that this member has received as their home
	CopiedBytes uint64
}

// Homes returns the counts.
func (c *Cache) Homes() HomeStats {
	h := c.mirrors.homes
	if h == nil {
		return HomeStats{Settled: true}
	}
	h.mu.Lock()
	s := HomeStats{Queued: h.plan.queued(), WithoutRoom: len(h.homeless), Copied: h.intake.copied.Load(), CopiedBytes: h.intake.bytes.Load()}
	h.mu.Unlock()
	s.Settled = s.Queued == 0 && h.surveyed()
	return s
}

// AwaitHomes reports whether the member is settled but for the responses that it stores from now on, and waits
// for the earlier ones until ctx ends. Under steady misses, its queues are hardly ever empty.
func (c *Cache) AwaitHomes(ctx context.Context) bool {
	h := c.mirrors.homes
	return h == nil || h.surveyed() && h.awaitQueued(ctx) && h.surveyed()
}

// surveyed reports whether the surveys under the present roster have ended. A member that leaves only needs its own.
func (h *homes) surveyed() bool {
	if !slices.ContainsFunc(h.ups.Load().all, (*upstream).hasHomes) {
		return true
	}
	table, synced := h.cluster.Duties(), h.opts.Cluster.Synced()
	listed := slices.ContainsFunc(table.Members(), func(m duty.Member) bool { return m.Self && m.KeepsCopies() })
	h.mu.Lock()
	defer h.mu.Unlock()
	own := h.plan.surveyed && !h.plan.overflowed && h.plan.table.Roster() == table.Roster()
	if h.leaving.Load() {
		return own && !listed
	}
	return own && synced && listed && table.Surveyed()
}

// awaitQueued waits for the responses that are queued by now, and reports whether ctx has left time for that.
func (h *homes) awaitQueued(ctx context.Context) bool {
	h.mu.Lock()
	ticket := h.tickets
	h.mu.Unlock()
	return h.poll(ctx, func() bool { return !h.plan.hasUpTo(ticket) })
}

// poll waits until a condition holds under the mutex, or returns false when ctx ends.
func (h *homes) poll(ctx context.Context, holds func() bool) bool {
	for {
		h.mu.Lock()
		done := holds()
		h.mu.Unlock()
		if done || retry.Sleep(ctx, homesPoll) != nil {
			return done
		}
	}
}

// HandOver makes this member no home any more, and offers its responses to the homes that they have then, until
// ctx ends. It returns how many are left, as far as it has looked.
func (c *Cache) HandOver(ctx context.Context) (left int) {
	h := c.mirrors.homes
	if h == nil {
		return 0
	}
	h.leaving.Store(true)
	h.announceDisk()
	for h.hasHeirs() && !c.AwaitHomes(ctx) {
		if retry.Sleep(ctx, homesPoll) != nil {
			break
		}
	}
	s := c.Homes()
	return s.Queued + s.WithoutRoom
}

func (h *homes) hasHeirs() bool {
	return slices.ContainsFunc(h.cluster.Duties().Members(), func(m duty.Member) bool { return !m.Self && m.KeepsCopies() })
}
