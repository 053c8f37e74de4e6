package cache

import (
	"context"
	"fmt"
	"hash/fnv"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/mirror/worth"
)

// Each response of a mirror has two homes; package placement has the model. This file follows the members. homes_offer.go
// is the holder's side, homes_take.go the home's, and homes_worth.go tells a full disk what the cluster knows.

// A homeCluster is a [Cluster] whose members can offer each other responses. Its Fetch and Push heed [registry.Ask.Member].
type homeCluster interface {
	dutyCluster
	// OfferTo returns what [Cache.TakeOffers] returns on a member.
	OfferTo(ctx context.Context, member uint64, offers []byte) ([]byte, error)
	// SendParcels returns what [Cache.TakeParcels] returns on a member. It calls pack when it would call [Cache.Copy].
	SendParcels(ctx context.Context, member uint64, pack func() []byte) ([]byte, error)
	// Returns reports whether the last word of a member was [duty.Announcement.Returns].
	Returns(member uint64) bool
}

const (
	rosterEvery = 200 * time.Millisecond // how often the members are looked at
	// A new roster counts once it has lasted for rosterSettles, or for absenceSettles if it lacks a member.
	// A member that has stopped cleanly keeps its place for returnWithin, so that a restart moves no copies.
	rosterSettles, absenceSettles, returnWithin = time.Second, 5 * time.Second, 45 * time.Second
	// surveyAgain is the least time between two surveys that no change of the members has caused.
	surveyAgain = 10 * time.Minute
	// homesPoll is how often a caller looks whether the copies for which it waits have moved.
	homesPoll = 20 * time.Millisecond
	// progressName is the name of the [placement.Progress] among the identities of registries, whose names have no slash.
	progressName = "/homes"
)

// homes keep the responses of this member at their homes. They are nil on any other node.
type homes struct {
	*mirrors
	cluster  homeCluster
	size     uint64 // see [duty.Announcement]
	intake   intake
	notes    placement.Notes
	leaving  atomic.Bool
	crowded  atomic.Bool
	resumed  atomic.Bool   // the disk no longer has the progress of the last stop
	reviewed atomic.Uint64 // the roster under which all files were last judged

	lastSearch atomic.Pointer[readsSearch] // see tellReads

	mu       sync.Mutex // protects the fields below, and those of plans; it may be taken under the order lock
	plan     *homePlan
	progress placement.Progress
	tickets  uint64
	homeless placement.Set // a home has declined these
}

// A homePlan is the work under one roster. It begins with a survey, which offers what this member has not offered under it yet.
type homePlan struct {
	table  *duty.Table // nil: none has counted yet
	began  time.Duration
	ctx    context.Context
	cancel context.CancelFunc

	lanes      map[laneKey]*offerLane
	since      int64 // the mark of the roster when the plan began
	unplaced   int64 // the least [placement.Task.Since] of the tasks that have failed
	found      int   // by the survey
	logged     bool  // the log has told of its start
	surveyed   bool
	overflowed bool // a response has found no room in the queues, so another survey is due
	gaveUp     bool // a home has put a response off for too long, so another survey is due some time
}

func newHomes(ms *mirrors) *homes {
	cluster, ok := ms.opts.Cluster.(homeCluster)
	if !ok || ms.disk == nil {
		return nil
	}
	h := &homes{mirrors: ms, cluster: cluster, plan: &homePlan{cancel: func() {}}, homeless: placement.Set{}}
	h.intake.pace = rate.NewLimiter(intakeRate, intakeBurst)
	h.intake.small, h.intake.large = make(chan struct{}, smallAtOnce), make(chan struct{}, largeAtOnce)
	ms.disk.homes, ms.bodies.Judge = h, h.judge
	if s, ok := ms.disk.store.(yieldingStore); ok {
		h.size = s.MaxBytes()
		s.EvictInTurn(h.yieldingEntries)
	}
	return h
}

// resume takes the progress of a clean stop off the disk, so that a crash leaves none.
func (h *homes) resume() {
	store := h.disk.store
	text, _ := store.Identity(progressName) // without it, all is offered again
	progress, ok := placement.Resume(text, store.Now())
	if cleared := text == "" || store.SetIdentity(progressName, "") == nil; !ok || !cleared {
		progress = placement.Progress{Seed: rand.Uint64()}
	}
	h.mu.Lock()
	h.progress = progress
	h.mu.Unlock()
	h.crowded.CompareAndSwap(false, progress.Crowded)
	h.resumed.Store(true)
	h.announceDisk()
}

// stop writes the progress, after the last entries. h may be nil.
func (h *homes) stop() {
	if h == nil || !h.resumed.Load() || !h.keepsAny() {
		return
	}
	crowded := h.isCrowded()
	h.mu.Lock()
	h.markLocked()
	h.progress.Crowded = crowded
	text := h.progress.Stop(h.disk.store.Now())
	h.mu.Unlock()
	if err := h.disk.store.SetIdentity(progressName, text); err != nil {
		h.disk.warn("the members will compare all responses after the next start", err)
	}
}

// markLocked notes how far the plan has come.
func (h *homes) markLocked() {
	p := h.plan
	if !p.surveyed {
		return
	}
	before := min(p.unplaced, h.disk.store.Now()-markSlack)
	for _, l := range p.lanes {
		for t := range l.All {
			before = min(before, t.Since)
		}
	}
	h.progress.Mark(p.table.Roster(), before)
}

// run follows the roster until the cache closes.
func (h *homes) run() {
	h.order.Lock()
	h.disk.spawnLocked(h.resume)
	h.disk.spawnLocked(h.keepTellingReads)
	h.order.Unlock()
	var roster uint64
	var since time.Duration
	away := map[uint64]time.Duration{}
	for retry.Sleep(h.ctx, rosterEvery) == nil {
		h.announceDisk()
		table, now := h.cluster.Duties(), h.now()
		awaited := h.awaitsReturn(table, away)
		if table.Roster() != roster || !h.opts.Cluster.Synced() {
			roster, since = table.Roster(), now
		} else if !awaited && h.resumed.Load() && h.needsPlan(table, now-since) {
			h.beginPlan(table)
		}
	}
}

// announceDisk tells the members what [duty.Announcement] says of copies.
func (h *homes) announceDisk() {
	regained, directory := h.regainedRoom(), h.disk.store.Directory()
	table := h.cluster.Duties()
	h.mu.Lock()
	if regained {
		h.progress.Seed = rand.Uint64()
	}
	var disk, surveyed uint64
	for _, u := range h.ups.Load().all {
		if u.hasHomes() && directory != 0 && h.resumed.Load() && !h.leaving.Load() {
			sum := fnv.New64a()
			fmt.Fprintln(sum, h.progress.Seed, directory, h.size, table.Own().Zone, u.Name, u.fingerprint, table.Registry(u.Name).ByDisks())
			disk += sum.Sum64()
		}
	}
	if h.plan.surveyed && disk != 0 {
		surveyed = h.plan.table.Roster()
	}
	h.mu.Unlock()
	crowded, full := h.isCrowded(), h.isFull(-h.bodies.BytesOf(worth.Sent))
	h.cluster.Announce(func(a *duty.Announcement) { a.Disk, a.Surveyed, a.Crowded, a.Full = disk, surveyed, crowded, full })
}

// hasHomes reports whether the members keep the entries of u for each other. u may be nil.
func (u *upstream) hasHomes() bool { return u != nil && u.mirror != nil && !u.private() }

func (h *homes) keepsAny() bool { return slices.ContainsFunc(h.ups.Load().all, (*upstream).hasHomes) }

// awaitsReturn reports whether a roster differs from that of the plan only by members that restart. Their offers wait
// in the queues meanwhile. away has since when each is missed, and is the caller's to keep.
func (h *homes) awaitsReturn(table *duty.Table, away map[uint64]time.Duration) bool {
	planned := h.plan.table // only this goroutine replaces the plan
	whole := table.Roster()
	for _, m := range planned.Members() {
		since, missed := away[m.ID]
		switch {
		case !m.KeepsCopies() || m.Self:
		case table.Keeps(m.ID):
			delete(away, m.ID)
		case !missed && h.cluster.Returns(m.ID):
			away[m.ID] = h.now()
			whole += m.PartOfRoster()
		case missed && h.now()-since < returnWithin:
			whole += m.PartOfRoster()
		}
	}
	maps.DeleteFunc(away, func(id uint64, _ time.Duration) bool { return !planned.Keeps(id) })
	return whole != table.Roster() && whole == planned.Roster()
}

// needsPlan reports whether a survey is due under a table whose roster has lasted for some time.
func (h *homes) needsPlan(table *duty.Table, lasted time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.plan
	isAbsent := func(was duty.Member) bool {
		return was.KeepsCopies() && !slices.ContainsFunc(table.Members(), func(m duty.Member) bool { return m.ID == was.ID && m.Synced })
	}
	stillJoins := p.table == nil && len(h.progress.Marks) > 0 // it does not hear all that it knew
	switch {
	case table.Roster() == p.table.Roster():
		soon, late := p.overflowed && p.queued() == 0, (p.overflowed || p.gaveUp) && h.now()-p.began >= surveyAgain
		return p.surveyed && (soon || late)
	case h.leaving.Load(), p.table == nil && h.progress.Before(table.Roster()) != 0:
		return true
	case stillJoins || slices.ContainsFunc(p.table.Members(), isAbsent):
		return lasted >= absenceSettles
	}
	return lasted >= rosterSettles
}

// beginPlan replaces the plan. The new one begins with the responses that may have no second copy yet.
func (h *homes) beginPlan(table *duty.Table) {
	p := &homePlan{table: table, began: h.now(), lanes: map[laneKey]*offerLane{}, unplaced: math.MaxInt64}
	p.ctx, p.cancel = context.WithCancel(h.ctx)
	for _, m := range table.Members() {
		if m.KeepsCopies() && !m.Self {
			for _, key := range []laneKey{{m.ID, false, false}, {m.ID, false, true}, {m.ID, true, false}, {m.ID, true, true}} {
				p.lanes[key] = &offerLane{laneKey: key, takesParcels: m.Said.Size != 0, wake: newSignal()}
			}
		}
	}
	changed := table.Roster() != h.plan.table.Roster() // only this goroutine replaces the plan
	if p.logged = changed && len(p.lanes) > 0; p.logged {
		h.opts.Logger.Info("copying responses to their homes, because the members or their disks have changed", "peers", len(p.lanes)/4)
	}
	h.order.Lock()
	defer h.order.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.plan.cancel()
	h.markLocked()
	if p.since = h.progress.Before(table.Roster()); p.since == 0 && len(p.lanes) > 0 {
		h.crowded.Store(false)
	}
	for key, l := range h.plan.lanes {
		for _, t := range l.Urgent() {
			t.Last = h.leaving.Load()
			p.add(t, key.large, 0)
		}
	}
	if h.plan = p; changed {
		h.homeless = placement.Set{}
	}
	for _, l := range p.lanes {
		h.disk.spawnLocked(func() { h.runLane(p, l) })
	}
	h.disk.spawnLocked(func() { h.survey(p) })
}
