package cache

import (
	"context"
	"encoding/binary"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A lookup that finds nothing in memory waits for the disk, usually for at most 25 ms. An entry from there is
// not fresh until a fetch or a watch confirms it, unless it is a mirror's response or was only evicted.

const (
	// diskTimeout is how long a lookup waits for the disk if it can ask the
	// registry instead.
	diskTimeout = 25 * time.Millisecond
	// At most maxReads keys are read at the same time, and maxWaiting more wait
	// for that. If no read has ended for readHangs, further reads do not wait
	// but fail at once.
	maxReads   = 128
	maxWaiting = 4096
	readHangs  = 100 * time.Millisecond
	// maxResponseReads of those reads may be of a mirror. Each may need several copies of a body of 2 MiB.
	maxResponseReads = 6
)

// A diskRead is one read of one key from disk, shared by all callers. Its
// result is treated like that of a fetch, one that began when the fetch of the
// stored entry did.
type diskRead struct {
	key     registry.Key
	asOf    registry.Position // up to here, the disk had the marks of all single keys when the read began
	started time.Duration     // cache time
	done    chan struct{}     // closed after the entry was stored in memory; nil while kept stands in

	kept      keptRead  // takes the place of the store, if the file still has it
	recalling sync.Once // the first caller reads that itself, since it cannot hang
	keep      keptRead  // where the result of a read of the store goes

	filed *registry.Stored // see disk.getWhole

	// The order lock protects these four.
	once       bool          // the entry is only wanted for one answer, so it need not come into memory
	until      time.Duration // the cache time until which a caller may wait
	superseded bool          // a newer answer came before the read ended
	withdrawn  *withdrawal   // that answer has no record to take the place of the stored one; nil: there was no such answer

	// These are set before done is closed.
	entry  *entry // what is known of the key; nil: nothing, and answer tells why
	answer diskAnswer
}

// reserve finds a place for the result of r, and returns the function that writes it there, or nil.
// That function may hang.
func (r *diskRead) reserve(directory uint32, s *registry.Stored) (write func()) {
	if r.keep.ring == nil || s == nil || s.Record.Size() > mostKept {
		return nil
	}
	room := keptRoom.Get().(*[2 * mostKept]byte)
	b := room[:0]
	for _, word := range [...]uint64{uint64(r.asOf), uint64(directory), uint64(s.Used), uint64(s.Expires), uint64(s.Flags), s.Record.Hash()} {
		b = binary.LittleEndian.AppendUint64(b, word)
	}
	b = registry.AppendEntry(b, &s.Entry)
	if r.keep.place = r.keep.ring.Reserve(len(b)); r.keep.place == 0 {
		keptRoom.Put(room)
		return nil
	}
	return func() {
		r.keep.ring.Write(r.keep.place, b)
		keptRoom.Put(room)
	}
}

// A diskAnswer tells why a question to the disk brought no entry.
type diskAnswer uint8

const (
	diskUnasked diskAnswer = iota // the disk was not asked
	diskNothing                   // the disk has no entry that may be served
	diskLate                      // the disk did not answer in time, or was not asked because it hangs
)

// lookup returns an entry for a key of which memory knows nothing. It reads the
// entry from disk and puts it into memory, or finds the one that came into
// memory meanwhile. It waits until the given cache time. If patient is not set,
// it also gives up once the read has taken diskTimeout.
func (d *disk) lookup(ctx context.Context, u *upstream, name string, patient bool, until time.Duration) (*entry, diskAnswer) {
	return d.await(ctx, u, name, patient, until, false)
}

// lookupFor is lookup for the answer to a query. A fresh entry may stay out of memory.
func (d *disk) lookupFor(ctx context.Context, u *upstream, q *registry.Query, patient bool, until time.Duration) (*entry, diskAnswer) {
	return d.await(ctx, u, q.Name, patient, until, takesAnyFresh(q))
}

func (d *disk) await(ctx context.Context, u *upstream, name string, patient bool, until time.Duration, once bool) (*entry, diskAnswer) {
	r, e, answer := d.startLookup(u, name, until, once)
	if r == nil {
		return e, answer
	}
	if !patient {
		until = min(until, r.started+diskTimeout)
	}
	d.awaitDone(ctx, r.done, until)
	return d.resultOf(r)
}

// startLookup returns the read to wait for, or else the result of the lookup. d may be nil.
func (d *disk) startLookup(u *upstream, name string, until time.Duration, once bool) (*diskRead, *entry, diskAnswer) {
	if d == nil {
		return nil, nil, diskUnasked
	}
	r, e, answer := d.joinRead(registry.Key{Registry: u.Name, Name: name}, until, once)
	if r == nil || r.kept.place == 0 {
		return r, e, answer
	}
	if r.recalling.Do(func() { d.recall(r) }); r.done != nil {
		return r, nil, diskUnasked
	}
	return nil, r.entry, r.answer
}

// resultOf is for a caller that waits no longer.
func (d *disk) resultOf(r *diskRead) (*entry, diskAnswer) {
	select {
	case <-r.done:
		return r.entry, r.answer
	default:
		d.stats.skipped.Add(1)
		return nil, diskLate
	}
}

// joinRead joins the read of a key, or starts one. If no read is needed or
// possible, it returns a nil diskRead. Then it returns the entry that is
// already known, or the reason why there is none. An entry that waits to be
// written goes back into memory.
func (d *disk) joinRead(key registry.Key, until time.Duration, once bool) (*diskRead, *entry, diskAnswer) {
	d.order.Lock()
	defer d.order.Unlock()
	if held := d.mem.peek(key); held != nil && (held.known() || held.searched) {
		if held.searched {
			return nil, nil, diskNothing
		}
		return nil, held, diskUnasked
	}
	if r := d.readsByKey[key]; r != nil {
		r.until, r.once = max(r.until, until), false
		return r, nil, diskUnasked
	}
	if f := d.flights[key]; f != nil && f.disk == diskNothing {
		return nil, nil, diskNothing
	}
	if w := d.findLocked(key); w != nil {
		return nil, d.putBackLocked(w), diskNothing
	}
	if d.lacksLocked(key) {
		return nil, nil, diskNothing
	}
	key.Name = strings.Clone(key.Name)
	r := &diskRead{key: key, kept: d.keptLocked(key), until: until, once: once}
	if r.kept.place != 0 {
		d.readsByKey[key] = r
	} else if !d.beginReadLocked(r) {
		return nil, nil, r.answer
	}
	return r, nil, diskUnasked
}

// beginReadLocked has the store read for r. If it cannot, the answer of r says why.
func (d *disk) beginReadLocked(r *diskRead) bool {
	if !d.open || d.store.Directory() == 0 {
		return false
	}
	r.asOf, r.started = d.marks.knownUpToLocked(d.gens.Position()), d.now()
	r.done, r.keep.ring = make(chan struct{}), d.ringLocked()
	hangs := r.started-d.lastRead >= readHangs && !d.isMirror(r.key.Registry) // a busy node needs that long for a body
	switch {
	case d.reads < maxReads:
		if d.reads++; d.reads == 1 {
			d.lastRead, d.lastTimely = r.started, r.started
		}
		d.readers.Go(func() { d.readAll(r) })
	case len(d.waiting) < maxWaiting && !hangs:
		d.waiting = append(d.waiting, r)
	default:
		d.stats.skipped.Add(1)
		r.done, r.answer = nil, diskLate
		return false
	}
	d.readsByKey[r.key] = r
	return true
}

// readAll does one read, and then those that wait, until there are none left.
func (d *disk) readAll(r *diskRead) {
	for r != nil {
		if keep := d.read(r); keep != nil {
			keep()
		}
		d.order.Lock()
		d.lastRead = d.now()
		if d.lastRead-r.started <= busyTimeout {
			d.lastTimely = d.lastRead
		}
		r = nil
		if len(d.waiting) > 0 && d.open {
			r, d.waiting = d.waiting[0], d.waiting[1:]
		} else {
			d.reads--
		}
		d.order.Unlock()
	}
}

// read reads a key from disk, stores the result, and ends the diskRead. It returns what
// diskRead.reserve does.
func (d *disk) read(r *diskRead) (keep func()) {
	if u := d.ups.Load().byName[r.key.Registry]; u != nil && u.Kind == registry.KindResponse {
		d.responseReads <- struct{}{}
		defer func() { <-d.responseReads }()
		if d.dropAbandoned(r) {
			return nil
		}
	}
	directory := d.store.Directory()
	s, filed, err := d.getWhole(r.key)
	if err != nil {
		d.warn("entries not read from disk", err)
	}
	if s != nil && s.Record == nil {
		s = nil // the lookup needs the registry to prove an absence
	}
	r.filed = filed
	keep = r.reserve(directory, s)
	d.order.Lock()
	brought := d.finishReadLocked(r, directory, s, err)
	d.order.Unlock()
	d.announce(brought, r.key)
	close(r.done)
	return keep
}

// dropAbandoned ends a read whose callers have left while it waited for its turn, and reports whether
// it did. In a burst, such reads would hold up those for which clients wait.
func (d *disk) dropAbandoned(r *diskRead) bool {
	d.order.Lock()
	defer d.order.Unlock()
	if d.now() <= r.until+diskTimeout || r.withdrawn != nil {
		return false
	}
	delete(d.readsByKey, r.key)
	r.answer = diskLate
	close(r.done)
	return true
}

// recall is read for what an earlier read has brought. If that is lost or outdated, the store is read.
func (d *disk) recall(r *diskRead) {
	var earlier earlierRead
	var brought *upstream
	found := r.kept.recall(r.key, &earlier)
	d.order.Lock()
	if found && r.kept.ring == d.kept && d.standsInLocked(&earlier) {
		r.asOf = earlier.asOf
		brought = d.finishReadLocked(r, earlier.directory, &earlier.Stored, nil)
	} else if d.dropKeptLocked(r.key); !d.beginReadLocked(r) {
		delete(d.readsByKey, r.key)
	}
	d.order.Unlock()
	d.announce(brought, r.key)
}

// announce tells that memory has a key of u again. Without u, it does nothing.
func (d *disk) announce(u *upstream, key registry.Key) {
	if u == nil {
		return
	}
	d.subs.Notify(key)
	if !u.can.List {
		d.noteNamesChanged(u)
	}
}

// finishReadLocked decides what the stored entry s, or the error err, means for
// the key, and sets the result of r. It returns the registry if it put s into memory.
func (d *disk) finishReadLocked(r *diskRead, directory uint32, s *registry.Stored, err error) (brought *upstream) {
	delete(d.readsByKey, r.key)
	u, held := d.ups.Load().byName[r.key.Registry], d.mem.peek(r.key)
	known := held.known()
	hadAbsence := (known || r.superseded) && held.record() == nil
	if s != nil && hadAbsence {
		d.mem.noteUnsaved(s.Record.Index) // an absence is never on disk, so s is older than it
	}
	if s != nil && r.withdrawn != nil && r.withdrawn.ends(max(s.Mode, d.gens.ModeSince(s.Key, s.Record.Tags, s.AsOf()))) {
		d.enqueueLocked(r.key, nil, 0)
	}
	verdict, _ := precedence.Decide(d.heldAnswerLocked(u, held), precedence.Answer{State: precedence.Record, Via: precedence.Disk})
	switch {
	case known:
		r.entry = held
		return nil
	case verdict == precedence.Keep && s != nil: // the name was denied, and a fetch has failed since
		d.enqueueLocked(r.key, nil, 0)
		d.noteSearchedLocked(held)
		r.answer = diskNothing
		return nil
	case r.superseded, err != nil:
		r.answer = diskLate
		if w := d.findLocked(r.key); w != nil {
			r.entry, r.answer = d.putBackLocked(w), diskNothing
		}
		d.stats.skipped.Add(1)
		return nil
	}
	r.answer = diskNothing
	if s == nil {
		d.stats.absent.Add(1)
		d.lacking.addLocked(r.key)
		d.ghosts.noteNoCopyLocked(r.key)
		d.noteSearchedLocked(held)
		return nil
	}
	if !u.mayHold(r.key.Name) { // a reload may have come during the read
		d.stats.refused.Add(1)
		return nil
	}
	mode, useless := d.judgeStoredLocked(u, s, r.asOf)
	if useless {
		d.enqueueLocked(r.key, nil, 0)
		d.noteSearchedLocked(held)
	}
	if mode == registry.ModeHard {
		d.stats.refused.Add(1)
		return nil
	}
	if r.done == nil {
		d.stats.unpacked.Add(1)
	} else {
		d.stats.found.Add(1)
	}
	d.keepLocked(r) // before the next line, which may queue a change
	r.entry = d.restoreLocked(u, held, s, mode, directory)
	if u.can.Exact && r.done != nil {
		d.saveUseLocked(r.entry, s)
		defer d.keepHeadLocked(r, directory, r.filed, r.entry) // admission would drop it
	}
	if r.once && held == nil && d.staysOnDiskLocked(u, r.entry) {
		d.mem.noteForgotten(r.entry.index)
		return nil
	}
	d.admitLocked(u, held, r.entry)
	return u
}

// noteSearchedLocked notes, in the entry of a failure, that the disk has
// nothing of the key.
func (d *disk) noteSearchedLocked(held *entry) {
	if held != nil {
		n := held.clone()
		n.ownReasons()
		n.searched = true
		d.mem.putLocked(held, n)
	}
}

// judgeStoredLocked returns the strictest mode of the invalidations that may
// cover an entry that was read from disk. It returns hard if the entry does not
// fit the registry u. When the read began, the disk had the marks of all single
// keys up to asOf. useless reports that the entry will never be served, so that
// it can be deleted.
func (d *disk) judgeStoredLocked(u *upstream, s *registry.Stored, asOf registry.Position) (m registry.Mode, useless bool) {
	if s.Record == nil || s.Record.Kind != u.Kind {
		return registry.ModeHard, true
	}
	m = max(s.Mode, d.gens.ModeSince(s.Key, s.Record.Tags, s.AsOf()))
	if m == registry.ModeHard {
		return m, true
	}
	return max(m, d.gens.ForgottenModeSince(asOf), d.gens.UnmarkedModeSince(s.AsOf())), false
}

// restoreLocked makes the entry that memory would have of s. If memory holds a
// failure of the key, the new entry carries that too. The ghost entries decide
// whether it is fresh before a fetch or a watch confirms it.
func (d *disk) restoreLocked(u *upstream, held *entry, s *registry.Stored, m registry.Mode, directory uint32) *entry {
	n := d.entryOfStored(u, s, m)
	if n.rec != s.Record { // it has other cache directives now
		directory = 0
	}
	ghost, newest := d.ghosts.ofCopyLocked(u, n, s)
	switch {
	case newest:
	case u.Kind == registry.KindResponse:
		// A mirror's clients see no index. But a response needs no ghost entry to be fresh.
		if d.ghosts.overtakenLocked(s) {
			n.raise(registry.ModeSoft)
		}
	case n.index <= d.mem.unsaved.Load():
		// A newer record may have been served, and lost before it was written.
		// The index that clients see must not fall, so this record gets a new one.
		n.index = d.clock.Next(n.rec.Hash())
		n.rec, directory = n.rec.WithIndex(n.index), 0
		d.ghosts.noteLocked(held, n)
	}
	n.noteSaved(directory, n.confirmed)
	n.takeFailure(held)
	d.applyGhostLocked(u, n, ghost)
	if directory == 0 || storedFlags(n) != s.Flags {
		d.enqueueLocked(n.key, n, n.confirmed)
	}
	return n
}

// entryOfStored makes an entry of what the disk has. m is the mode of the
// invalidations that cover it.
func (d *disk) entryOfStored(u *upstream, s *registry.Stored, m registry.Mode) *entry {
	at, rec := d.moment(), s.Record
	rec.Key = registry.Key{Registry: u.Name, Name: s.Name} // share the strings, so that they are in memory once
	n := &entry{staleReasons: &fromDisk, key: rec.Key, rec: rec, index: rec.Index, asOf: s.AsOf(), size: charge(rec.Key, rec), confirmed: at.at(s.Verified)}
	n.since = d.mem.evicted.of(n)
	n.mark.Store(uint32(m))
	n.markedUpTo.Store(u.newestWide.Load())
	n.used.Store(int64(at.at(s.Used)))
	if s.Flags&registry.EntrySpare != 0 {
		n.flags.Or(spare | visited)
	} else {
		n.flags.Or(visited | revisited)
	}
	if s.Empties > 0 || s.Flags&^registry.EntrySpare != 0 {
		n.ownReasons()
		n.empties, n.emptySince = int(s.Empties), d.mem.evicted.emptySince(n.key, at.cache)
		n.partial, n.calledStale = s.Flags&registry.EntryPartial != 0, s.Flags&registry.EntryStale != 0
	}
	if s.Flags&registry.EntryShortened != 0 {
		n.flags.Or(unfollowed)
	}
	u.restoreWindows(n)
	return n
}

// admitLocked puts n, which comes from the disk or its queue, in the place of held.
func (d *disk) admitLocked(u *upstream, held, n *entry) {
	d.noteSpellingLocked(held, n)
	d.mem.putLocked(held, n)
	if !n.disk { // no fetch follows, which would do this
		n.due.Store(0)
		d.refresher.scheduleLocked(u, outcome{entry: n, stored: true})
	}
}

// putBackLocked puts an entry back into memory that was evicted before it was
// written. It returns nil if the key is to be deleted, or the entry may not be
// served. The ghost entries decide whether it is fresh.
func (d *disk) putBackLocked(w *write) *entry {
	e := w.entry
	u := d.ups.Load().byName[w.key.Registry]
	if e == nil || !u.mayHold(w.key.Name) || e.mode() == registry.ModeHard {
		return nil
	}
	n := e.clone()
	n.confirmed, n.watch = w.confirmedAt, nil
	n.staleReasons = &fromDisk
	if e.staleReasons != &noReasons && e.staleReasons != &fromDisk {
		n.staleReasons = e.staleReasons
		n.ownReasons()
		n.disk = true
	}
	u.restoreWindows(n)
	if n.rec == e.rec {
		n.noteSaved(e.savedIn.Load(), time.Duration(e.savedAt.Load()))
	}
	d.stats.found.Add(1)
	ghost, _ := d.ghosts.findLocked(u, n, n.confirmed, e.undoubted())
	held := d.mem.peek(w.key)
	n.takeFailure(held)
	d.applyGhostLocked(u, n, ghost)
	d.admitLocked(u, held, n)
	if storedFlags(n) != storedFlags(e) {
		d.enqueueLocked(n.key, n, n.confirmed)
	}
	e.flags.Or(replaced) // so that the writer notes in n, too, that the record is on disk
	return n
}

// A response costs the origin a download, so its lookup waits longer for the disk than that of a record.
const (
	// A lookup waits for up to busyTimeout, as long as some read ends within each busyGap.
	busyTimeout, busyGap = 5 * time.Second, 500 * time.Millisecond
	// After busyGap, maxDetours of the waiting lookups at a time ask the origin instead. So a quick
	// origin empties the queue, and a node that is itself overloaded takes on few downloads.
	maxDetours = 6
)

// lookupResponse is lookup for a response that the origin can give too. If detour is set, the
// caller must call endDetour once the origin has answered.
func (d *disk) lookupResponse(ctx context.Context, u *upstream, q *registry.Query, until time.Duration) (e *entry, answer diskAnswer, detour bool) {
	if d == nil {
		return nil, diskUnasked, false
	}
	began := d.now()
	until = min(until, began+max(diskTimeout, min(busyTimeout, u.Timeout/4)))
	r, e, answer := d.startLookup(u, q.Name, until, takesAnyFresh(q))
	if r == nil {
		return e, answer, false
	}
	ended := false
	for !ended && !detour {
		now, next := d.now(), min(until, d.hangsAt(r))
		switch {
		case now >= next:
			ended = true
		case now < began+busyGap:
			ended, detour = d.awaitRead(ctx, r, nil, min(next, began+busyGap))
		default:
			ended, detour = d.awaitRead(ctx, r, d.detours, next)
		}
	}
	e, answer = d.resultOf(r)
	return e, answer, detour
}

// awaitRead waits until the given cache time, or for a place in a semaphore, which may be nil.
func (d *disk) awaitRead(ctx context.Context, r *diskRead, places chan<- struct{}, until time.Duration) (ended, placed bool) {
	timer := d.timers.start(until - d.now())
	defer d.timers.stop(timer)
	select {
	case <-timer.C:
		return false, false
	case places <- struct{}{}:
		return false, true
	case <-r.done:
	case <-ctx.Done():
	case <-d.ctx.Done():
	}
	return true, false
}

func (d *disk) endDetour() { <-d.detours }

// hangsAt returns the cache time from which the disk is not only busy, unless another read ends first.
func (d *disk) hangsAt(r *diskRead) time.Duration {
	d.order.Lock()
	defer d.order.Unlock()
	return max(r.started+diskTimeout, d.lastTimely+busyGap)
}

// A full memory would soon evict an entry that is rarely asked for, and to admit it costs as much as
// to read it. So such an entry only answers its lookup, as if it had been evicted at once.

// A doorkeeper has hashes of the keys that were lately left on disk. Each new one overwrites another.
type doorkeeper struct {
	hasher seeded.Hasher
	hashes []uint32
}

// A doorkeeper has a hash for so many bytes of memory. That is about one for every five entries.
const bytesPerHash = 32 << 10

// slotLocked returns the slot of a key, and the hash that stands for the key there.
func (dk *doorkeeper) slotLocked(k registry.Key, memory uint64) (*uint32, uint32) {
	if n := int(memory/bytesPerHash) + 1; len(dk.hashes) != n {
		*dk = doorkeeper{seeded.NewHasher(), make([]uint32, n)}
	}
	hash := dk.hasher.Pair(k.Registry, k.Name)
	return &dk.hashes[hash>>32*uint64(len(dk.hashes))>>32], uint32(hash)
}

// takesAnyFresh reports whether a fresh entry is the end of a lookup.
func takesAnyFresh(q *registry.Query) bool { return q.MaxAge < 0 && !q.Aside }

// staysOnDiskLocked reports whether n, which has come from there for one lookup, is left out of memory.
// Whatever the node may have to renew is admitted, and so is a body that may turn out to be lost.
func (d *disk) staysOnDiskLocked(u *upstream, n *entry) bool {
	if d.mem.hasRoom(n.size) {
		return false
	}
	mayBeRenewed := u.missesNews() || u.keeps(n.key.Name)
	hasBodyFile := u.can.Exact && mirror.BodyOf(n.rec).ID != ""
	if mayBeRenewed || hasBodyFile {
		return false
	}
	slot, hash := d.doorkeeper.slotLocked(n.key, d.mem.limit.Load())
	if *slot == hash {
		return false
	}
	*slot = hash
	var facts freshness.Facts
	u.readFacts(&facts, n, d.now())
	v := u.freshness.Evaluate(&facts)
	return v.State == freshness.Fresh && v.TTL > u.ahead(n.windows.Fresh) && !d.subs.Follows(n.key)
}

// admitLeft brings an entry into memory that a lookup has just left on disk. d may be nil.
func (d *disk) admitLeft(u *upstream, name string) {
	if d == nil {
		return
	}
	d.order.Lock()
	slot, hash := d.doorkeeper.slotLocked(registry.Key{Registry: u.Name, Name: name}, d.mem.limit.Load())
	left := *slot == hash
	d.order.Unlock()
	if left {
		d.lookup(d.ctx, u, name, false, d.now()+diskTimeout)
	}
}

// lacking has the hashes of some keys that reads have lately not found on disk, and of
// which no change was queued since. A caller that first asks only the cache, and then
// looks up the name again, so searches the disk once. The filter of a store cannot take
// its place: that lets some keys through, and is not there at the start.
type lacking struct {
	hasher seeded.Hasher
	hashes [1024]uint64
}

func (l *lacking) slot(k registry.Key) (slot *uint64, hash uint64) {
	hash = l.hasher.Pair(k.Registry, k.Name)
	return &l.hashes[hash%uint64(len(l.hashes))], hash
}

func (l *lacking) hasLocked(k registry.Key) bool {
	slot, hash := l.slot(k)
	return *slot == hash
}

func (l *lacking) addLocked(k registry.Key) {
	slot, hash := l.slot(k)
	*slot = hash
}

func (l *lacking) removeLocked(k registry.Key) {
	if slot, hash := l.slot(k); *slot == hash {
		*slot = 0
	}
}

// lacksLocked reports whether the disk surely has no entry of a key. A change may be queued.
func (d *disk) lacksLocked(k registry.Key) bool {
	return d.store.Lacks(k) || d.lacking.hasLocked(k)
}

// Operators and the forecast of an outage look at the disk, and bring nothing into memory.

// peek returns the entry that a lookup would get from the disk, but puts nothing into memory. It
// returns nil if there is none, or ctx ends first. d may be nil.
func (d *disk) peek(ctx context.Context, u *upstream, key registry.Key) *entry {
	if d == nil || ctx.Err() != nil || d.store.Directory() == 0 {
		return nil
	}
	result := make(chan *entry, 1)
	d.order.Lock()
	switch w := d.findLocked(key); {
	case w != nil:
		result <- w.entry
	case d.open && d.seeks.Load() < maxReads:
		d.seeks.Add(1)
		d.readers.Go(func() {
			defer d.seeks.Add(-1)
			result <- d.readOnly(u, key)
		})
	default:
		result <- nil
	}
	d.order.Unlock()
	select {
	case e := <-result:
		return e
	case <-ctx.Done():
		return nil
	}
}

func (d *disk) readOnly(u *upstream, key registry.Key) *entry {
	s, err := d.store.Get(key)
	if err != nil {
		d.warn("entries not read from disk", err)
	}
	if s == nil {
		return nil
	}
	e, _ := d.wouldFind(u, key, s)
	return e
}

const (
	// maxScanned bounds how many entries of one registry are read for a page.
	maxScanned = 20_000
	// inspectTimeout bounds how long a page waits for the disk.
	inspectTimeout = 2 * time.Second
)

// A diskPage gathers the rows of a page whose entries are only on disk.
type diskPage struct {
	d    *disk
	q    registry.EntriesQuery
	held []registry.Key // the keys in memory when the walk began, in order
	last string         // the last name that can be on the page; "": no bound
	rows []registry.EntryRow
	upTo string // the last name that was looked at in every registry; "": all were
}

// rows adds the entries that are only on disk to held, the sorted rows of the
// entries in memory. If the disk has too many entries to look at for one page,
// rows ends the page early and returns its last name in more.
func (d *disk) rows(q registry.EntriesQuery, held []registry.EntryRow, keys []registry.Key) (rows []registry.EntryRow, more string) {
	p := &diskPage{d: d, q: q, held: keys}
	if q.Limit > 0 && len(held) > q.Limit {
		p.last = held[q.Limit].Name
	}
	read := make(chan struct{})
	d.order.Lock()
	started := d.open && d.store.Directory() != 0 && d.spawnLocked(func() {
		defer close(read)
		p.read()
	})
	d.order.Unlock()
	if !started {
		return held, ""
	}
	timer := time.NewTimer(inspectTimeout)
	defer timer.Stop()
	select {
	case <-read:
	case <-timer.C:
		return held, ""
	}
	rows = append(held, p.rows...)
	sortRows(rows)
	if p.upTo == "" || q.Limit > 0 && len(rows) > q.Limit && rows[q.Limit].Name <= p.upTo {
		return rows, ""
	}
	n := 0
	for n < len(rows) && rows[n].Name <= p.upTo {
		n++
	}
	if n == 0 {
		return rows, ""
	}
	return rows[:n], p.upTo
}

func (p *diskPage) read() {
	for _, u := range p.d.ups.Load().all {
		if u.merges() || p.q.Registry != "" && p.q.Registry != u.Name {
			continue
		}
		if err := p.readRegistry(u); err != nil {
			p.d.warn("entries not read from disk", err)
		}
		p.narrow()
	}
}

// narrow drops the rows that can no longer be on the page, and lowers last
// accordingly. So less is read of the next registries.
func (p *diskPage) narrow() {
	if p.q.Limit <= 0 || len(p.rows) <= 2*p.q.Limit {
		return
	}
	sortRows(p.rows)
	p.rows = p.rows[:p.q.Limit+1]
	if end := p.rows[p.q.Limit].Name; p.last == "" || end < p.last {
		p.last = end
	}
}

// readRegistry reads the entries of one registry, from the first name that can
// be on the page.
func (p *diskPage) readRegistry(u *upstream) error {
	from := max(p.q.Prefix, p.q.After.Name)
	if from != "" {
		s, err := p.d.store.Get(registry.Key{Registry: u.Name, Name: from})
		if err != nil {
			return err
		}
		if s != nil {
			p.add(u, s)
		}
	}
	scanned, found := 0, 0
	return p.d.store.Scan(u.Name, from, func(s *registry.Stored) bool {
		if !strings.HasPrefix(s.Name, p.q.Prefix) || p.last != "" && s.Name > p.last {
			return false
		}
		if p.add(u, s) {
			found++
		}
		scanned++
		if p.q.Limit > 0 && found > p.q.Limit {
			return false
		}
		if scanned == maxScanned && (p.upTo == "" || s.Name < p.upTo) {
			p.upTo = s.Name
		}
		return scanned < maxScanned && p.d.ctx.Err() == nil
	})
}

// add adds the row of an entry if it may be served, and reports whether it did.
// It leaves out the keys that memory held when the walk began, since the caller
// has their rows. If the entry has come into memory since then, the row
// describes the one in memory.
func (p *diskPage) add(u *upstream, s *registry.Stored) bool {
	d := p.d
	key := registry.Key{Registry: u.Name, Name: s.Name}
	if !after(key, p.q.After) || d.ups.Load().outOfRules(key) {
		return false
	}
	e, inMemory := d.wouldFind(u, key, s)
	if rec, _ := d.frozen.recordOf(u, s.Name, 0); rec != nil {
		inMemory = true
	}
	if _, listed := slices.BinarySearchFunc(p.held, key, compareKeys); e == nil || inMemory && listed {
		return false
	}
	row, ok := d.row(u, e, d.now())
	if !ok || p.q.State != "" && p.q.State != row.State {
		return false
	}
	if !inMemory {
		row.Tier = "disk"
	}
	p.rows = append(p.rows, row)
	return true
}

// wouldFind returns the entry that a lookup would get of a stored key, or nil. It puts
// nothing into memory.
func (d *disk) wouldFind(u *upstream, key registry.Key, s *registry.Stored) (e *entry, inMemory bool) {
	d.order.Lock()
	defer d.order.Unlock()
	if held := d.mem.peek(key); held.known() {
		return held, true
	}
	mode, _ := d.judgeStoredLocked(u, s, d.gens.Position())
	if mode == registry.ModeHard {
		return nil, false
	}
	e = d.entryOfStored(u, s, mode)
	ghost, _ := d.ghosts.ofCopyLocked(u, e, s)
	d.applyGhostLocked(u, e, ghost)
	return e, false
}
