package cache

import (
	"encoding/binary"
	"hash/maphash"
	"math"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/scratch"
	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/registry"
)

// An evicted entry comes back as it would be if it had stayed. As a rule, its copy on disk
// tells all that this takes: it is the last entry that memory held, nothing spoke against it,
// and its TTL follows from the policy. Each exception has a ghost entry, which outlives the entry
// in memory. So a copy without a ghost entry is believed, if it is from this run of the process.
//
// Whatever is done to the entries in memory must therefore reach the evicted ones:
//
//   - Each entry that is stored goes to noteLocked, and each write that ends to settleLocked.
//   - Invalidations raise generations, with which the entry is compared.
//   - News of a name that is ignored because memory lacks the name goes to doubtLocked.
//   - A walk over the entries of a registry begins with voidGhostsLocked.
//
// Watches end with the eviction of their entry, or pass over names that are not
// held, and an invalidation finds the other spellings of a name only in memory. So
// the entries of such registries never come back fresh.

// A ghost describes the last entry that memory held of a key.
type ghost struct {
	digest  entryDigest // zero: no copy on disk is that entry
	written bool        // the disk has that entry, and no other
	// confirmed is that of the entry. Without a ttl, it is when the ghost entry was made.
	confirmed time.Duration
	ttl       time.Duration // 0: something spoke against the entry
}

// An entryDigest leaves a byte of its word to the ghost entry.
type entryDigest [7]byte

const (
	ghostBytes = 56 // in a map, on average
	ghostsPart = 8  // ghost entries take at most this part of the memory
	// If there is no room, the oldest of so many ghost entries goes.
	ghostsSampled = 8
	// The store's clock stands still while the machine sleeps. If it has lost more than this,
	// the ages on disk count anew.
	mostClockLag = 100 * time.Millisecond
)

// ghosts are protected by the order lock.
type ghosts struct {
	disk   *disk
	hasher seeded.Hasher
	byKey  map[ghostKey]ghost

	// A copy without a ghost entry is believed only if it was fetched from the position first on, and
	// confirmed after the floor of its registry. A floor stands in for the ghost entries that found no room.
	first  registry.Position
	floors [math.MaxUint8 + 1]time.Duration
	// origin is the latest time of the store's clock at cache time 0 that a write has assumed.
	// So no copy is younger than its entry.
	origin time.Duration
}

// A ghostKey is a hash of the registry in the low byte, and of the whole key in the others. The
// seed is secret, so nobody can make two keys collide.
type ghostKey uint64

func (k ghostKey) floor() uint8 { return uint8(k) }

func (gs *ghosts) keyOf(k registry.Key) ghostKey {
	return ghostKey(gs.hasher.Pair(k.Registry, k.Name)<<8 | gs.hasher.String(k.Registry)&math.MaxUint8)
}

func newGhosts(d *disk, first registry.Position) *ghosts {
	gs := &ghosts{disk: d, hasher: seeded.NewHasher(), byKey: map[ghostKey]ghost{}, first: first}
	at := d.moment()
	gs.origin = at.origin()
	gs.raiseFloorsLocked(at.cache)
	return gs
}

func (gs *ghosts) raiseFloorsLocked(now time.Duration) {
	for i := range gs.floors {
		gs.floors[i] = max(gs.floors[i], now)
	}
}

// noteMomentLocked must get each moment by which entries are converted for the disk.
func (gs *ghosts) noteMomentLocked(at moment) {
	switch origin := at.origin(); {
	case origin > gs.origin:
		gs.origin = origin
	case origin < gs.origin-mostClockLag:
		gs.origin = origin
		gs.raiseFloorsLocked(at.cache)
	}
}

var digestSeed = maphash.MakeSeed()

// digest identifies the record of an entry, and the position of its fetch. It is never zero.
func (gs *ghosts) digest(rec *registry.Record, asOf registry.Position) entryDigest {
	var word [8]byte
	binary.LittleEndian.PutUint64(word[:], 1|maphash.Comparable(digestSeed, struct {
		index, content uint64
		asOf           registry.Position
		directives     registry.Freshness
		revision       registry.Revision
	}{rec.Index, rec.Hash(), asOf, rec.Wishes, rec.Revision}))
	return entryDigest(word[:])
}

func (gs *ghosts) ghostOf(e *entry) ghost {
	if e.undoubted() && e.windows.Fresh > 0 {
		return ghost{digest: gs.digest(e.rec, e.asOf), confirmed: e.confirmed, ttl: e.windows.Fresh}
	}
	return ghost{digest: gs.digest(e.rec, e.asOf), confirmed: gs.disk.now()}
}

// needlessLocked reports whether a copy of e on disk would tell all that a ghost entry does.
func (gs *ghosts) needlessLocked(k ghostKey, e *entry) bool {
	u := gs.disk.ups.Load().byName[e.key.Registry]
	if u == nil || u.parentSource != nil { // a leaf has the windows of its parent
		return false
	}
	if u.missesNews() {
		return true
	}
	byPolicy := e.relay == nil && e.flags.Load()&spare == 0
	return byPolicy && e.undoubted() && gs.believesLocked(k, e.asOf, e.confirmed-mostClockLag)
}

func (gs *ghosts) believesLocked(k ghostKey, asOf registry.Position, confirmed time.Duration) bool {
	return asOf >= gs.first && confirmed > gs.floors[k.floor()]
}

// noteLocked notes that e replaces held, which may be nil. It must follow the queueing of e. gs may be nil.
func (gs *ghosts) noteLocked(held, e *entry) {
	if gs == nil {
		return
	}
	copied := func(e *entry) bool { return e.rec != nil && !isMarker(e.rec) }
	if !copied(e) {
		if held == nil || copied(held) {
			gs.doubtLocked(e.key)
		}
		return
	}
	k := gs.keyOf(e.key)
	if w := gs.disk.pending[e.key]; w != nil && w.entry == e && gs.needlessLocked(k, e) {
		gs.deleteLocked(k)
	} else {
		gs.putLocked(k, gs.ghostOf(e))
	}
}

// doubtLocked keeps all copies of a key so far from coming back fresh. gs may be nil.
func (gs *ghosts) doubtLocked(key registry.Key) {
	if gs == nil {
		return
	}
	// Names that somebody invents must not crowd out other ghost entries.
	if !gs.disk.lacksLocked(key) || !gs.noteNoCopyLocked(key) {
		gs.putLocked(gs.keyOf(key), ghost{confirmed: gs.disk.now()})
	}
}

// noteNoCopyLocked notes that the store has nothing of a key. It reports whether that ends all
// doubts, because no other copy is left that may be read or written.
func (gs *ghosts) noteNoCopyLocked(key registry.Key) bool {
	d := gs.disk
	if d.findLocked(key) != nil || d.readsByKey[key] != nil || d.mem.peek(key).record() != nil {
		return false
	}
	d.dropKeptLocked(key) // the store may have evicted the entry since
	gs.deleteLocked(gs.keyOf(key))
	return true
}

// noteRewriteLocked notes that an entry is queued which came back stale. Its age is not exact,
// so its next copy might be above the floor.
func (gs *ghosts) noteRewriteLocked(e *entry) {
	k := gs.keyOf(e.key)
	if _, ok := gs.byKey[k]; !ok && e.asOf >= gs.first && !gs.needlessLocked(k, e) {
		gs.putLocked(k, ghost{confirmed: gs.disk.now()})
	}
}

// settleLocked notes the end of a write after which no other change of the key waits.
func (gs *ghosts) settleLocked(w *write, written bool) {
	if written && len(gs.byKey) == 0 {
		return
	}
	k, e := gs.keyOf(w.key), w.entry
	r, ok := gs.byKey[k]
	switch {
	case !written && !ok && e == nil:
		gs.doubtLocked(w.key)
	case !written && !ok:
		gs.putLocked(k, gs.ghostOf(e))
	case !written || !ok:
	case e == nil:
		gs.noteNoCopyLocked(w.key)
	default:
		own := gs.ghostOf(e)
		endsAlike := r.ttl == own.ttl && (r.ttl == 0 || r.confirmed == own.confirmed)
		same := r.digest == own.digest && endsAlike
		if r.written = true; same && gs.needlessLocked(k, e) {
			gs.deleteLocked(k)
		} else if same {
			gs.byKey[k] = r
		}
	}
}

func (gs *ghosts) putLocked(k ghostKey, r ghost) {
	before := len(gs.byKey)
	gs.byKey[k] = r
	if len(gs.byKey) > gs.most() {
		gs.evictLocked()
	}
	gs.chargeLocked(before)
}

func (gs *ghosts) most() int { return int(gs.disk.mem.limit.Load() / ghostsPart / ghostBytes) }

// evictLocked drops a ghost entry, and raises a floor above all copies that it may have spoken against.
func (gs *ghosts) evictLocked() {
	var victim ghostKey
	now, oldest, sampled := gs.disk.now(), time.Duration(math.MaxInt64), 0
	for k, r := range gs.byKey {
		made := now
		if r.ttl == 0 || r.written {
			made = r.confirmed
		}
		if made < oldest {
			victim, oldest = k, made
		}
		if sampled++; sampled == ghostsSampled {
			break
		}
	}
	delete(gs.byKey, victim)
	gs.floors[victim.floor()] = max(gs.floors[victim.floor()], oldest)
}

func (gs *ghosts) deleteLocked(k ghostKey) {
	before := len(gs.byKey)
	delete(gs.byKey, k)
	gs.chargeLocked(before)
}

// fitLocked drops all ghost entries if they are too many for a smaller memory. gs may be nil.
func (gs *ghosts) fitLocked() {
	if gs == nil || len(gs.byKey) <= gs.most() {
		return
	}
	before := len(gs.byKey)
	gs.byKey = map[ghostKey]ghost{}
	gs.raiseFloorsLocked(gs.disk.now())
	gs.chargeLocked(before)
	gs.disk.mem.balance()
}

// chargeLocked counts the ghost entries, of which there were so many before.
func (gs *ghosts) chargeLocked(before int) {
	gs.disk.mem.extras.charged.Add(int64(len(gs.byKey)-before) * ghostBytes)
}

// ofCopyLocked returns the ghost entry that holds for n, which was made of s. newest reports that
// n is the last entry that memory held of its key. Otherwise the ghost entry is zero.
func (gs *ghosts) ofCopyLocked(u *upstream, n *entry, s *registry.Stored) (r ghost, newest bool) {
	confirmed := time.Duration(s.Verified)*time.Millisecond - gs.origin
	return gs.findLocked(u, n, confirmed, confirmed <= gs.disk.now() && gs.disk.findLocked(n.key) == nil)
}

// findLocked is ofCopyLocked for an entry that was confirmed at a cache time. Unless believed is
// set, only a ghost entry counts.
func (gs *ghosts) findLocked(u *upstream, n *entry, confirmed time.Duration, believed bool) (r ghost, newest bool) {
	k := gs.keyOf(n.key)
	needsGhost := !believed || u.parentSource != nil
	switch r, ok := gs.byKey[k]; {
	case ok && r.digest == gs.digest(n.rec, n.asOf):
		return r, true
	case ok || needsGhost || !gs.believesLocked(k, n.asOf, confirmed):
		return ghost{}, false
	}
	return ghost{confirmed: confirmed, ttl: n.windows.Fresh}, true
}

// overtakenLocked reports whether memory is known to have held a later entry than s.
func (gs *ghosts) overtakenLocked(s *registry.Stored) bool {
	r := gs.byKey[gs.keyOf(s.Key)]
	return r.digest != entryDigest{} && r.digest != gs.digest(s.Record, s.AsOf())
}

// applyGhostLocked makes n, which comes from disk and is unpublished, as fresh as its
// ghost entry says.
func (d *disk) applyGhostLocked(u *upstream, n *entry, r ghost) {
	mayMissNews := u.missesNews() || n.asOf < u.ghostsFrom
	invalidated := max(n.mode(), d.gens.WorstModeSince(n.key, n.rec.Tags, n.asOf)) > registry.ModeNone
	if mayMissNews || invalidated || n.staleReasons != &fromDisk {
		return
	}
	if r.ttl == 0 || d.now()-r.confirmed >= r.ttl {
		return
	}
	n.staleReasons, n.confirmed = &noReasons, r.confirmed
	if n.windows.Fresh != r.ttl { // a parent or another cache in between had set it
		n.relay = freshness.Restore(n.windows, r.ttl, u.parentSource != nil)
		u.setWindows(n)
	}
}

// A search in the store costs several hits. So the result of a read is kept in a scratch file, where
// it stands in for the store for as long as the kernel caches it. It is judged like a read that has
// taken very long, and goes when a change of its key is queued.

const (
	keptIndexPart = 8  // the index takes at most this part of the memory,
	keptPerIndex  = 64 // and has a byte for so many bytes of the file
	// For a larger record, the search on disk is a small part of a read.
	mostKept = 32 << 10
)

// A keptRead is a place in a ring. The zero keptRead is none.
type keptRead struct {
	ring  *scratch.Ring
	place scratch.Place
}

// A kept read has these words before the binary form of its entry.
const (
	keptAsOf = 8 * iota
	keptDirectory
	keptUsed
	keptExpires
	keptFlags
	keptHash
	keptHead
)

var keptRoom = sync.Pool{New: func() any { return new([2 * mostKept]byte) }}

// ringLocked returns the ring in which a read may be kept, or nil. A cache that has never evicted
// anything keeps nothing.
func (d *disk) ringLocked() *scratch.Ring {
	if d.mem.forgotten.Load() == 0 {
		return nil
	}
	size := d.store.ScratchBytes()
	if size == 0 {
		return nil
	}
	if d.kept == nil {
		ring, err := scratch.New(d.store, size, min(int64(d.mem.limit.Load()/keptIndexPart), size/keptPerIndex))
		if err != nil {
			return nil // the program may use only approved modes of encryption
		}
		d.kept = ring
		d.mem.extras.charged.Add(ring.IndexBytes())
		d.mem.balance()
	}
	return d.kept
}

// keepLocked notes where the result of r will be.
func (d *disk) keepLocked(r *diskRead) {
	if r.keep.place != 0 && r.keep.ring == d.kept {
		d.kept.Set(r.key, r.keep.place)
	}
}

// keptLocked returns the kept read of a key, if there is one.
func (d *disk) keptLocked(k registry.Key) keptRead {
	if d.kept == nil {
		return keptRead{}
	}
	return keptRead{d.kept, d.kept.Find(k)}
}

// An earlierRead is what a kept read has brought.
type earlierRead struct {
	registry.Stored
	asOf      registry.Position // see diskRead
	directory uint32
}

// recall reports whether the file still has the read of a key. It never waits.
func (k keptRead) recall(key registry.Key, to *earlierRead) bool {
	room := keptRoom.Get().(*[2 * mostKept]byte)
	defer keptRoom.Put(room)
	b := k.ring.Read(k.place, room[:])
	if b == nil {
		return false
	}
	word := func(at int) uint64 { return binary.LittleEndian.Uint64(b[at:]) }
	e, err := registry.ParseHashedEntry(b[keptHead:], word(keptHash))
	if err != nil || e.Key != key {
		return false
	}
	to.Stored = registry.Stored{Entry: *e, Used: int64(word(keptUsed)), Expires: int64(word(keptExpires)), Flags: registry.EntryFlags(word(keptFlags))}
	to.asOf, to.directory = registry.Position(word(keptAsOf)), uint32(word(keptDirectory))
	return true
}

// standsInLocked reports whether an earlier read is as good as a new one. If an invalidation since
// then was forgotten, only the store has its mark.
func (d *disk) standsInLocked(c *earlierRead) bool {
	hidesUse := c.Record.Kind == registry.KindResponse && d.useLags(&c.Stored)
	return !hidesUse && c.directory == d.store.Directory() && d.gens.ForgottenModeSince(c.asOf) == registry.ModeNone
}

func (d *disk) dropKeptLocked(k registry.Key) {
	if d.kept != nil {
		d.kept.Drop(k)
	}
}

// dropAllKeptLocked drops all kept reads, and those under way. d may be nil.
func (d *disk) dropAllKeptLocked() {
	if d != nil && d.kept != nil {
		d.mem.extras.charged.Add(-d.kept.IndexBytes())
		d.kept = nil
	}
}
