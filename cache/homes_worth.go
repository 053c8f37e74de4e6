package cache

import (
	"math"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/worth"
	"github.com/edgecache/edgecache/registry"
)

// Package worth says what leaves a full disk first. This file gives it the facts of the cluster: which copies
// another member has, and which responses are read elsewhere.

// A yieldingStore is a [Store] that tells its size, and can evict some entries before others.
type yieldingStore interface {
	MaxBytes() uint64
	EvictInTurn(groups func() []func(registry.Key) bool)
}

// roleAmong returns the role of this member's copy if one of its homes that fits a condition has the response.
func roleAmong(homes []duty.Worker, has func(duty.Worker) bool) worth.Role {
	own := slices.IndexFunc(homes, func(m duty.Worker) bool { return m.Self })
	switch other := slices.IndexFunc(homes, has); {
	case other < 0 || own >= 0 && own <= other:
		return worth.LastCopy
	case own >= 0:
		return worth.SecondCopy
	}
	return worth.ExtraCopy
}

// roleBelow returns the role of this member's copy if a certain other one has the response.
func (h *homes) roleBelow(key registry.Key, member uint64) worth.Role {
	return roleAmong(h.cluster.Duties().Registry(key.Registry).Homes(key.Name), func(m duty.Worker) bool { return m.ID == member })
}

// setRole notes the role that a copy has because of a member. A file that is yet to be written is judged then, see disk.label.
func (h *homes) setRole(key registry.Key, file string, keeper uint64, role worth.Role) {
	if role == worth.LastCopy {
		keeper = 0
	}
	tag := placement.Tag(key)
	h.notes.Edit(tag, func(n *placement.Note) { n.Keeper, n.Role = uint32(keeper), role })
	h.bodies.Label(file, bodies.Label{Tag: tag})
}

// judge is [bodies.Options.Judge]. A copy is a last one again as soon as its keeper is gone.
func (h *homes) judge(tag uint32, f worth.Facts) worth.Facts {
	n := h.notes.Get(tag)
	if f.MuchRead = f.MuchRead || n.MuchRead && time.Since(n.Read()) < worth.MuchReadFor; n.Read().After(f.Used) {
		f.Used = n.Read()
	}
	keeps := func(m duty.Member) bool { return uint32(m.ID) == n.Keeper && m.KeepsCopies() }
	if n.Role != worth.LastCopy && slices.ContainsFunc(h.cluster.Duties().Members(), keeps) {
		f.Role = n.Role
	}
	return f
}

// yieldingEntries is for [yieldingStore]: the entries that go after the overdue ones, and before those that [homes.due] orders.
func (h *homes) yieldingEntries() (groups []func(registry.Key) bool) {
	if !h.keepsAny() {
		return nil
	}
	now := time.Now()
	for _, tier := range []worth.Tier{worth.Extra, worth.Second} {
		groups = append(groups, func(key registry.Key) bool {
			if tier == worth.Second {
				h.crowded.Store(true)
			}
			tag := placement.Tag(key)
			goes := h.judge(tag, worth.Facts{Used: now}).Tier(now) == tier && !h.isMuchRead(h.mem.peek(key))
			if goes {
				h.notes.Edit(tag, func(n *placement.Note) { *n = placement.Note{} })
			}
			return goes
		})
	}
	return groups
}

// due returns the place of an entry in the order of the store, given the one by its own uses. h may be nil.
func (h *homes) due(e *entry, at moment, own int64) int64 {
	const step = 10 * 60 * 1000 // ms; the store goes round in circles if an answer changes whenever it asks
	if h == nil || e.rec.Kind != registry.KindResponse || e.pastBound(at.cache) {
		return own
	}
	now := time.Now()
	facts := h.judge(placement.Tag(e.key), h.factsOf(e))
	afterAllNew := (at.wall/step+1)*step + dueAfter.Milliseconds()
	switch facts.Tier(now) {
	case worth.MuchReadLast:
		return afterAllNew + step/10
	case worth.MuchReadSecond:
		return afterAllNew
	}
	readElsewhere := h.notes.Get(placement.Tag(e.key)).Read().Add(dueAfter).UnixMilli()
	return max(own, min(readElsewhere, at.ms(e.confirmedAt())+e.windows.Serve.Milliseconds()))
}

// factsOf returns what this member itself knows of an entry.
func (h *homes) factsOf(e *entry) worth.Facts {
	return worth.Facts{Used: h.timeOf(e.lastUse()), MuchRead: h.isMuchRead(e)}
}

// isMuchRead counts the reads since an entry came into memory. e may be nil.
func (h *homes) isMuchRead(e *entry) bool {
	return e != nil && e.hits.Load()+uint64(e.misses.Load()) >= worth.MuchReads && h.now()-time.Duration(e.used.Load()) < useLag
}

// addUse tells a home how much the response of an entry is read.
func (h *homes) addUse(o *placement.Offer, e *entry) {
	facts := h.judge(placement.Tag(e.key), h.factsOf(e))
	o.Idle, o.MuchRead = time.Since(facts.Used), facts.MuchRead
}

// isCrowded is [duty.Announcement.Crowded]. That holds until the members offer all their responses again.
func (h *homes) isCrowded() bool {
	if h.bodies.WasCrowded() {
		h.noteLackOfRoom()
	}
	return h.crowded.Load()
}

// Memory is searched for much-read responses at most every readsEvery. Between two searches lies a rest for
// each entry, which is shorter if an operator waits.
const readsEvery, readsRest, readsRestForProbe = time.Second, 200 * time.Microsecond, 10 * time.Microsecond

type readsSearch struct {
	ended   time.Duration
	entries int
}

// tellReads offers the responses that have become much read, if it matters to some disk. A hit cannot, because it takes no lock.
func (h *homes) tellReads(rest time.Duration) {
	matters := slices.ContainsFunc(h.cluster.Duties().Members(), func(m duty.Member) bool { return m.Said != nil && m.Said.Crowded })
	if last := h.lastSearch.Load(); !matters || !h.keepsAny() || last != nil && h.now()-last.ended < rest*time.Duration(last.entries) {
		return
	}
	var search readsSearch
	defer func() {
		search.ended = h.now()
		h.lastSearch.Store(&search)
	}()
	for e := range paced(h.mem.allRecords()) {
		search.entries++
		if !h.isMuchRead(e) || e.rec.Kind != registry.KindResponse {
			continue
		}
		news, used := false, h.timeOf(e.lastUse())
		h.notes.Edit(placement.Tag(e.key), func(n *placement.Note) { news = n.Hear(used, true, used) })
		if news {
			h.queue(placement.Task{}, e)
		}
	}
}

func (h *homes) keepTellingReads() {
	for retry.Sleep(h.ctx, readsEvery) == nil {
		h.tellReads(readsRest)
	}
}

// roomFor returns the bytes that there are for bodies of some length, if they displace only what is worth less than a
// copy of a tier. Entries that have their half of the disk displace only each other, and the worst goes first anyway.
func (h *homes) roomFor(length int64, tier worth.Tier, used time.Time) int64 {
	if amongEntries := length < bodies.LeastFiled && h.bodies.Room() <= int64(h.size/2); amongEntries || h.size == 0 {
		return math.MaxInt64 / 2
	}
	return h.bodies.RoomFor(tier, used) - h.disk.unwrittenBytes()
}

// isFull reports whether the copies that must stay would take more than seven eighths of the room for files, with so many further bytes.
// The rest is for the downloads of this member's own clients.
func (h *homes) isFull(more int64) bool {
	return h.bodies.RoomFor(worth.Last, time.Now())-more < h.bodies.Room()/8
}

// passesOn reports whether this member leaves the file of a response to the second home, because only that has room.
// With few and large files, chance ranks many more of them first at one member than at another. h may be nil.
func (h *homes) passesOn(key registry.Key, length int64) bool {
	if h == nil || length < bodies.LeastFiled {
		return false
	}
	homes := h.cluster.Duties().Registry(key.Registry).Homes(key.Name)
	hasDeputy := len(homes) == 2 && homes[0].Self && homes[1].Said.Size != 0 && !homes[1].Said.Full
	return hasDeputy && h.isFull(length+h.disk.unwrittenBytes())
}

// lengthOf returns the length of the body of a record, as far as it is known. rec may be nil.
func lengthOf(rec *registry.Record) int64 {
	if rec == nil {
		return 0
	}
	return max(mirror.BodyOf(rec).Length, int64(len(rec.Document)))
}

// lacksRoomFor reports whether a further copy of a record would displace a better one on disk. One that is borrowed for a client then
// yields whatever the lender's rank, or the reads of an outage would replace last copies with second ones. h may be nil.
func (h *homes) lacksRoomFor(rec *registry.Record) bool {
	return h != nil && h.roomFor(lengthOf(rec), worth.Extra, time.Now()) < lengthOf(rec)+headBytes
}

// staysInMemory reports whether the disk is to leave out such a record, as if it had evicted it at once. It is
// written all the same if it has to end an older response, or if its body is a file already. h may be nil.
func (h *homes) staysInMemory(s *registry.Stored) bool {
	if h == nil || !h.notes.Get(placement.Tag(s.Key)).Unwritten || !h.ups.Load().byName[s.Registry].travels(s.Record) {
		return false
	}
	if mirror.Withdraws(s.Record) || mirror.BodyOf(s.Record).ID != "" {
		return false
	}
	older, err := h.disk.store.Get(s.Key)
	return err == nil && (older == nil || h.disk.lostFile(older))
}

// writeAgain queues a response that the disk has lost or left out, if memory has it. The store does not say what it evicts.
func (h *homes) writeAgain(key registry.Key) {
	h.notes.Edit(placement.Tag(key), func(n *placement.Note) { n.Unwritten = false })
	if held := h.mem.peek(key); held != nil {
		held.savedIn.Store(0)
		h.disk.queueWriteAgain(held)
	}
}
