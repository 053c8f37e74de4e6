package cache

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/scratch"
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

	refresher *refresher
	store     Store
	bodies    *bodies.Store // the files beside the store
	homes     *homes        // nil: this node is no member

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
	kept       *scratch.Ring // see disk_kept.go; nil: no read is kept
	doorkeeper doorkeeper

	unlisted map[registry.Key]time.Duration // since when a list lacks each key, see disk_unlisted.go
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
		quit: make(chan struct{}), loaded: make(chan struct{}), lacking: lacking{seed: maphash.MakeSeed()}, unlisted: map[registry.Key]time.Duration{},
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
	defer d.receipts.noteLocked(held, e)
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
		d.receipts.noteRewriteLocked(e)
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
		d.homes.stop()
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
