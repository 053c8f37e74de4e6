package cache

import (
	"context"
	"fmt"
	"hash/fnv"
	"hash/maphash"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/eviction"
	"github.com/edgecache/edgecache/registry"
	"golang.org/x/time/rate"
)

// Each response of a mirror has two homes, and package placement has the model. The homes follow the members,
// rebalance the disk when those change, and lend their copies. None of that asks the origin.

const (
	rosterEvery = 200 * time.Millisecond // how often the members are looked at
	// A new roster counts once it has lasted for rosterSettles, or for absenceSettles if it lacks a member.
	// A member that has stopped cleanly keeps its place for returnWithin, so that a restart moves no copies.
	rosterSettles, absenceSettles, returnWithin = time.Second, 5 * time.Second, 45 * time.Second
	// rebalanceAgain is the least time between two rebalances that no change of the members has caused.
	rebalanceAgain = 10 * time.Minute
	// homesPoll is how often a caller looks whether the copies for which it waits have moved.
	homesPoll = 20 * time.Millisecond
	// progressName is the name of the [placement.Progress] among the identities of registries, whose names have no slash.
	progressName = "/homes"
)

// homes keep the responses of this member at their homes. They are nil on any other node.
type homes struct {
	*mirrors
	size     uint64 // see [ownership.Announcement]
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

// A homePlan is the work under one roster. It begins with a rebalance, which offers what this member has not offered under it yet.
type homePlan struct {
	table  *ownership.Table // nil: none has counted yet
	began  time.Duration
	ctx    context.Context
	cancel context.CancelFunc

	lanes      map[laneKey]*offerLane
	since      int64 // the mark of the roster when the plan began
	unplaced   int64 // the least [placement.Task.Since] of the tasks that have failed
	found      int   // by the rebalance
	logged     bool  // the log has told of its start
	rebalanced bool
	overflowed bool // a response has found no room in the queues, so another rebalance is due
	gaveUp     bool // a home has put a response off for too long, so another rebalance is due some time
}

func (p *homePlan) queued() (n int) {
	for _, l := range p.lanes {
		n += l.Len()
	}
	return n
}

func (p *homePlan) bytes() (n int) {
	for _, l := range p.lanes {
		n += l.Bytes()
	}
	return n
}

func (p *homePlan) hasUpTo(ticket uint64) bool {
	for _, l := range p.lanes {
		if l.HasUpTo(ticket) {
			return true
		}
	}
	return false
}

func (p *homePlan) waits(key registry.Key) bool {
	for _, l := range p.lanes {
		if l.Waits(key) {
			return true
		}
	}
	return false
}

// add queues a task for the next home of its name after some member, and reports whether there is one. 0 stands for none.
// A member that leaves goes on to the others.
func (p *homePlan) add(t placement.Task, large bool, after uint64) bool {
	most := 2
	if after != 0 && !p.table.Keeps(p.table.Own().ID) {
		most = len(p.table.Members())
	}
	ranking := p.table.Registry(t.Registry).Ranking(t.Name, most)
	passed := slices.IndexFunc(ranking, func(m ownership.Worker) bool { return m.ID == after })
	for _, home := range ranking[passed+1:] {
		if !home.Self {
			l := p.lanes[laneKey{home.ID, large, ranking[0].Self && (large || t.Size >= bodies.LeastFiled)}]
			t.Whole = t.Whole && t.Holder != home.ID
			l.Add(t)
			l.wake.send()
			return true
		}
	}
	return false
}

func newHomes(ms *mirrors) *homes {
	if ms.opts.Members == nil || ms.disk == nil {
		return nil
	}
	h := &homes{mirrors: ms, plan: &homePlan{cancel: func() {}}, homeless: placement.Set{}}
	h.intake.pace = rate.NewLimiter(intakeRate, intakeBurst)
	h.intake.small, h.intake.large = make(chan struct{}, smallAtOnce), make(chan struct{}, largeAtOnce)
	ms.disk.homes, ms.bodies.Judge = h, h.judge
	h.size = ms.disk.store.MaxBytes()
	ms.disk.store.EvictInTurn(h.yieldingEntries)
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
	if !p.rebalanced {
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
		table, now := h.opts.Members.Ownership(), h.now()
		awaited := h.awaitsReturn(table, away)
		if table.Roster() != roster || !h.cluster.Synced() {
			roster, since = table.Roster(), now
		} else if !awaited && h.resumed.Load() && h.needsPlan(table, now-since) {
			h.beginPlan(table)
		}
	}
}

// announceDisk tells the members what [ownership.Announcement] says of copies.
func (h *homes) announceDisk() {
	regained, directory := h.regainedRoom(), h.disk.store.Directory()
	table := h.opts.Members.Ownership()
	h.mu.Lock()
	if regained {
		h.progress.Seed = rand.Uint64()
	}
	var disk, rebalanced uint64
	for _, u := range h.ups.Load().all {
		if u.hasHomes() && directory != 0 && h.resumed.Load() && !h.leaving.Load() {
			sum := fnv.New64a()
			fmt.Fprintln(sum, h.progress.Seed, directory, h.size, table.Own().Zone, u.Name, u.fingerprint, table.Registry(u.Name).ByDisks())
			disk += sum.Sum64()
		}
	}
	if h.plan.rebalanced && disk != 0 {
		rebalanced = h.plan.table.Roster()
	}
	h.mu.Unlock()
	crowded, full := h.isCrowded(), h.isFull(-h.bodies.BytesOf(eviction.Sent))
	h.opts.Members.Announce(func(a *ownership.Announcement) {
		a.Disk, a.Rebalanced, a.Crowded, a.Full = disk, rebalanced, crowded, full
	})
}

func (h *homes) keepsAny() bool { return slices.ContainsFunc(h.ups.Load().all, (*upstream).hasHomes) }

// awaitsReturn reports whether a roster differs from that of the plan only by members that restart. Their offers wait
// in the queues meanwhile. away has since when each is missed, and is the caller's to keep.
func (h *homes) awaitsReturn(table *ownership.Table, away map[uint64]time.Duration) bool {
	planned := h.plan.table // only this goroutine replaces the plan
	whole := table.Roster()
	for _, m := range planned.Members() {
		since, missed := away[m.ID]
		switch {
		case !m.KeepsCopies() || m.Self:
		case table.Keeps(m.ID):
			delete(away, m.ID)
		case !missed && h.opts.Members.Returns(m.ID):
			away[m.ID] = h.now()
			whole += m.PartOfRoster()
		case missed && h.now()-since < returnWithin:
			whole += m.PartOfRoster()
		}
	}
	maps.DeleteFunc(away, func(id uint64, _ time.Duration) bool { return !planned.Keeps(id) })
	return whole != table.Roster() && whole == planned.Roster()
}

// needsPlan reports whether a rebalance is due under a table whose roster has lasted for some time.
func (h *homes) needsPlan(table *ownership.Table, lasted time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.plan
	isAbsent := func(was ownership.Member) bool {
		return was.KeepsCopies() && !slices.ContainsFunc(table.Members(), func(m ownership.Member) bool { return m.ID == was.ID && m.Synced })
	}
	stillJoins := p.table == nil && len(h.progress.Marks) > 0 // it does not hear all that it knew
	switch {
	case table.Roster() == p.table.Roster():
		soon, late := p.overflowed && p.queued() == 0, (p.overflowed || p.gaveUp) && h.now()-p.began >= rebalanceAgain
		return p.rebalanced && (soon || late)
	case h.leaving.Load(), p.table == nil && h.progress.Before(table.Roster()) != 0:
		return true
	case stillJoins || slices.ContainsFunc(p.table.Members(), isAbsent):
		return lasted >= absenceSettles
	}
	return lasted >= rosterSettles
}

// beginPlan replaces the plan. The new one begins with the responses that may have no second copy yet.
func (h *homes) beginPlan(table *ownership.Table) {
	p := &homePlan{table: table, began: h.now(), lanes: map[laneKey]*offerLane{}, unplaced: math.MaxInt64}
	p.ctx, p.cancel = context.WithCancel(h.ctx)
	for _, m := range table.Members() {
		if m.KeepsCopies() && !m.Self {
			for _, key := range []laneKey{{m.ID, false, false}, {m.ID, false, true}, {m.ID, true, false}, {m.ID, true, true}} {
				p.lanes[key] = &offerLane{laneKey: key, wake: newSignal()}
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
	h.disk.spawnLocked(func() { h.rebalance(p) })
}

// find returns the newest entry of a key, or nil, and leaves memory as it is. An entry from the disk may refer to its
// document. It waits for the disk without limit.
func (h *homes) find(u *upstream, key registry.Key) *entry {
	if !u.hasHomes() {
		return nil
	}
	h.order.Lock()
	e, queued := h.mem.peek(key), h.disk.findLocked(key)
	onDisk := !e.known() && queued == nil && !h.disk.lacksLocked(key)
	if !e.known() && queued != nil {
		e = queued.entry
	}
	h.order.Unlock()
	if onDisk {
		return h.disk.readOnly(u, key)
	}
	return e
}

// findWhole is find with the document put back.
func (h *homes) findWhole(u *upstream, key registry.Key) *entry {
	e := h.find(u, key)
	body := mirror.BodyOf(e.record())
	if body.ID == "" || !bodies.IsFiled(body.Length) || h.mem.peek(key) == e {
		return e
	}
	document, err := h.bodies.Get(key, body.ID, body.Length)
	if err != nil {
		return nil
	}
	whole := e.clone()
	whole.rec = withDocument(e.rec, document)
	return whole
}

// ownerOf returns the id of the member that owns a response, or 0. h may be nil.
func (h *homes) ownerOf(key registry.Key) uint64 {
	if h != nil {
		if owner, ok := h.opts.Members.Ownership().Registry(key.Registry).Owner(key.Name); ok {
			return owner.ID
		}
	}
	return 0
}

// describe returns the offer of an entry, or nil if it is none for a home. file is the id that a file of its body has.
func (h *homes) describe(u *upstream, e *entry) (_ *placement.Offer, file string) {
	cp, ok := h.copyForHome(u, e)
	if !ok {
		return nil, ""
	}
	rec := cp.Record
	body := mirror.BodyOf(rec)
	content := body.ID
	switch {
	case body.ID == "":
		body.Length = int64(len(rec.Document))
		body.ID, content = bodies.IDsOf(e.key, rec.Document)
	case body.Length < 0:
		body.Length, ok = h.bodies.Length(e.key, body.ID)
	default:
		content, ok = h.bodies.ContentOf(e.key, body.ID, body.Length)
	}
	if !ok {
		return nil, ""
	}
	if validator, _ := mirror.StrongValidator(rec); isLarge(rec) && validator != "" { // each download has an id of its own
		content = digest(validator)
	}
	header := func(name string) string {
		value, _ := rec.Metadata.Get(name)
		return value
	}
	return &placement.Offer{
		Key: e.key, Source: u.fingerprint, Index: rec.Index, Length: body.Length, Age: cp.Age,
		Content: fmt.Sprint(mirror.Status(rec), " ", body.Length, " ", content),
		Head:    digest(header("Location"), header("Vary"), header("Cache-Control"), rec.MediaType, digest(rec.Tags...)),
		Vary:    digest(header("Vary")), Selection: mirror.SelectionText(rec),
		Invalidated: cp.Mode != registry.ModeNone, ImpliesPurge: mirror.ImpliesPurge(rec),
	}, body.ID
}

// parcelOf returns the parcel of an entry that has its body, or none.
func (h *homes) parcelOf(u *upstream, e *entry) placement.Parcel {
	cp, ok := h.copyForHome(u, e)
	if !ok {
		return placement.Parcel{}
	}
	return placement.Parcel{Entry: registry.AppendEntry(nil, &cp.Entry), HeldFor: cp.HeldFor, Fresh: cp.Fresh, Provisional: cp.Provisional}
}

// pack returns a call with offers that were made at a position, some time ago. The home takes their parcels
// for copies of this moment, so each that has been invalidated or replaced since is left out.
func (h *homes) pack(offered []offering, offers []placement.Offer, readAt registry.Position, waited time.Duration) []byte {
	synced := h.cluster.Synced()
	h.order.Lock()
	for i := range offers {
		o, e := &offers[i], offered[i].entry
		held := h.mem.peek(e.key)
		if held.known() && held.index != e.index || h.gens.WorstModeSince(e.key, e.rec.Tags, readAt) != registry.ModeNone {
			o.Parcel = placement.Parcel{}
		}
		o.Age, o.Parcel.Fresh = o.Age+waited, o.Parcel.Fresh && synced
	}
	h.order.Unlock()
	return placement.AppendOffers(nil, offers)
}

// A miss gives a home homeReacts to answer, and homeTimeout once that has begun to read its disk. That is
// more than for a record, because a response costs the origin a download.
const homeReacts, homeTimeout = 100 * time.Millisecond, 300 * time.Millisecond

// ask returns a home's fresh copy for a flight that would ask the origin next. h may be nil.
func (h *homes) ask(ctx context.Context, f *flight, held holding) (r reply, asOf registry.Position, ok bool) {
	u, name := f.up, f.key.Name
	lacks := !held.known || held.invalidated == registry.ModeHard && !f.alone
	wantsOrigin := f.forPeer || f.latest || f.since.Load() > 0 || f.hasTry.Load()
	if h == nil || !lacks || wantsOrigin || !u.hasHomes() || u.local(name) || !h.cluster.Synced() {
		return r, 0, false
	}
	ctx, cancel := context.WithTimeout(ownership.AtLeisure(ctx, homeReacts), homeTimeout)
	defer cancel()
	group := h.opts.Members.Ownership().Registry(u.Name)
	owner, _ := group.Owner(name)
	for _, home := range group.Homes(name) {
		if wasAsked := !f.direct && home.Member == owner.Member; home.Self || wasAsked {
			continue
		}
		r, asOf, ok = h.peers.askPeers(ctx, u, registry.Ask{Key: f.key, Source: u.fingerprint, Younger: -1, Home: true, Member: home.ID})
		if ok && u.outlived(name, &r) == 0 && !h.peers.invalidated(f.key, &r, asOf) {
			return r, asOf, true
		}
	}
	return reply{}, 0, false
}

const (
	// A rebalance rests for rebalanceRest times as long as it has read.
	rebalanceRest = 3
	// markSlack is the ms by which the times of one entry may differ between memory and the disk.
	markSlack = 500
)

// rebalance offers all that this member holds. What it has offered under this roster before only gets its role back.
func (h *homes) rebalance(p *homePlan) {
	hasRoom := func() bool { return p.bytes() < queueBytes/2 }
	visit := func(key registry.Key, rec *registry.Record, since int64) {
		switch {
		case since < p.since:
			if homes := p.table.Registry(key.Registry).Homes(key.Name); len(homes) > 0 {
				h.setRole(key, mirror.BodyOf(rec).ID, homes[0].ID, roleAmong(homes, func(ownership.Worker) bool { return true }))
			}
		case p.ctx.Err() == nil && h.poll(p.ctx, hasRoom):
			h.mu.Lock()
			defer h.mu.Unlock()
			p.found++
			h.addLocked(p, placement.Task{Key: key, Cold: !h.isMuchRead(h.mem.peek(key)), Since: since}, rec)
		}
	}
	for len(p.lanes) > 0 && h.walk(p.ctx, rebalanceRest, visit) != nil {
		if retry.Sleep(p.ctx, writePause) != nil {
			return
		}
	}
	if !h.awaitQueued(p.ctx) || p.ctx.Err() != nil {
		return
	}
	h.mu.Lock()
	p.rebalanced = true
	withoutRoom := len(h.homeless)
	h.mu.Unlock()
	if p.logged {
		h.opts.Logger.Info("this member has copied its responses to their homes", "took", (h.now() - p.began).Round(time.Millisecond), "without_room", withoutRoom)
	}
}

// walk visits each response that travels, with its [placement.Task.Since]. It follows the way of an entry from memory to
// the disk, so it misses none. It rests for a multiple of the time that it reads.
func (h *homes) walk(ctx context.Context, rest time.Duration, visit func(key registry.Key, rec *registry.Record, since int64)) error {
	seed, visited, at := maphash.MakeSeed(), map[uint64]struct{}{}, h.disk.moment()
	visitHeld := func(e *entry) {
		hash := maphash.Comparable(seed, e.key)
		if _, twice := visited[hash]; !twice && h.ups.Load().byName[e.key.Registry].travels(e.rec) {
			visited[hash] = struct{}{}
			visit(e.key, e.rec, at.ms(e.lastUse()))
		}
	}
	for e := range paced(h.mem.allRecords()) {
		visitHeld(e)
	}
	for _, e := range h.disk.unwritten() {
		visitHeld(e)
	}
	for _, u := range h.ups.Load().all {
		if !u.hasHomes() {
			continue
		}
		var began time.Duration
		err := h.disk.scanPages(u.Name, func() { began = h.now() }, func(page []*registry.Stored) error {
			took := h.now() - began
			for _, s := range page {
				if _, held := visited[maphash.Comparable(seed, s.Key)]; !held && u.travels(s.Record) && !h.disk.lostFile(s) {
					visit(s.Key, s.Record, max(s.Used, s.Verified))
				}
			}
			return retry.Sleep(ctx, min(rest*took, offerPause))
		})
		if err != nil {
			return err
		}
	}
	return nil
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
	Crowded     bool // this member has evicted or declined copies of responses in use
	HandedOver  int  // responses with which [Cache.HandOver] is done, including those without room
}

// Homes returns the counts.
func (c *Cache) Homes() HomeStats {
	h := c.mirrors.homes
	if h == nil {
		return HomeStats{Settled: true}
	}
	h.mu.Lock()
	s := HomeStats{Queued: h.plan.queued(), WithoutRoom: len(h.homeless), Copied: h.intake.copied.Load(), CopiedBytes: h.intake.bytes.Load()}
	if h.leaving.Load() && !h.plan.table.Keeps(h.plan.table.Own().ID) {
		s.HandedOver = max(h.plan.found-s.Queued, 0)
	}
	h.mu.Unlock()
	s.Crowded = h.isCrowded()
	s.Settled = s.Queued == 0 && h.rebalanced()
	return s
}

// AwaitHomes reports whether the member is settled but for the responses that it stores from now on, and waits
// for the earlier ones until ctx ends. Under steady misses, its queues are hardly ever empty.
func (c *Cache) AwaitHomes(ctx context.Context) bool {
	h := c.mirrors.homes
	if h == nil {
		return true
	}
	h.tellReads(readsRestForProbe)
	return h.rebalanced() && h.awaitQueued(ctx) && h.rebalanced()
}

// rebalanced reports whether the rebalances under the present roster have ended. A member that leaves only needs its own.
func (h *homes) rebalanced() bool {
	if !h.keepsAny() {
		return true
	}
	table, synced := h.opts.Members.Ownership(), h.cluster.Synced()
	listed := table.Keeps(table.Own().ID)
	h.mu.Lock()
	defer h.mu.Unlock()
	own := h.plan.rebalanced && !h.plan.overflowed && h.plan.table.Roster() == table.Roster()
	if h.leaving.Load() {
		return own && !listed
	}
	return own && synced && listed && table.Rebalanced()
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

// IsRedundant is [Cache.AwaitHomes], and also demands that the other members have all responses of this one, and stay.
func (c *Cache) IsRedundant(ctx context.Context) bool {
	h := c.mirrors.homes
	if h == nil || h.leaving.Load() || !c.AwaitHomes(ctx) {
		return false
	}
	mayLack := func(m ownership.Member) bool {
		return m.Said.Size == 0 || m.Said.Crowded || m.Said.Returns && !m.Self
	}
	return h.hasHeirs() && c.Homes().WithoutRoom == 0 && !slices.ContainsFunc(h.opts.Members.Ownership().Members(), mayLack)
}

// A member that is not synced for unsyncedPatience gives up handing over, since it cannot learn who the homes are.
const unsyncedPatience = 30 * time.Second

// HandOver makes this member no home any more, and offers its responses to the homes that they have then, until
// ctx ends. It returns how many are left, as far as it has looked.
func (c *Cache) HandOver(ctx context.Context) (left int) {
	h := c.mirrors.homes
	if h == nil {
		return 0
	}
	h.leaving.Store(true)
	h.announceDisk()
	isDone := func() bool {
		look, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		return c.AwaitHomes(look)
	}
	for synced := h.now(); h.hasHeirs() && h.now()-synced < unsyncedPatience && !isDone(); {
		if retry.Sleep(ctx, homesPoll) != nil {
			break
		}
		if h.cluster.Synced() {
			synced = h.now()
		}
	}
	s := c.Homes()
	return s.Queued + s.WithoutRoom
}

func (h *homes) hasHeirs() bool {
	return slices.ContainsFunc(h.opts.Members.Ownership().Members(), func(m ownership.Member) bool { return !m.Self && m.KeepsCopies() })
}

// CountResponses returns how many responses [Cache.HandOver] would look at. It reads the whole disk, unless ctx ends.
func (c *Cache) CountResponses(ctx context.Context) (count int) {
	if h := c.mirrors.homes; h != nil {
		_ = h.walk(ctx, 0, func(registry.Key, *registry.Record, int64) { count++ }) // the count is then too low
	}
	return count
}
