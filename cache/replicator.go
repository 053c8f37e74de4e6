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

// Each response of a mirror has two replicas, and package placement has the model. The replicator follows the members,
// rebalances the disk when those change, and answers peer fetches. None of that asks the origin.

const (
	rosterEvery = 200 * time.Millisecond // how often the members are looked at
	// A new roster counts once it has lasted for rosterSettles, or for absenceSettles if it lacks a member.
	// A member that has stopped cleanly keeps its place for returnWithin, so that a restart moves no copies.
	rosterSettles, absenceSettles, returnWithin = time.Second, 5 * time.Second, 45 * time.Second
	// rebalanceAgain is the least time between two rebalances that no change of the members has caused.
	rebalanceAgain = 10 * time.Minute
	// replicaPoll is how often a caller looks whether the copies for which it waits have moved.
	replicaPoll = 20 * time.Millisecond
	// progressName is the name of the [placement.Progress] among the identities of registries, whose names have no slash.
	progressName = "/homes"
)

// A replicator keeps the responses of this member at their replicas. It is nil on any other node.
type replicator struct {
	*mirrors
	size     uint64 // see [ownership.Announcement]
	intake   intake
	notes    placement.Notes
	ids      idMemo
	leaving  atomic.Bool
	crowded  atomic.Bool
	resumed  atomic.Bool   // the disk no longer has the progress of the last stop
	reviewed atomic.Uint64 // the roster under which all files were last judged

	lastSearch atomic.Pointer[readsSearch] // see tellReads

	mu       sync.Mutex // protects the fields below, and those of plans; it may be taken under the order lock
	plan     *replicaPlan
	progress placement.Progress
	tickets  uint64
	declined placement.Set // a replica has declined these
}

// A replicaPlan is the work under one roster. It begins with a rebalance, which offers what this member has not offered under it yet.
type replicaPlan struct {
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
	gaveUp     bool // a replica has put a response off for too long, so another rebalance is due some time
}

func (p *replicaPlan) queued() (n int) {
	for _, l := range p.lanes {
		n += l.Len()
	}
	return n
}

func (p *replicaPlan) bytes() (n int) {
	for _, l := range p.lanes {
		n += l.Bytes()
	}
	return n
}

func (p *replicaPlan) hasUpTo(ticket uint64) bool {
	for _, l := range p.lanes {
		if l.HasUpTo(ticket) {
			return true
		}
	}
	return false
}

func (p *replicaPlan) waits(key registry.Key) bool {
	for _, l := range p.lanes {
		if l.Waits(key) {
			return true
		}
	}
	return false
}

// add queues a task for the next replica of its name after some member, and reports whether there is one. 0 stands for none.
// A member that leaves goes on to the others.
func (p *replicaPlan) add(t placement.Task, large bool, after uint64) bool {
	most := 2
	if after != 0 && !p.table.Keeps(p.table.Own().ID) {
		most = len(p.table.Members())
	}
	ranking := p.table.Registry(t.Registry).Ranking(t.Name, most)
	passed := slices.IndexFunc(ranking, func(m ownership.Worker) bool { return m.ID == after })
	for _, replica := range ranking[passed+1:] {
		if !replica.Self {
			l := p.lanes[laneKey{replica.ID, large, ranking[0].Self && (large || t.Size >= bodies.LeastFiled)}]
			t.Whole = t.Whole && t.Holder != replica.ID
			l.Add(t)
			l.wake.send()
			return true
		}
	}
	return false
}

func newReplicator(ms *mirrors) *replicator {
	if ms.opts.Members == nil || ms.disk == nil {
		return nil
	}
	rp := &replicator{mirrors: ms, plan: &replicaPlan{cancel: func() {}}, declined: placement.Set{}}
	rp.intake.pace = rate.NewLimiter(intakeRate, intakeBurst)
	rp.intake.small, rp.intake.large = make(chan struct{}, smallAtOnce), make(chan struct{}, largeAtOnce)
	ms.disk.replicator, ms.bodies.Judge = rp, rp.judge
	rp.size = ms.disk.store.MaxBytes()
	ms.disk.store.EvictInTurn(rp.yieldingEntries)
	return rp
}

// resume takes the progress of a clean stop off the disk, so that a crash leaves none.
func (rp *replicator) resume() {
	store := rp.disk.store
	text, _ := store.Identity(progressName) // without it, all is offered again
	progress, ok := placement.Resume(text, store.Now())
	if cleared := text == "" || store.SetIdentity(progressName, "") == nil; !ok || !cleared {
		progress = placement.Progress{Seed: rand.Uint64()}
	}
	rp.mu.Lock()
	rp.progress = progress
	rp.mu.Unlock()
	rp.crowded.CompareAndSwap(false, progress.Crowded)
	rp.resumed.Store(true)
	rp.announceDisk()
}

// stop writes the progress, after the last entries. rp may be nil.
func (rp *replicator) stop() {
	if rp == nil || !rp.resumed.Load() || !rp.keepsAny() {
		return
	}
	crowded := rp.isCrowded()
	rp.mu.Lock()
	rp.markLocked()
	rp.progress.Crowded = crowded
	text := rp.progress.Stop(rp.disk.store.Now())
	rp.mu.Unlock()
	if err := rp.disk.store.SetIdentity(progressName, text); err != nil {
		rp.disk.warn("the members will compare all responses after the next start", err)
	}
}

// markLocked notes how far the plan has come.
func (rp *replicator) markLocked() {
	p := rp.plan
	if !p.rebalanced {
		return
	}
	before := min(p.unplaced, rp.disk.store.Now()-markSlack)
	for _, l := range p.lanes {
		for t := range l.All {
			before = min(before, t.Since)
		}
	}
	rp.progress.Mark(p.table.Roster(), before)
}

// run follows the roster until the cache closes.
func (rp *replicator) run() {
	rp.order.Lock()
	rp.disk.spawnLocked(rp.resume)
	rp.disk.spawnLocked(rp.keepTellingReads)
	rp.order.Unlock()
	var roster uint64
	var since time.Duration
	away := map[uint64]time.Duration{}
	for retry.Sleep(rp.ctx, rosterEvery) == nil {
		rp.announceDisk()
		table, now := rp.opts.Members.Ownership(), rp.now()
		awaited := rp.awaitsReturn(table, away)
		if table.Roster() != roster || !rp.cluster.Synced() {
			roster, since = table.Roster(), now
		} else if !awaited && rp.resumed.Load() && rp.needsPlan(table, now-since) {
			rp.beginPlan(table)
		}
	}
}

// announceDisk tells the members what [ownership.Announcement] says of copies.
func (rp *replicator) announceDisk() {
	regained, directory := rp.regainedRoom(), rp.disk.store.Directory()
	table := rp.opts.Members.Ownership()
	rp.mu.Lock()
	if regained {
		rp.progress.Seed = rand.Uint64()
	}
	var disk, rebalanced uint64
	for _, u := range rp.ups.Load().all {
		if u.isReplicated() && directory != 0 && rp.resumed.Load() && !rp.leaving.Load() {
			sum := fnv.New64a()
			fmt.Fprintln(sum, rp.progress.Seed, directory, rp.size, table.Own().Zone, u.Name, u.fingerprint, table.Registry(u.Name).ByDisks())
			disk += sum.Sum64()
		}
	}
	if rp.plan.rebalanced && disk != 0 {
		rebalanced = rp.plan.table.Roster()
	}
	rp.mu.Unlock()
	crowded, full := rp.isCrowded(), rp.isFull(-rp.bodies.BytesOf(eviction.Sent))
	rp.opts.Members.Announce(func(a *ownership.Announcement) {
		a.Disk, a.Rebalanced, a.Crowded, a.Full = disk, rebalanced, crowded, full
	})
}

func (rp *replicator) keepsAny() bool {
	return slices.ContainsFunc(rp.ups.Load().all, (*upstream).isReplicated)
}

// awaitsReturn reports whether a roster differs from that of the plan only by members that restart. Their offers wait
// in the queues meanwhile. away has since when each is missed, and is the caller's to keep.
func (rp *replicator) awaitsReturn(table *ownership.Table, away map[uint64]time.Duration) bool {
	planned := rp.plan.table // only this goroutine replaces the plan
	whole := table.Roster()
	for _, m := range planned.Members() {
		since, missed := away[m.ID]
		switch {
		case !m.KeepsCopies() || m.Self:
		case table.Keeps(m.ID):
			delete(away, m.ID)
		case !missed && rp.opts.Members.Returns(m.ID):
			away[m.ID] = rp.now()
			whole += m.PartOfRoster()
		case missed && rp.now()-since < returnWithin:
			whole += m.PartOfRoster()
		}
	}
	maps.DeleteFunc(away, func(id uint64, _ time.Duration) bool { return !planned.Keeps(id) })
	return whole != table.Roster() && whole == planned.Roster()
}

// needsPlan reports whether a rebalance is due under a table whose roster has lasted for some time.
func (rp *replicator) needsPlan(table *ownership.Table, lasted time.Duration) bool {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	p := rp.plan
	isAbsent := func(was ownership.Member) bool {
		return was.KeepsCopies() && !slices.ContainsFunc(table.Members(), func(m ownership.Member) bool { return m.ID == was.ID && m.Synced })
	}
	stillJoins := p.table == nil && len(rp.progress.Marks) > 0 // it does not hear all that it knew
	switch {
	case table.Roster() == p.table.Roster():
		soon, late := p.overflowed && p.queued() == 0, (p.overflowed || p.gaveUp) && rp.now()-p.began >= rebalanceAgain
		return p.rebalanced && (soon || late)
	case rp.leaving.Load(), p.table == nil && rp.progress.Before(table.Roster()) != 0:
		return true
	case stillJoins || slices.ContainsFunc(p.table.Members(), isAbsent):
		return lasted >= absenceSettles
	}
	return lasted >= rosterSettles
}

// beginPlan replaces the plan. The new one begins with the responses that may have no second copy yet.
func (rp *replicator) beginPlan(table *ownership.Table) {
	p := &replicaPlan{table: table, began: rp.now(), lanes: map[laneKey]*offerLane{}, unplaced: math.MaxInt64}
	p.ctx, p.cancel = context.WithCancel(rp.ctx)
	for _, m := range table.Members() {
		if m.KeepsCopies() && !m.Self {
			for _, key := range []laneKey{{m.ID, false, false}, {m.ID, false, true}, {m.ID, true, false}, {m.ID, true, true}} {
				p.lanes[key] = &offerLane{laneKey: key, wake: newSignal()}
			}
		}
	}
	changed := table.Roster() != rp.plan.table.Roster() // only this goroutine replaces the plan
	if p.logged = changed && len(p.lanes) > 0; p.logged {
		rp.opts.Logger.Info("copying responses to their replicas, because the members or their disks have changed", "peers", len(p.lanes)/4)
	}
	rp.order.Lock()
	defer rp.order.Unlock()
	rp.mu.Lock()
	defer rp.mu.Unlock()
	rp.plan.cancel()
	rp.markLocked()
	if p.since = rp.progress.Before(table.Roster()); p.since == 0 && len(p.lanes) > 0 {
		rp.crowded.Store(false)
	}
	for key, l := range rp.plan.lanes {
		for _, t := range l.Urgent() {
			t.Last = rp.leaving.Load()
			p.add(t, key.large, 0)
		}
	}
	if rp.plan = p; changed {
		rp.declined = placement.Set{}
	}
	for _, l := range p.lanes {
		rp.disk.spawnLocked(func() { rp.runLane(p, l) })
	}
	rp.disk.spawnLocked(func() { rp.rebalance(p) })
}

// ownerOf returns the id of the member that owns a response, or 0. rp may be nil.
func (rp *replicator) ownerOf(key registry.Key) uint64 {
	if rp != nil {
		if owner, ok := rp.opts.Members.Ownership().Registry(key.Registry).Owner(key.Name); ok {
			return owner.ID
		}
	}
	return 0
}

// describe returns the offer of an entry, or nil if it is none for a replica. file is the id that a file of its body has.
func (rp *replicator) describe(u *upstream, e *entry) (_ *placement.Offer, file string) {
	cp, ok := rp.copyForReplica(u, e)
	if !ok {
		return nil, ""
	}
	rec := cp.Record
	body := mirror.BodyOf(rec)
	content := body.ID
	switch {
	case body.ID == "":
		body.Length = int64(len(rec.Document))
		body.ID, content = rp.idsOf(e.key, rec)
	case body.Length < 0:
		body.Length, ok = rp.bodies.Length(e.key, body.ID)
	default:
		content, ok = rp.bodies.ContentOf(e.key, body.ID, body.Length)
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
func (rp *replicator) parcelOf(u *upstream, e *entry) placement.Parcel {
	cp, ok := rp.copyForReplica(u, e)
	if !ok {
		return placement.Parcel{}
	}
	front, document := registry.SplitEntry(&cp.Entry)
	return placement.Parcel{Entry: front, Document: document, HeldFor: cp.HeldFor, Fresh: cp.Fresh, Provisional: cp.Provisional}
}

// pack appends offers that were made at a position, some time ago. The replica takes their parcels
// for copies of this moment, so each that has been invalidated or replaced since is left out.
func (rp *replicator) pack(dst []byte, offered []offering, offers []placement.Offer, readAt registry.Position, waited time.Duration) []byte {
	synced := rp.cluster.Synced()
	rp.order.Lock()
	for i := range offers {
		o, e := &offers[i], offered[i].entry
		held := rp.mem.peek(e.key)
		if held.known() && held.index != e.index || rp.gens.WorstModeSince(e.key, e.rec.Tags, readAt) != registry.ModeNone {
			o.Parcel = placement.Parcel{}
		}
		o.Age, o.Parcel.Fresh = o.Age+waited, o.Parcel.Fresh && synced
	}
	rp.order.Unlock()
	return placement.AppendOffers(dst, offers)
}

// A miss gives a replica replicaReacts to answer, and replicaTimeout once that has begun to read its disk. That is
// more than for a record, because a response costs the origin a download.
const replicaReacts, replicaTimeout = 100 * time.Millisecond, 300 * time.Millisecond

// ask returns a replica's fresh copy for a flight that would ask the origin next. rp may be nil.
func (rp *replicator) ask(ctx context.Context, f *flight, held holding) (r reply, asOf registry.Position, ok bool) {
	u, name := f.up, f.key.Name
	lacks := !held.known || held.invalidated == registry.ModeHard && !f.alone
	wantsOrigin := f.forPeer || f.latest || f.since.Load() > 0 || f.hasTry.Load()
	if rp == nil || !lacks || wantsOrigin || !u.isReplicated() || u.local(name) || !rp.cluster.Synced() {
		return r, 0, false
	}
	ctx, cancel := context.WithTimeout(ownership.AtLeisure(ctx, replicaReacts), replicaTimeout)
	defer cancel()
	group := rp.opts.Members.Ownership().Registry(u.Name)
	owner, _ := group.Owner(name)
	for _, replica := range group.Replicas(name) {
		if wasAsked := !f.direct && replica.Member == owner.Member; replica.Self || wasAsked {
			continue
		}
		r, asOf, ok = rp.peers.askPeers(ctx, u, registry.Ask{Key: f.key, Source: u.fingerprint, Younger: -1, Replica: true, Member: replica.ID})
		if ok && u.outlived(name, &r) == 0 && !rp.peers.invalidated(f.key, &r, asOf) {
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
func (rp *replicator) rebalance(p *replicaPlan) {
	hasRoom := func() bool { return p.bytes() < queueBytes/2 }
	visit := func(key registry.Key, rec *registry.Record, since int64) {
		switch {
		case since < p.since:
			if replicas := p.table.Registry(key.Registry).Replicas(key.Name); len(replicas) > 0 {
				rp.setRole(key, mirror.BodyOf(rec).ID, replicas[0].ID, roleAmong(replicas, func(ownership.Worker) bool { return true }))
			}
		case p.ctx.Err() == nil && rp.poll(p.ctx, hasRoom):
			rp.mu.Lock()
			defer rp.mu.Unlock()
			p.found++
			rp.addLocked(p, placement.Task{Key: key, Cold: !rp.isMuchRead(rp.mem.peek(key)), Since: since}, rec)
		}
	}
	for len(p.lanes) > 0 && rp.walk(p.ctx, rebalanceRest, visit) != nil {
		if retry.Sleep(p.ctx, writePause) != nil {
			return
		}
	}
	if !rp.awaitQueued(p.ctx) || p.ctx.Err() != nil {
		return
	}
	rp.mu.Lock()
	p.rebalanced = true
	withoutRoom := len(rp.declined)
	rp.mu.Unlock()
	if p.logged {
		rp.opts.Logger.Info("this member has copied its responses to their replicas", "took", (rp.now() - p.began).Round(time.Millisecond), "without_room", withoutRoom)
	}
}

// walk visits each response that travels, with its [placement.Task.Since]. It follows the way of an entry from memory to
// the disk, so it misses none. It rests for a multiple of the time that it reads.
func (rp *replicator) walk(ctx context.Context, rest time.Duration, visit func(key registry.Key, rec *registry.Record, since int64)) error {
	seed, visited, at := maphash.MakeSeed(), map[uint64]struct{}{}, rp.disk.moment()
	visitHeld := func(e *entry) {
		hash := maphash.Comparable(seed, e.key)
		if _, twice := visited[hash]; !twice && rp.ups.Load().byName[e.key.Registry].travels(e.rec) {
			visited[hash] = struct{}{}
			visit(e.key, e.rec, at.ms(e.lastUse()))
		}
	}
	for e := range paced(rp.inKeyOrder) {
		visitHeld(e)
	}
	for _, e := range rp.disk.unwritten() {
		visitHeld(e)
	}
	for _, u := range rp.ups.Load().all {
		if !u.isReplicated() {
			continue
		}
		var began time.Duration
		err := rp.disk.scanPages(u.Name, func() { began = rp.now() }, func(page []*registry.Stored) error {
			took := rp.now() - began
			for _, s := range page {
				if _, held := visited[maphash.Comparable(seed, s.Key)]; !held && u.travels(s.Record) && !rp.disk.lostFile(s) {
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

// inKeyOrder yields the responses in memory that travel, in the order of the disk. A replica that has
// them only there reads neighbours at far less cost. Only the keys are held meanwhile, so memory may evict.
func (rp *replicator) inKeyOrder(yield func(*entry) bool) {
	var keys []registry.Key
	for e := range paced(rp.mem.allRecords()) {
		if rp.ups.Load().byName[e.key.Registry].travels(e.rec) {
			keys = append(keys, e.key)
		}
	}
	slices.SortFunc(keys, compareKeys)
	for _, key := range keys {
		if e := rp.mem.peek(key); e != nil && !yield(e) {
			return
		}
	}
}

// ReplicationStats say how far the responses of mirrors have reached their replicas.
type ReplicationStats struct {
	// Settled says that nothing is queued here, and that each member has offered what it holds since the members
	// last changed. A node without a cluster, a mirror or a store is always settled.
	Settled     bool
	Queued      int    // responses that this member has yet to offer, as far as it has looked
	WithoutRoom int    // responses that a replica has declined since the members last changed
	Copied      uint64 // responses that this member has received as their replica
	CopiedBytes uint64
	Crowded     bool // this member has evicted or declined copies of responses in use
	HandedOver  int  // responses with which [Cache.HandOver] is done, including those without room
}

// Replication returns the counts.
func (c *Cache) Replication() ReplicationStats {
	rp := c.mirrors.replicator
	if rp == nil {
		return ReplicationStats{Settled: true}
	}
	rp.mu.Lock()
	s := ReplicationStats{Queued: rp.plan.queued(), WithoutRoom: len(rp.declined), Copied: rp.intake.copied.Load(), CopiedBytes: rp.intake.bytes.Load()}
	if rp.leaving.Load() && !rp.plan.table.Keeps(rp.plan.table.Own().ID) {
		s.HandedOver = max(rp.plan.found-s.Queued, 0)
	}
	rp.mu.Unlock()
	s.Crowded = rp.isCrowded()
	s.Settled = s.Queued == 0 && rp.rebalanced()
	return s
}

// AwaitReplicas reports whether the member is settled but for the responses that it stores from now on, and waits
// for the earlier ones until ctx ends. Under steady misses, its queues are hardly ever empty.
func (c *Cache) AwaitReplicas(ctx context.Context) bool {
	rp := c.mirrors.replicator
	if rp == nil {
		return true
	}
	rp.tellReads(readsRestForProbe)
	return rp.rebalanced() && rp.awaitQueued(ctx) && rp.rebalanced()
}

// rebalanced reports whether the rebalances under the present roster have ended. A member that leaves only needs its own.
func (rp *replicator) rebalanced() bool {
	if !rp.keepsAny() {
		return true
	}
	table, synced := rp.opts.Members.Ownership(), rp.cluster.Synced()
	listed := table.Keeps(table.Own().ID)
	oneIsDue := rp.hasRoomAgain()
	rp.mu.Lock()
	defer rp.mu.Unlock()
	own := rp.plan.rebalanced && !rp.plan.overflowed && rp.plan.table.Roster() == table.Roster()
	if rp.leaving.Load() {
		return own && !listed
	}
	return own && synced && listed && !oneIsDue && table.Rebalanced()
}

// awaitQueued waits for the responses that are queued by now, and reports whether ctx has left time for that.
func (rp *replicator) awaitQueued(ctx context.Context) bool {
	rp.mu.Lock()
	ticket := rp.tickets
	rp.mu.Unlock()
	return rp.poll(ctx, func() bool { return !rp.plan.hasUpTo(ticket) })
}

// poll waits until a condition holds under the mutex, or returns false when ctx ends.
func (rp *replicator) poll(ctx context.Context, holds func() bool) bool {
	for {
		rp.mu.Lock()
		done := holds()
		rp.mu.Unlock()
		if done || retry.Sleep(ctx, replicaPoll) != nil {
			return done
		}
	}
}

// IsRedundant is [Cache.AwaitReplicas], and also demands that the other members have all responses of this one, and stay.
func (c *Cache) IsRedundant(ctx context.Context) bool {
	rp := c.mirrors.replicator
	if rp == nil || rp.leaving.Load() || !c.AwaitReplicas(ctx) {
		return false
	}
	mayLack := func(m ownership.Member) bool {
		return m.Said.Size == 0 || m.Said.Crowded || m.Said.Returns && !m.Self
	}
	return rp.hasSuccessors() && c.Replication().WithoutRoom == 0 && !slices.ContainsFunc(rp.opts.Members.Ownership().Members(), mayLack)
}

// A member that is not synced for unsyncedTimeout gives up handing over, since it cannot learn who the replicas are.
const unsyncedTimeout = 30 * time.Second

// HandOver ends this member's role as a replica, and offers its responses to the replicas that they have then, until
// ctx ends. It returns how many are left, as far as it has looked.
func (c *Cache) HandOver(ctx context.Context) (left int) {
	rp := c.mirrors.replicator
	if rp == nil {
		return 0
	}
	rp.leaving.Store(true)
	rp.announceDisk()
	isDone := func() bool {
		look, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		return c.AwaitReplicas(look)
	}
	for synced := rp.now(); rp.hasSuccessors() && rp.now()-synced < unsyncedTimeout && !isDone(); {
		if retry.Sleep(ctx, replicaPoll) != nil {
			break
		}
		if rp.cluster.Synced() {
			synced = rp.now()
		}
	}
	s := c.Replication()
	return s.Queued + s.WithoutRoom
}

func (rp *replicator) hasSuccessors() bool {
	return slices.ContainsFunc(rp.opts.Members.Ownership().Members(), func(m ownership.Member) bool { return !m.Self && m.KeepsCopies() })
}

// CountResponses returns how many responses [Cache.HandOver] would look at. It reads the whole disk, unless ctx ends.
func (c *Cache) CountResponses(ctx context.Context) (count int) {
	if rp := c.mirrors.replicator; rp != nil {
		_ = rp.walk(ctx, 0, func(registry.Key, *registry.Record, int64) { count++ }) // the count is then too low
	}
	return count
}
