package cache

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// Redundancy uses the room that is free. On a full disk the surplus goes first, so the disks of a cluster add up.

// A yieldingStore is a [Store] that tells its free room, and can evict some entries before all others.
type yieldingStore interface {
	Free() (entries, files int64)
	EvictFirst(interface {
		HasSurplus() bool
		GiveUp(registry.Key) bool
	})
}

// ranksBelow reports whether a home of a key fits a condition, and ranks higher than this member.
func (h *homes) ranksBelow(key registry.Key, fits func(duty.Worker) bool) bool {
	homes := h.cluster.Duties().Registry(key.Registry).Homes(key.Name)
	return len(homes) > 0 && !homes[0].Self && slices.ContainsFunc(homes, func(m duty.Worker) bool { return !m.Self && fits(m) })
}

// yieldLocked notes that a better home has a response. A file that is yet to be written yields then, see disk.writeBatch.
// It needs the mutex of the homes.
func (h *homes) yieldLocked(key registry.Key, file string) {
	h.surplus.Add(key)
	if !h.isMuchRead(key) {
		h.bodies.Yield(file)
	}
}

func (h *homes) reclaimLocked(key registry.Key, file string) {
	h.surplus.Remove(key)
	h.bodies.Reclaim(file)
}

// lacksRoomFor reports whether a record would displace another on disk. One that is borrowed in an outage is then surplus
// whatever the lender's rank, or the reads of that outage would replace last copies with second ones. h may be nil.
func (h *homes) lacksRoomFor(rec *registry.Record) bool {
	length := max(mirror.BodyOf(rec).Length, int64(len(rec.Document)))
	return h != nil && h.freeRoom(length) < length+headBytes
}

// staysInMemory reports whether the disk is to leave out such a record, as if it had evicted it at once. Even as surplus it
// would displace others. It is written all the same if it has to end an older response, or if its body is a file already.
func (h *homes) staysInMemory(s *registry.Stored) bool {
	h.mu.Lock()
	borrowed := h.borrowed.Has(s.Key)
	h.mu.Unlock()
	if !borrowed || !h.ups.Load().byName[s.Registry].travels(s.Record) {
		return false
	}
	if mirror.Withdraws(s.Record) || mirror.BodyOf(s.Record).ID != "" {
		return false
	}
	older, err := h.disk.store.Get(s.Key)
	return err == nil && (older == nil || h.disk.lostFile(older))
}

// surplusBytes estimate the room of the copies that have yielded under one plan.
type surplusBytes struct{ entries, files int64 }

func (s *surplusBytes) add(length int64) {
	if length < bodies.LeastFiled {
		s.entries += length + headBytes
	} else {
		s.files += length + headBytes
	}
}

// take reports whether there is room for a body of this length. An entry can displace files, but a file no entries.
func (s *surplusBytes) take(length int64) bool {
	switch room := length + headBytes; {
	case length < bodies.LeastFiled && room <= s.entries:
		s.entries -= room
	case room <= s.files:
		s.files -= room
	default:
		return false
	}
	return true
}

// displaceSurplus reports whether a response for which there is no free room may be stored. Only the surplus under
// the present roster counts, because the better home of any other may be the member that leaves.
func (h *homes) displaceSurplus(o *placement.Offer) (refusal placement.Reply, ok bool) {
	if !o.Last {
		return placement.Declined, false
	}
	roster := h.cluster.Duties().Roster()
	h.mu.Lock()
	defer h.mu.Unlock()
	current := h.plan.table.Roster() == roster
	if refusal = placement.Later; current && h.plan.surveyed {
		refusal = placement.Declined
	}
	return refusal, current && h.plan.yielded.take(o.Length)
}

func (h *homes) isSurplus(key registry.Key) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.surplus.Has(key) && !h.isMuchRead(key)
}

// muchRead is the number of reads from which a response in memory keeps its place on disk, while it is in use.
const muchRead = 3

func (h *homes) isMuchRead(key registry.Key) bool {
	e := h.mem.peek(key)
	return e != nil && uint64(e.hits.Load())+uint64(e.misses.Load()) >= muchRead && h.now()-time.Duration(e.used.Load()) < useLag
}

// HasSurplus is for the store.
func (h *homes) HasSurplus() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.surplus) > 0
}

// GiveUp is for the store.
func (h *homes) GiveUp(key registry.Key) bool {
	if !h.isSurplus(key) {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.surplus.Remove(key)
	return true
}
