package cache

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/scratch"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/internal/base/workers"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// These bound the changes that wait to be written. Further ones are dropped. If
// their entries stay in memory, backfill queues them again.
const (
	maxWrites     = 65536
	maxWriteBytes = 64 << 20
)

// A disk connects the cache to its Store. It knows which changes wait to be
// written, which keys are being read, and which invalidations may be missing on
// disk. The store may be slow, so a lookup never reads it itself. It waits for a
// goroutine that does, and only for a bounded time.
type disk struct {
	*core
	responseReads chan struct{} // a semaphore, see maxResponseReads
	detours       chan struct{} // a semaphore, see maxDetours

	refresher  *refresher
	store      Store
	bodies     *bodies.Store // the files beside the store
	replicator *replicator   // nil: this node is no member

	wake    chan struct{}  // holds one value: there is something to write
	drained chan struct{}  // holds one value: changes were dropped or evicted, and now there is room
	quit    chan struct{}  // closed by Close, once nothing more is queued
	done    chan struct{}  // closed when the writer ends; nil: it was not started
	running sync.WaitGroup // goroutines that may be stuck in the store
	readers *workers.Pool  // some of these

	loaded  chan struct{}  // closed once the entries from before the restart are in memory
	inUse   []registry.Key // the loaded keys that were in use before the restart; only read it after loaded is closed
	seeks   atomic.Int32   // how many calls of seekSpellings and readOnly are under way
	lastLog atomic.Int64   // cache time of the last warning; 0: none

	// The order lock protects the fields below.
	open       bool                       // true from start until Close: reads may begin
	pending    map[registry.Key]*write    // the changes that the writer has not taken yet
	queue      []*write                   // the changes in pending, oldest first
	crowded    bool                       // pending held more than one batch; once that is written, a small map replaces it
	bytes      uint64                     // of the entries in pending
	batchBytes uint64                     // the same for writing
	overflowed bool                       // a change has found no room since the queue was last empty
	writing    map[registry.Key]*write    // the changes that the writer has taken, and not written yet
	writeOver  chan struct{}              // closed when writing is written; nil: writing is empty
	writeBegan time.Duration              // when the writer took writing
	readsByKey map[registry.Key]*diskRead // reads that have begun or wait to begin
	waiting    []*diskRead                // reads that wait to begin
	reads      int                        // how many reads are under way
	lastRead   time.Duration              // when the last read ended, or the first of the present ones began
	lastTimely time.Duration              // as lastRead, without the reads that took longer than busyTimeout
	superseded map[registry.Key]struct{}  // keys that changed since the load under way read its page; nil: no load is
	identified uint32                     // the directory that has the identities of all registries; 0: none
	known      []string                   // names of the registries of which the disk may have entries
	marks      unmarked
	lacking    lacking
	kept       *scratch.Ring // see disk_ghosts.go; nil: no read is kept
	doorkeeper doorkeeper

	unlisted map[registry.Key]time.Duration // since when a list lacks each key, see disk_load.go
}

// A write is the newest change of a key that is not on disk yet.
type write struct {
	key         registry.Key
	entry       *entry        // nil: the key is to be deleted
	confirmedAt time.Duration // when the entry was last confirmed, while it was in memory
	bytes       uint64
	onDisk      bool // a read has just found the record, so the store has not evicted it
	followed    bool // it has a change that a watching client hears of
}

func newDisk(c *core, r *refresher, s Store) *disk {
	d := &disk{core: c, refresher: r, store: s, wake: make(chan struct{}, 1), drained: make(chan struct{}, 1),
		quit: make(chan struct{}), loaded: make(chan struct{}), lacking: lacking{hasher: seeded.NewHasher()}, unlisted: map[registry.Key]time.Duration{},
		pending: map[registry.Key]*write{}, writing: map[registry.Key]*write{}, readsByKey: map[registry.Key]*diskRead{}}
	d.responseReads, d.detours = make(chan struct{}, maxResponseReads), make(chan struct{}, maxDetours)
	c.mem.evicted = &evictedSince{seed: maphash.MakeSeed()}
	d.readers = workers.New(&d.running, c.ctx.Done())
	return d
}

// queueWriteLocked queues e, which replaces held, to be written. It never
// writes a proof of absence or a marker, but deletes the record that it replaces.
// So names that somebody invents do not reach the disk. A response with status 404
// does, because clients such as `go get` need it during an outage.
func (d *disk) queueWriteLocked(held, e *entry) {
	defer d.ghosts.noteLocked(held, e)
	if e.known() {
		d.supersedeLocked(e.key)
	}
	switch {
	case staysInMemory(e.rec):
		if held != nil && !staysInMemory(held.rec) {
			d.dropReplacedLocked(held)
		}
	case e.rec != nil:
		if r := d.readsByKey[e.key]; r != nil {
			r.withdrawn = nil
		}
		if held != nil && held.rec == e.rec {
			e.savedIn.Store(held.savedIn.Load())
			e.savedAt.Store(held.savedAt.Load())
			sameConfirmation := held.asOf == e.asOf && held.confirmed == e.confirmed && held.watch == e.watch
			onlyFailed := sameConfirmation && held.empties == e.empties && held.mode() == e.mode() // the disk keeps no failures
			needless := onlyFailed || d.onlyConfirmsLocked(held, e) || d.leftToBackfillLocked(held, e)
			if needless && storedFlags(held) == storedFlags(e) {
				return
			}
		}
		if !e.rec.Wishes.NoStore {
			d.enqueueLocked(e.key, e, e.confirmedAt())
		}
	case e.absent():
		d.dropReplacedLocked(held)
	}
	if w := d.pending[e.key]; w != nil && held != nil && held.index != e.index {
		w.followed = w.followed || d.subs.Follows(e.key)
	}
}

// dropReplacedLocked deletes the record of held, if it has one. held may be nil.
func (d *disk) dropReplacedLocked(held *entry) {
	if held != nil && held.rec != nil && !d.enqueueLocked(held.key, nil, 0) {
		d.mem.noteUnsaved(held.index)
	}
}

// supersedeLocked notes that a record which is being read from disk, if there
// is one for the key, is no longer the newest.
func (d *disk) supersedeLocked(k registry.Key) {
	if r := d.readsByKey[k]; r != nil {
		r.superseded = true
	}
	if d.superseded != nil {
		d.superseded[k] = struct{}{}
	}
}

// enqueueLocked queues an entry to be written or, if e is nil, a deletion. It
// replaces the change of the key that waits already. It returns false if too
// many others wait.
func (d *disk) enqueueLocked(k registry.Key, e *entry, confirmedAt time.Duration) bool {
	d.mem.dropHeadLocked(k)
	d.lacking.removeLocked(k)
	d.dropKeptLocked(k)
	if e != nil && e.disk {
		d.ghosts.noteRewriteLocked(e)
	}
	if d.store.Directory() == 0 {
		return true // the next directory begins empty
	}
	w := d.pending[k]
	if w == nil {
		if d.fullLocked(e) {
			d.stats.dropped.Add(1)
			d.overflowed = true
			return false
		}
		w = &write{key: k}
		d.pending[k] = w
		d.queue = append(d.queue, w)
	}
	d.orphanUnless(w.entry.record(), e)
	d.bytes -= w.bytes
	w.entry, w.confirmedAt, w.bytes, w.onDisk = e, confirmedAt, 0, false
	if e != nil {
		w.bytes = uint64(e.size)
	}
	d.bytes += w.bytes
	d.wakeWriter()
	return true
}

// fullLocked reports whether no change of a further key can be queued. There is
// more room for deletions, because backfill cannot queue a lost deletion again.
func (d *disk) fullLocked(e *entry) bool {
	if e == nil {
		return len(d.pending) >= 2*maxWrites
	}
	return len(d.pending) >= maxWrites || d.bytes+uint64(e.size) > maxWriteBytes
}

func (d *disk) wakeWriter() {
	select {
	case d.wake <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// findLocked returns the newest change of a key that is not on disk yet, or
// nil.
func (d *disk) findLocked(k registry.Key) *write {
	if w := d.pending[k]; w != nil {
		return w
	}
	return d.writing[k]
}

// raiseLocked marks the entries of a key that wait to be written, or are being
// written, with at least m. If the writer has converted an entry already, the
// mark reaches the disk through the journal.
func (d *disk) raiseLocked(k registry.Key, m registry.Mode) {
	for _, w := range []*write{d.pending[k], d.writing[k]} {
		if w != nil && w.entry != nil {
			w.entry.raise(m)
		}
	}
}

// markWaitingLocked compares the entries that wait to be written, or are being
// written, with all generations, and marks them.
func (d *disk) markWaitingLocked() {
	for _, waiting := range []map[registry.Key]*write{d.pending, d.writing} {
		for _, w := range waiting {
			if w.entry != nil {
				w.entry.raise(d.modeOfLocked(w.entry))
			}
		}
	}
}

// spawnLocked starts a goroutine that the store may block for ever. It returns
// false, and starts nothing, if Close has begun.
func (d *disk) spawnLocked(f func()) bool {
	if d.closed {
		return false
	}
	d.running.Go(f)
	return true
}

const warnEvery = time.Minute

// warn logs that the store failed to do something, at most once a minute.
func (d *disk) warn(what string, err error) {
	now, last := int64(d.now()), d.lastLog.Load()
	if (last == 0 || now-last >= int64(warnEvery)) && d.lastLog.CompareAndSwap(last, max(now, 1)) {
		d.opts.Logger.Warn(what, "err", err)
	}
}

// close ends the writer, and waits for it and for all goroutines that call the
// store. It gives up after a while, so a disk that hangs does not keep the
// process from ending.
func (d *disk) close() {
	close(d.quit)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if d.done != nil {
			<-d.done
		}
		d.running.Wait()
		d.replicator.stop()
	}()
	timer := time.NewTimer(3 * lastWrites)
	defer timer.Stop()
	select {
	case <-ended:
	case <-timer.C:
		d.opts.Logger.Warn("the disk does not answer: the latest writes may be lost")
	}
}

// pageEntries is how many entries are read from disk before they are processed.
const pageEntries = 256

// scanPages reads all entries of a registry from disk in byte order, and calls
// do with each page, until do returns an error. It calls begin, unless that is
// nil, before it reads a page.
func (d *disk) scanPages(registryName string, begin func(), do func([]*registry.Stored) error) error {
	page := make([]*registry.Stored, 0, pageEntries)
	for after := ""; ; {
		page = page[:0]
		if begin != nil {
			begin()
		}
		err := d.store.Scan(registryName, after, func(s *registry.Stored) bool {
			page = append(page, s)
			return len(page) < pageEntries
		})
		if err == nil {
			err = do(page)
		}
		if err != nil || len(page) < pageEntries {
			return err
		}
		after = page[len(page)-1].Name
		if err := d.ctx.Err(); err != nil {
			return err
		}
	}
}

// registriesName is the key under which the store keeps the names of all
// registries of which the disk may have entries. No registry can have this
// name, because it has a slash.
const registriesName = "/registries"

// compareIdentities finds out which registries are no longer those that the
// entries on disk came from. Revisions of different registries cannot be
// compared, so it gives each of these a new identitySince.
//
// That includes all registries after an upgrade from 0.2, because that release
// has not stored the whole shape. Their entries stay, and each is fetched in full once.
func (d *disk) compareIdentities() {
	directory := d.store.Directory()
	same := directory != 0
	var known []string
	if names, err := d.store.Identity(registriesName); err == nil && names != "" {
		known = strings.Split(names, ",")
	}
	for _, u := range d.ups.Load().all {
		if u.merges() {
			continue
		}
		was, err := d.store.Identity(u.Name)
		shape, since := "", registry.Position(0)
		if err == nil {
			fmt.Sscanf(was, "%s %d", &shape, &since)
		}
		d.order.Lock()
		// The store notes a position only with an entry or an invalidation. If none has followed the
		// shape, that lies ahead, and all further answers would count as those of an earlier one.
		if u.hasStoredShape(shape) && since <= d.gens.Position() {
			u.identitySince = since
		} else {
			u.identitySince = d.gens.Next()
		}
		d.order.Unlock()
		same = same && shape == u.storedShape() && since == u.identitySince && slices.Contains(known, u.Name)
	}
	d.order.Lock()
	defer d.order.Unlock()
	d.known = known
	if same {
		d.identified = directory
	}
}

// writeIdentities writes the shape of each registry to a directory,
// unless it has them. That is done before any entry is written there, and again
// after a reload. Each shape is followed by identitySince.
func (d *disk) writeIdentities(directory uint32) error {
	type identity struct{ name, text string }
	d.order.Lock()
	if d.identified == directory {
		d.order.Unlock()
		return nil
	}
	d.identified = directory
	list := []identity{{}}
	for _, u := range d.ups.Load().all {
		if u.merges() {
			continue
		}
		list = append(list, identity{u.Name, fmt.Sprintf("%s %d", u.storedShape(), u.identitySince)})
		if !slices.Contains(d.known, u.Name) {
			d.known = append(d.known, u.Name)
		}
	}
	list[0] = identity{registriesName, strings.Join(d.known, ",")}
	d.order.Unlock()
	for _, i := range list {
		if err := d.store.SetIdentity(i.name, i.text); err != nil {
			d.writeIdentitiesAgain()
			return err
		}
	}
	return nil
}

// writeIdentitiesAgain makes the writer write the identities again.
func (d *disk) writeIdentitiesAgain() {
	d.order.Lock()
	d.identified = 0
	d.order.Unlock()
	d.wakeWriter()
}

// registriesChanged is called after a reload. It deletes the entries of
// registries that are gone, both those that wait to be written and those on
// disk, and has the identities written again.
func (d *disk) registriesChanged() {
	us := d.ups.Load()
	d.order.Lock()
	for k, w := range d.pending {
		if us.byName[k.Registry] == nil {
			d.bytes -= w.bytes
			w.entry, w.bytes = nil, 0
		}
	}
	if d.open {
		d.spawnLocked(d.deleteGoneRegistries)
	}
	d.order.Unlock()
	d.writeIdentitiesAgain()
}

// deleteGoneRegistries deletes the entries on disk of registries that are gone.
// Invalidations of single names no longer mark these entries, so they must not
// be there if the registry comes back after a restart.
func (d *disk) deleteGoneRegistries() {
	d.awaitBatch(d.ctx)
	d.order.Lock()
	known := slices.Clone(d.known)
	d.order.Unlock()
	deleted := false
	for _, name := range known {
		if u := d.ups.Load().byName[name]; u != nil {
			if u.Kind == registry.KindKeys || u.parentSource != nil && len(u.parentSource.Within) > 0 {
				some, err := d.deleteUncovered(u)
				if deleted = deleted || some; err != nil {
					d.warn("entries that the node may no longer hold not deleted from disk", err)
				}
			}
			continue
		}
		deleted = true
		if err := d.deleteRegistry(name); err != nil {
			d.warn("entries of a removed registry not deleted from disk", err)
			continue
		}
		d.order.Lock()
		if d.ups.Load().byName[name] == nil {
			d.known = slices.DeleteFunc(d.known, func(n string) bool { return n == name })
		}
		d.order.Unlock()
		d.writeIdentitiesAgain()
	}
	if deleted {
		d.erase()
	}
}

func (d *disk) deleteRegistry(name string) error {
	return d.scanPages(name, nil, func(page []*registry.Stored) error {
		if d.ups.Load().byName[name] != nil {
			return fmt.Errorf("registry %s is configured again", name)
		}
		directory := d.store.Directory()
		var keys []registry.Key
		for _, s := range page {
			keys = append(keys, registry.Key{Registry: name, Name: s.Name})
		}
		if len(keys) == 0 || directory == 0 {
			return nil
		}
		d.stats.deleted.Add(uint64(len(keys)))
		return d.store.Write(directory, nil, nil, keys)
	})
}

// A moment is one moment on two clocks: cache time, and the store's wall clock.
// With it, ages in memory become times on disk, and back. The store's clock
// never goes back, so an entry is never younger after a restart than before, in
// whole milliseconds.
type moment struct {
	cache time.Duration
	wall  int64 // Unix ms, from Store.Now
}

// moment reads the clocks again if the goroutine was held up between them, since
// that time would be missing from an age.
func (d *disk) moment() (m moment) {
	for range 3 {
		if m = (moment{d.now(), d.store.Now()}); d.now()-m.cache < time.Millisecond {
			break
		}
	}
	return m
}

// origin returns the wall clock's time at cache time 0.
func (m moment) origin() time.Duration { return time.Duration(m.wall)*time.Millisecond - m.cache }

// ms returns the wall clock's time at a cache time. It rounds down, so that no
// age shrinks.
func (m moment) ms(at time.Duration) int64 {
	return m.wall - (m.cache - at + time.Millisecond - 1).Milliseconds()
}

// longAgo bounds ages, so that nothing overflows.
const longAgo = 100 * 365 * 24 * time.Hour

// at returns the cache time at a time of the wall clock. If that is in the
// future, it returns the present.
func (m moment) at(ms int64) time.Duration {
	age := longAgo
	if ms > m.wall-longAgo.Milliseconds() {
		age = time.Duration(max(m.wall-ms, 0)) * time.Millisecond
	}
	return m.cache - age
}

// used returns when the entry was last used in Unix ms, or 0 if that is not
// known.
func (m moment) used(e *entry) int64 {
	at := time.Duration(e.used.Load())
	if at <= m.cache-longAgo {
		return 0
	}
	return m.ms(at)
}

// stored returns an entry in the form in which the store keeps it. confirmedAt
// is the cache time at which the entry was last confirmed.
func (m moment) stored(e *entry, confirmedAt time.Duration) registry.Stored {
	verified := m.ms(confirmedAt)
	return registry.Stored{
		Entry: registry.Entry{Key: e.key, Record: e.rec, Began: uint64(e.asOf), Verified: verified, Empties: empties(e), Mode: e.mode()},
		Used:  m.used(e), Flags: storedFlags(e), Expires: m.due(e, verified),
	}
}

func (m moment) confirmation(e *entry, confirmedAt time.Duration) registry.Confirmed {
	verified := m.ms(confirmedAt)
	return registry.Confirmed{Key: e.key, Index: e.rec.Index, Began: uint64(e.asOf), Verified: verified, Empties: empties(e),
		Mode: e.mode(), Flags: storedFlags(e), Used: m.used(e), Expires: m.due(e, verified)}
}

// due returns the Expires of an entry that was confirmed at a time in Unix ms.
func (m moment) due(e *entry, verified int64) int64 {
	return min(verified+e.windows.Serve.Milliseconds(), max(verified, m.used(e))+dueAfter.Milliseconds())
}

func empties(e *entry) uint8 { return uint8(min(e.empties, 255)) }

// storedFlags returns the facts of an entry that must outlast a restart. Only a response
// is fresh after one, so only there does it matter what else speaks against that.
func storedFlags(e *entry) (flags registry.EntryFlags) {
	if e.partial {
		flags |= registry.EntryPartial
	}
	if e.flags.Load()&spare != 0 {
		flags |= registry.EntrySpare
	}
	if e.rec.Kind != registry.KindResponse {
		return flags
	}
	if e.calledStale {
		flags |= registry.EntryStale
	}
	if e.windows.Fresh < e.rec.Wishes.TTL {
		flags |= registry.EntryShortened
	}
	return flags
}

// deleteUncovered deletes the entries on disk that a registry no longer covers, and returns once
// the writer has done that. A leaf would not hear of their invalidations, and keys hold secrets.
func (d *disk) deleteUncovered(u *upstream) (deleted bool, err error) {
	var keys []registry.Key
	err = d.scanPages(u.Name, nil, func(page []*registry.Stored) error {
		d.order.Lock()
		defer d.order.Unlock()
		for _, s := range page {
			if key := (registry.Key{Registry: u.Name, Name: s.Name}); !d.retiredLocked(u) && !u.covers("", s.Name) {
				d.supersedeLocked(key)
				d.enqueueLocked(key, nil, 0)
				keys = append(keys, key)
			}
		}
		return nil
	})
	deleted = len(keys) > 0
	for len(keys) > 0 && retry.Sleep(d.ctx, 100*time.Millisecond) == nil {
		d.order.Lock()
		keys = slices.DeleteFunc(keys, func(k registry.Key) bool { return d.findLocked(k) == nil })
		d.order.Unlock()
	}
	return deleted, err
}

// erase has the store rewrite its files, which a quiet node would never do.
func (d *disk) erase() {
	if err := d.store.Erase(d.ctx); err != nil && d.ctx.Err() == nil {
		d.warn("deleted entries not erased from the files", err)
	}
}

// headroom is [Store.Headroom]. d may be nil.
func (d *disk) headroom() (limit uint64, tight bool) {
	if d == nil || d.store.Directory() == 0 {
		return 0, true
	}
	return d.store.Headroom()
}
