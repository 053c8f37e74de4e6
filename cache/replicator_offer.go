package cache

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/eviction"
	"github.com/edgecache/edgecache/registry"
)

// A member that holds a response offers it to its replicas.

const (
	// queueBytes bounds the memory of all queues. A rebalance leaves half of it to new responses.
	queueBytes = 16 << 20
	// offerGather lets the responses of a burst share a call, and bounds how often one that keeps changing is sent.
	offerGather = 50 * time.Millisecond
	// If a replica says Later, a response is offered again for offerRetryTimeout. A call that has ended no task is followed by offerPause.
	offerRetryTimeout, offerPause = 10 * time.Second, 500 * time.Millisecond
	// A call may take offerTimeout, and the time for its bodies at slowestLink bytes a second.
	offerTimeout, slowestLink = time.Minute, 256 << 10
	// parcelBytes bounds the parcels of one call, in case the responses have grown since they were queued.
	parcelBytes = 512 << 10
)

// An offerLane offers responses to one replica. Large bodies have their own, so that they hold up no others.
// So have the second copies of files, which would delay the word that a first one is safe.
type offerLane struct {
	laneKey
	placement.Queue
	wake signal
}

type laneKey struct {
	replica       uint64
	large, second bool
}

// isLarge reports whether the body of a record travels apart from it. The record may be one of the disk.
func isLarge(rec *registry.Record) bool {
	body := mirror.BodyOf(rec)
	return body.ID != "" && !bodies.IsFiled(body.Length)
}

// noteStoredLocked follows each reply that a member has stored in place of held. rp may be nil.
func (rp *replicator) noteStoredLocked(u *upstream, held *entry, r *reply, out outcome) {
	e := out.entry
	if rp == nil || !out.stored || r.err != nil || !u.travels(e.record()) {
		return
	}
	lag := placement.Lag(e.windows.Serve)
	if out.result == "unchanged" && held.mode() == registry.ModeNone && held.confirmed/lag == e.confirmed/lag {
		return
	}
	file, table := mirror.BodyOf(e.rec).ID, rp.opts.Members.Ownership()
	t := placement.Task{Whole: out.result != "unchanged", Fetched: !r.copied && !r.unchanged && u.shareable(e.key.Name, e)}
	if r.copied {
		t.Holder = table.Named(r.from)
	} else if t.Fetched && !held.known() { // see giveOwner
		t.Holder = rp.ownerOf(e.key)
	}
	role := rp.roleBelow(e.key, t.Holder)
	// A new version keeps the role of a last copy. Its sender may have it only in memory, on a disk that is too full
	// to keep it for long, or as an extra copy because of this one.
	tag := placement.Tag(e.key)
	inMemory := held.record() != nil && held.mode() != registry.ModeHard
	hadCopy := (r.replaces || inMemory) && !rp.notes.Get(tag).Unwritten
	offers := !r.copied || role == eviction.LastCopy
	switch {
	case hadCopy && rp.judge(tag, eviction.Facts{}).Role == eviction.LastCopy:
		role = eviction.LastCopy
	case r.surplus && role == eviction.LastCopy:
		role, offers = eviction.ExtraCopy, false
	case !r.copied && role != eviction.LastCopy:
		role = eviction.SentCopy
	}
	rp.notes.Edit(tag, func(n *placement.Note) { n.Unwritten = r.surplus && role != eviction.LastCopy })
	rp.setRole(e.key, file, t.Holder, role)
	if offers {
		rp.queue(t, e)
	}
}

// queue has a response offered soon. rp may be nil.
func (rp *replicator) queue(t placement.Task, e *entry) {
	if rp == nil || !rp.ups.Load().byName[e.key.Registry].travels(e.rec) {
		return
	}
	t.Key, t.Since = e.key, rp.disk.moment().ms(e.lastUse())-markSlack
	rp.mu.Lock()
	defer rp.mu.Unlock()
	rp.progress.Reopen(t.Since)
	rp.addLocked(rp.plan, t, e.rec)
}

func (rp *replicator) addLocked(p *replicaPlan, t placement.Task, rec *registry.Record) {
	rp.declined.Remove(t.Key)
	if p.bytes() >= queueBytes {
		p.overflowed, p.unplaced = true, min(p.unplaced, t.Since)
		return
	}
	rp.tickets++
	t.Ticket, t.Size, t.Last = rp.tickets, int(min(lengthOf(rec), bodies.Short))+headBytes, rp.leaving.Load()
	p.add(t, isLarge(rec), 0)
}

// runLane offers what is queued for a replica, until the plan ends.
func (rp *replicator) runLane(p *replicaPlan, l *offerLane) {
	most := placement.MostOffers
	if l.large {
		most = 1
	}
	for pause := time.Duration(0); retry.Sleep(p.ctx, pause) == nil; {
		rp.mu.Lock()
		tasks := l.Next(most)
		drained := l.IsDrained()
		rp.mu.Unlock()
		switch {
		case len(tasks) == 0:
			l.wake.wait(p.ctx)
			pause = offerGather
		case !rp.offer(p, l, tasks):
			pause = offerPause
		case drained && !l.large:
			pause = offerGather
		default:
			pause = 0
		}
	}
}

// An offering is a task in a call.
type offering struct {
	placement.Task
	entry *entry
	file  string // the id that a file of its body has
}

// offer makes one call, and reports whether that has ended any task.
func (rp *replicator) offer(p *replicaPlan, l *offerLane, tasks []placement.Task) (progress bool) {
	offered, offers := make([]offering, 0, len(tasks)), make([]placement.Offer, 0, len(tasks))
	timeout, room := offerTimeout, parcelBytes
	readAt, began := rp.position(), rp.now()
	ahead := rp.readAhead(len(tasks), func(i int) registry.Key { return tasks[i].Key })
	for _, t := range tasks {
		u := rp.ups.Load().byName[t.Registry]
		e := rp.find(u, t.Key, ahead)
		if t.Whole && lengthOf(e.record()) <= placement.ShortBody { // the replica would ask for it next
			e = rp.whole(e)
		}
		o, file := rp.describe(u, e)
		if o == nil {
			continue
		}
		rp.addUse(o, e)
		o.Fetched, o.Last = t.Fetched, t.Last
		if short := o.Length <= placement.ShortBody && mirror.BodyOf(e.rec).ID == ""; short && !t.Whole {
			o.CanSend = true
		} else if short && e.rec.Size() <= room {
			o.Parcel = rp.parcelOf(u, e)
			room -= o.Parcel.Len()
		}
		offered, offers = append(offered, offering{t, e, file}), append(offers, *o)
		timeout += time.Duration(o.Length/slowestLink) * time.Second
	}
	if len(offers) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	replies, err := rp.opts.Members.SendParcels(ctx, l.replica, func(dst []byte) []byte { return rp.pack(dst, offered, offers, readAt, rp.now()-began) })
	for i, t := range offered {
		reply := placement.Later
		if err == nil && len(replies) == len(offered) {
			reply, t.PutOff = placement.Reply(replies[i]), cmp.Or(t.PutOff, rp.now())
		} else {
			t.PutOff = 0 // a replica that does not answer comes back, or leaves the roster
		}
		progress = rp.heed(p, l, t, reply) || progress
		if reply == placement.Declined && t.Fetched && bodies.IsFiled(lengthOf(t.entry.rec)) && rp.bodies.Lacks(t.file) { // it was evicted on its way
			rp.writeAgain(t.Key)
		}
	}
	return progress
}

// heed acts on a replica's reply, and reports whether the task has got on.
func (rp *replicator) heed(p *replicaPlan, l *offerLane, o offering, reply placement.Reply) (progress bool) {
	t, role := o.Task, rp.roleBelow(o.Key, l.replica)
	rp.mu.Lock()
	defer rp.mu.Unlock()
	switch {
	case reply == placement.Kept:
		if p == rp.plan && !p.waits(t.Key) { // otherwise this member may have a newer version by now
			rp.setRole(t.Key, o.file, l.replica, role)
		}
		return true
	case reply == placement.Declined:
	case reply == placement.Send && !t.Whole:
		t.Whole, t.Cold, t.PutOff = true, false, 0
		l.Add(t)
		return true
	case t.PutOff == 0 || rp.now()-t.PutOff < offerRetryTimeout:
		l.Add(t)
		return false
	default:
		p.gaveUp, p.unplaced = true, min(p.unplaced, t.Since)
	}
	rp.setRole(t.Key, o.file, 0, eviction.LastCopy)
	t.PutOff, t.Last = 0, true
	if role != eviction.LastCopy { // the ranking alone would give this copy the wrong role
		p.unplaced = min(p.unplaced, t.Since)
	}
	if !p.add(t, l.large, l.replica) {
		rp.declined.Add(t.Key)
	}
	return true
}

// Package eviction says what leaves a full disk first. The replicator gives it the facts of the cluster: which
// copies another member has, and which responses are read elsewhere.

// roleAmong returns the role of this member's copy if one of its replicas that fits a condition has the response.
func roleAmong(replicas []ownership.Worker, has func(ownership.Worker) bool) eviction.Role {
	own := slices.IndexFunc(replicas, func(m ownership.Worker) bool { return m.Self })
	switch other := slices.IndexFunc(replicas, has); {
	case other < 0 || own >= 0 && own <= other:
		return eviction.LastCopy
	case own >= 0:
		return eviction.SecondCopy
	}
	return eviction.ExtraCopy
}

// roleBelow returns the role of this member's copy if a certain other one has the response.
func (rp *replicator) roleBelow(key registry.Key, member uint64) eviction.Role {
	return roleAmong(rp.opts.Members.Ownership().Registry(key.Registry).Replicas(key.Name), func(m ownership.Worker) bool { return m.ID == member })
}

// setRole notes the role that a copy has because of a member. A file that is yet to be written is judged then, see disk.label.
func (rp *replicator) setRole(key registry.Key, file string, keeper uint64, role eviction.Role) {
	if role == eviction.LastCopy {
		keeper = 0
	}
	tag := placement.Tag(key)
	rp.notes.Edit(tag, func(n *placement.Note) { n.Keeper, n.Role = uint32(keeper), role })
	rp.bodies.Label(file, bodies.Label{Tag: tag})
}

// judge is [bodies.Options.Judge]. A copy is a last one again as soon as its keeper is gone.
func (rp *replicator) judge(tag uint32, f eviction.Facts) eviction.Facts {
	n := rp.notes.Get(tag)
	if f.MuchRead = f.MuchRead || n.MuchRead && time.Since(n.Read()) < eviction.MuchReadFor; n.Read().After(f.Used) {
		f.Used = n.Read()
	}
	keeps := func(m ownership.Member) bool { return uint32(m.ID) == n.Keeper && m.KeepsCopies() }
	if n.Role != eviction.LastCopy && slices.ContainsFunc(rp.opts.Members.Ownership().Members(), keeps) {
		f.Role = n.Role
	}
	return f
}

// yieldingEntries is for [yieldingStore]: the entries that go after the overdue ones, and before those that [replicator.due] orders.
func (rp *replicator) yieldingEntries() (groups []func(registry.Key) bool) {
	if !rp.keepsAny() {
		return nil
	}
	now := time.Now()
	for _, tier := range []eviction.Tier{eviction.Extra, eviction.Second} {
		groups = append(groups, func(key registry.Key) bool {
			if tier == eviction.Second {
				rp.crowded.Store(true)
			}
			tag := placement.Tag(key)
			goes := rp.judge(tag, eviction.Facts{Used: now}).Tier(now) == tier && !rp.isMuchRead(rp.mem.peek(key))
			if goes {
				rp.notes.Edit(tag, func(n *placement.Note) { *n = placement.Note{} })
			}
			return goes
		})
	}
	return groups
}

// due returns the place of an entry in the order of the store, given the one by its own uses. rp may be nil.
func (rp *replicator) due(e *entry, at moment, own int64) int64 {
	const step = 10 * 60 * 1000 // ms; the store goes round in circles if an answer changes whenever it asks
	if rp == nil || e.rec.Kind != registry.KindResponse || e.pastBound(at.cache) {
		return own
	}
	now := time.Now()
	facts := rp.judge(placement.Tag(e.key), rp.factsOf(e))
	afterAllNew := (at.wall/step+1)*step + dueAfter.Milliseconds()
	switch facts.Tier(now) {
	case eviction.MuchReadLast:
		return afterAllNew + step/10
	case eviction.MuchReadSecond:
		return afterAllNew
	}
	readElsewhere := rp.notes.Get(placement.Tag(e.key)).Read().Add(dueAfter).UnixMilli()
	return max(own, min(readElsewhere, at.ms(e.confirmedAt())+e.windows.Serve.Milliseconds()))
}

// factsOf returns what this member itself knows of an entry.
func (rp *replicator) factsOf(e *entry) eviction.Facts {
	return eviction.Facts{Used: rp.timeOf(e.lastUse()), MuchRead: rp.isMuchRead(e)}
}

// isMuchRead counts the reads since an entry came into memory. e may be nil.
func (rp *replicator) isMuchRead(e *entry) bool {
	return e != nil && e.hits.Load()+uint64(e.misses.Load()) >= eviction.MuchReads && rp.now()-time.Duration(e.used.Load()) < useLag
}

// addUse tells a replica how much the response of an entry is read.
func (rp *replicator) addUse(o *placement.Offer, e *entry) {
	facts := rp.judge(placement.Tag(e.key), rp.factsOf(e))
	o.Idle, o.MuchRead = time.Since(facts.Used), facts.MuchRead
}

// isCrowded is [ownership.Announcement.Crowded]. That holds until the members offer all their responses again.
func (rp *replicator) isCrowded() bool {
	if rp.bodies.WasCrowded() {
		rp.noteLackOfRoom()
	}
	return rp.crowded.Load()
}

// Memory is searched for much-read responses at most every readsEvery. Between two searches lies a rest for
// each entry, which is shorter if an operator waits.
const readsEvery, readsRest, readsRestForProbe = time.Second, 200 * time.Microsecond, 10 * time.Microsecond

type readsSearch struct {
	ended   time.Duration
	entries int
}

// tellReads offers the responses that have become much read, if it matters to some disk. A hit cannot, because it takes no lock.
func (rp *replicator) tellReads(rest time.Duration) {
	matters := slices.ContainsFunc(rp.opts.Members.Ownership().Members(), func(m ownership.Member) bool { return m.Said.Crowded })
	if last := rp.lastSearch.Load(); !matters || !rp.keepsAny() || last != nil && rp.now()-last.ended < rest*time.Duration(last.entries) {
		return
	}
	var search readsSearch
	defer func() {
		search.ended = rp.now()
		rp.lastSearch.Store(&search)
	}()
	for e := range paced(rp.mem.allRecords()) {
		search.entries++
		if !rp.isMuchRead(e) || e.rec.Kind != registry.KindResponse {
			continue
		}
		news, used := false, rp.timeOf(e.lastUse())
		rp.notes.Edit(placement.Tag(e.key), func(n *placement.Note) { news = n.Hear(used, true, used) })
		if news {
			rp.queue(placement.Task{}, e)
		}
	}
}

func (rp *replicator) keepTellingReads() {
	for retry.Sleep(rp.ctx, readsEvery) == nil {
		rp.tellReads(readsRest)
	}
}

// roomFor returns the bytes that there are for bodies of some length, if they displace only what has a lower eviction priority than a
// copy of a tier. Entries that have their half of the disk displace only each other, and the worst goes first anyway.
func (rp *replicator) roomFor(length int64, tier eviction.Tier, used time.Time) int64 {
	if amongEntries := length < bodies.LeastFiled && rp.bodies.Room() <= int64(rp.size/2); amongEntries || rp.size == 0 {
		return math.MaxInt64 / 2
	}
	return rp.bodies.RoomFor(tier, used) - rp.disk.unwrittenBytes()
}

// isFull reports whether the copies that must stay would take more than seven eighths of the room for files, with so many further bytes.
// The rest is for the downloads of this member's own clients.
func (rp *replicator) isFull(more int64) bool {
	return rp.bodies.RoomFor(eviction.Last, time.Now())-more < rp.bodies.Room()/8
}

// passesOn reports whether this member leaves the file of a response to the second replica, because only that has room.
// With few and large files, chance ranks many more of them first at one member than at another. rp may be nil.
func (rp *replicator) passesOn(key registry.Key, length int64) bool {
	if rp == nil || length < bodies.LeastFiled {
		return false
	}
	replicas := rp.opts.Members.Ownership().Registry(key.Registry).Replicas(key.Name)
	hasDeputy := len(replicas) == 2 && replicas[0].Self && !replicas[1].Said.Full
	return hasDeputy && rp.isFull(length+rp.disk.unwrittenBytes())
}

// lengthOf returns the length of the body of a record, as far as it is known. rec may be nil.
func lengthOf(rec *registry.Record) int64 {
	if rec == nil {
		return 0
	}
	return max(mirror.BodyOf(rec).Length, int64(len(rec.Document)))
}

// lacksRoomFor reports whether a further copy of a record would displace a better one on disk. One that is fetched from a peer for a client then
// yields whatever that peer's rank, or the reads of an outage would replace last copies with second ones. rp may be nil.
func (rp *replicator) lacksRoomFor(rec *registry.Record) bool {
	return rp != nil && rp.roomFor(lengthOf(rec), eviction.Extra, time.Now()) < lengthOf(rec)+headBytes
}

// staysInMemory reports whether the disk is to leave out such a record, as if it had evicted it at once. It is
// written all the same if it has to end an older response, or if its body is a file already. rp may be nil.
func (rp *replicator) staysInMemory(s *registry.Stored) bool {
	if rp == nil || !rp.notes.Get(placement.Tag(s.Key)).Unwritten || !rp.ups.Load().byName[s.Registry].travels(s.Record) {
		return false
	}
	if mirror.ImpliesPurge(s.Record) || mirror.BodyOf(s.Record).ID != "" {
		return false
	}
	older, err := rp.disk.store.Get(s.Key)
	return err == nil && (older == nil || rp.disk.lostFile(older))
}

// writeAgain queues a response that the disk has lost or left out, if memory has it. The store does not say what it evicts.
func (rp *replicator) writeAgain(key registry.Key) {
	rp.notes.Edit(placement.Tag(key), func(n *placement.Note) { n.Unwritten = false })
	if held := rp.mem.peek(key); held != nil {
		held.savedIn.Store(0)
		rp.disk.queueWriteAgain(held)
	}
}
