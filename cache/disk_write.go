package cache

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/refreshpolicy"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	batchKeys  = 512
	batchBytes = 4 << 20
	// A batch costs as much as several entries do. So the writer gathers
	// changes, and writes one batch each gatherFor. After a rest, it writes
	// about ungathered batches without this pause.
	gatherFor  = 40 * time.Millisecond
	ungathered = 16
	// If an entry was last confirmed on disk longer ago than keptFor, the
	// writer writes all of it again, and not just its confirmation. The store
	// may have evicted the entry, because it evicts those that were confirmed
	// or used longest ago.
	keptFor = time.Hour
	// writePause is how long the writer waits after an error.
	writePause = time.Second
	// lastWrites bounds the time that each of the two last steps takes when the
	// cache closes: to write what is queued, and to confirm the entries in use.
	lastWrites = 2 * time.Second
)

// A batch is what one call of Store.Write writes.
type batch struct {
	directory uint32
	writes    []*write // all changes in the batch
	put       []*registry.Stored
	stored    []registry.Stored // the values that put points to
	confirm   []registry.Confirmed
	del       []registry.Key
}

// runWriter is the one goroutine that writes to the store. When the cache
// closes, it writes what is left with writeRest.
func (d *disk) runWriter() {
	defer close(d.done)
	defer d.writeRest()
	due := d.now() - ungathered*gatherFor // when the next batch is due, if batches are written steadily
	regained := d.store.Regained()
	for {
		select {
		case <-d.wake:
		case <-regained:
			d.forgetSaved()
		case <-d.quit:
			return
		}
		now := d.now()
		if due > now && !d.pause(due-now) {
			return
		}
		due = max(due, now-ungathered*gatherFor) + gatherFor
		for more, err := true, error(nil); more; {
			if more, err = d.writeSome(); err != nil && !d.pause(writePause) || d.closing() {
				break
			}
		}
	}
}

// closing reports whether Close has asked the writer to end.
func (d *disk) closing() bool {
	select {
	case <-d.quit:
		return true
	default:
		return false
	}
}

// pause waits for the given time, and reports whether it passed. It returns
// false at once when Close asks the writer to end.
func (d *disk) pause(wait time.Duration) bool {
	t := time.NewTimer(wait)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-d.quit:
		return false
	}
}

// writeSome writes identities and marks that the disk lacks, and one batch.
// more reports whether there is more to write, which is so after an error too.
func (d *disk) writeSome() (more bool, err error) {
	// Read the directory's number before any entry is converted for the
	// directory. Invalidations from before a fresh directory began have marked
	// these entries by then. If yet another directory begins meanwhile, Write
	// refuses the batch.
	directory := d.store.Directory()
	if directory == 0 {
		d.dropWaiting()
		return false, nil
	}
	if err := d.writeIdentities(directory); err != nil {
		d.warn("identities of registries not written to disk", err)
		return true, err
	}
	if err := d.markFailed(directory); err != nil {
		d.warn("entries on disk not marked as invalidated", err)
		return true, err
	}
	b, more := d.takeBatch(directory)
	if len(b.writes) == 0 {
		return false, nil
	}
	d.endings.await(d.ctx, historyTimeout)
	err = d.writeBatch(b)
	d.syncFollowed(b)
	d.finishBatch(b, err)
	if err != nil {
		d.stats.writeErrors.Add(1)
		d.warn("entries not written to disk", err)
	}
	return more || err != nil, err
}

// syncFollowed has a batch synced at once if clients watch one of its changes. A kill would otherwise
// lose it, and most watchers do not tell the restarted node what they have, so they would go back.
func (d *disk) syncFollowed(b *batch) {
	if slices.ContainsFunc(b.writes, func(w *write) bool { return w.followed }) {
		d.store.StartSync()
	}
}

// dropWaiting drops all queued changes. There is no directory, and the next one
// begins empty.
func (d *disk) dropWaiting() {
	d.order.Lock()
	defer d.order.Unlock()
	clear(d.pending)
	d.queue, d.bytes = nil, 0
	d.marks.releaseLocked(0)
}

// takeBatch takes changes off the queue and converts them to a batch. more
// reports whether the queue has further ones.
func (d *disk) takeBatch(directory uint32) (b *batch, more bool) {
	b = &batch{directory: directory}
	d.order.Lock()
	defer d.order.Unlock()
	if len(d.queue) > 0 {
		d.writeOver, d.writeBegan = make(chan struct{}), d.now()
	}
	at := d.moment()
	d.ghosts.noteMomentLocked(at)
	n, size, most := 0, uint64(0), min(d.store.BatchBytes(), batchBytes)
	for n < len(d.queue) && n < batchKeys {
		if n > 0 && size+d.queue[n].bytes > most {
			break // the store would keep so large a batch in memory, beside its memtables
		}
		size += d.queue[n].bytes
		n++
	}
	b.makeRoom(n)
	for i, w := range d.queue[:n] {
		b.add(w, at)
		d.queue[i] = nil
	}
	d.bytes, d.batchBytes = d.bytes-size, size
	d.moveToWritingLocked(b.writes)
	return b, len(d.queue) > 0
}

// moveToWritingLocked moves the changes of a batch from pending to writing,
// which is empty.
func (d *disk) moveToWritingLocked(writes []*write) {
	if len(d.queue) == len(writes) && !d.crowded {
		d.queue = d.queue[:0]
		d.pending, d.writing = d.writing, d.pending
		return
	}
	d.queue = d.queue[len(writes):]
	for _, w := range writes {
		delete(d.pending, w.key)
		d.writing[w.key] = w
	}
	if d.crowded = len(d.queue) > 0; !d.crowded {
		d.queue, d.pending = nil, map[registry.Key]*write{}
	}
}

func (b *batch) makeRoom(n int) {
	b.writes = make([]*write, 0, n)
	b.put, b.stored = make([]*registry.Stored, 0, n), make([]registry.Stored, 0, n)
}

func (b *batch) add(w *write, at moment) {
	b.writes = append(b.writes, w)
	switch {
	case w.entry == nil:
		b.del = append(b.del, w.key)
	case w.entry.savedIn.Load() == b.directory && (w.onDisk || at.cache-time.Duration(w.entry.savedAt.Load()) < min(w.entry.windows.Serve, keptFor)):
		b.confirm = append(b.confirm, at.confirmation(w.entry, w.confirmedAt))
	default: // the directory does not have the record, or may have evicted it, or it has expired there
		b.stored = append(b.stored, at.stored(w.entry, w.confirmedAt))
		b.put = append(b.put, &b.stored[len(b.stored)-1])
	}
}

// finishBatch notes which entries are on disk now, or queues deletions again if
// the batch failed.
func (d *disk) finishBatch(b *batch, err error) {
	d.order.Lock()
	defer d.order.Unlock()
	close(d.writeOver)
	d.writeOver, d.batchBytes = nil, 0
	clear(d.writing)
	for _, w := range b.writes {
		if d.superseded != nil {
			d.superseded[w.key] = struct{}{}
		}
		next := d.pending[w.key]
		if next == nil {
			d.ghosts.settleLocked(w, err == nil)
		}
		switch {
		case err != nil && w.entry == nil && next == nil:
			d.enqueueLocked(w.key, nil, 0) // backfill queues entries again, but not deletions
		case err != nil && next == nil && w.entry.withdraws() && w.entry.savedIn.Load() != b.directory:
			d.enqueueLocked(w.key, nil, 0) // a full disk keeps the record before it, but still deletes
		case err == nil && w.entry != nil:
			w.entry.noteSaved(b.directory, w.confirmedAt)
			if w.entry.flags.Load()&replaced != 0 {
				if held := d.mem.peek(w.key); held != nil && held.rec == w.entry.rec {
					held.noteSaved(b.directory, w.confirmedAt)
				}
			}
			if next != nil && next.entry != nil && next.entry.rec == w.entry.rec {
				next.entry.noteSaved(b.directory, w.confirmedAt)
			}
		}
	}
	if err == nil {
		d.stats.written.Add(uint64(len(b.put)))
		d.stats.confirmed.Add(uint64(len(b.confirm)))
		d.stats.deleted.Add(uint64(len(b.del)))
		d.noteRoomLocked()
	}
}

// writeRest writes the queued changes when the cache closes. Then it confirms
// the entries that are in use or kept, so that they are no older after the restart than they are
// now. Each step may take lastWrites.
func (d *disk) writeRest() {
	for end := time.Now().Add(lastWrites); time.Now().Before(end); {
		if more, err := d.writeSome(); !more || err != nil {
			break
		}
	}
	end := time.Now().Add(lastWrites)
	b := &batch{directory: d.store.Directory()}
	b.makeRoom(batchKeys)
	at := d.moment()
	for _, e := range d.mem.records.All() {
		u := d.ups.Load().byName[e.key.Registry]
		kept := u != nil && u.keeps(e.key.Name)
		if !d.lacks(e, 0) || !kept && !d.inUseAt(e.key, e, at.cache) {
			continue
		}
		b.add(&write{key: e.key, entry: e, confirmedAt: e.confirmedAt()}, at)
		if len(b.writes) < batchKeys {
			continue
		}
		if !d.writeLast(b) || time.Now().After(end) {
			return
		}
		b = &batch{directory: b.directory}
		b.makeRoom(batchKeys)
	}
	d.writeLast(b)
}

func (d *disk) writeLast(b *batch) bool {
	if len(b.writes) == 0 {
		return true
	}
	err := d.writeBatch(b)
	if err != nil {
		d.stats.writeErrors.Add(1)
		d.warn("entries not written to disk", err)
		return false
	}
	d.stats.written.Add(uint64(len(b.put)))
	d.stats.confirmed.Add(uint64(len(b.confirm)))
	return true
}

// inUseAt reports whether somebody looked up the entry within the registry's
// Policy.Idle.
func (d *disk) inUseAt(k registry.Key, e *entry, now time.Duration) bool {
	u := d.ups.Load().byName[k.Registry]
	return u != nil && now-time.Duration(e.used.Load()) <= u.policy.Idle
}

// awaitBatch waits until the batch that is being written, if any, is on disk.
// That batch may have been converted before its entries were marked.
func (d *disk) awaitBatch(ctx context.Context) {
	d.order.Lock()
	over := d.writeOver
	d.order.Unlock()
	if over == nil {
		return
	}
	select {
	case <-over:
	case <-ctx.Done():
	}
}

const (
	// backfillEvery is the time between two passes over memory. An idle store syncs
	// just as often for its clock, so one sync serves both.
	backfillEvery = 20 * time.Second
	// backfillAge is how much greater the age of an entry may be on disk than
	// in memory.
	backfillAge = 30 * time.Second
	// A pass pauses for backfillPause each time it has queued backfillKeys
	// keys.
	backfillKeys  = 100
	backfillPause = 50 * time.Millisecond
)

// backfill regularly queues the entries in memory that the disk lacks. These
// are writes that were dropped or failed, all entries after the store began a
// fresh directory or got over a shortage of space, and entries that a watch
// confirmed, since a watch queues no write for that.
func (d *disk) backfill() {
	for d.awaitBackfill() {
		noted := 0
		for e := range paced(d.mem.allRecords()) {
			if !d.queueWriteAgain(e) {
				continue
			}
			if noted++; noted%backfillKeys == 0 && retry.Sleep(d.ctx, backfillPause) != nil {
				return
			}
		}
	}
}

// awaitBackfill waits until a pass is due, and returns false if the cache closes first.
func (d *disk) awaitBackfill() bool {
	every := backfillEvery
	for _, u := range d.ups.Load().all {
		every = u.diskLag(every)
	}
	due := time.NewTimer(every)
	defer due.Stop()
	select {
	case <-due.C:
	case <-d.drained:
	case <-d.ctx.Done():
	}
	return d.ctx.Err() == nil
}

// noteRoomLocked begins a pass once the queue that has overflowed is written.
func (d *disk) noteRoomLocked() {
	if !d.overflowed || len(d.queue) > 0 {
		return
	}
	d.overflowed = false
	d.wakeBackfill()
}

func (d *disk) wakeBackfill() {
	select {
	case d.drained <- struct{}{}:
	default: // a pass is due already
	}
}

// forgetSaved takes back all notes that the disk has a record, since the store does not
// say which ones it evicted, and begins a pass. Only the writer may call it: a batch under
// way would note entries as saved that it has only confirmed.
func (d *disk) forgetSaved() {
	d.order.Lock()
	d.dropAllKeptLocked() // their entries would count as saved
	d.order.Unlock()
	for k := range d.mem.records.Keys() {
		d.order.Lock() // an entry that replaces another one takes over its note
		if e := d.mem.peek(k); e != nil {
			e.savedIn.Store(0)
		}
		d.order.Unlock()
	}
	for _, u := range d.ups.Load().all {
		u.warm.noteUnsaved()
	}
	d.wakeBackfill()
}

// queueWriteAgain queues an entry in memory if lacks says so. It reports
// whether it queued the entry.
func (d *disk) queueWriteAgain(e *entry) bool {
	u := d.ups.Load().byName[e.key.Registry]
	if u == nil || !d.lacks(e, d.lagOf(u, e)) {
		return false
	}
	d.order.Lock()
	defer d.order.Unlock()
	if d.mem.peek(e.key) != e || d.findLocked(e.key) != nil {
		return false
	}
	if d.fullLocked(e) {
		d.overflowed = true
		return false
	}
	return d.enqueueLocked(e.key, e, e.confirmedAt())
}

// lagOf returns how much older an entry may be on disk than in memory.
func (d *disk) lagOf(u *upstream, e *entry) time.Duration {
	lag := u.diskLag(backfillAge)
	if e.watch != nil && u.keeps(e.key.Name) && !d.inUseAt(e.key, e, d.now()) {
		return max(lag, refreshpolicy.Rest(e.windows.Serve))
	}
	return lag
}

// leftToBackfillLocked reports whether e only confirms held, a kept name, and can wait for the next
// pass. Each write of its own would cost a page and an fsync.
func (d *disk) leftToBackfillLocked(held, e *entry) bool {
	u := d.ups.Load().byName[e.key.Registry]
	mayBeEvicted := d.mem.forgotten.Load() > 0
	if u == nil || !u.keeps(e.key.Name) || mayBeEvicted {
		return false
	}
	lasts := e.windows.Ends == 0 && refreshpolicy.Rest(e.windows.Serve) > 2*backfillAge
	plain := held.staleReasons == &noReasons && e.empties == 0 && max(d.modeOfLocked(held), e.mode()) == registry.ModeNone
	return lasts && plain && e.savedIn.Load() == d.store.Directory()
}

// lacks reports whether an entry should be written to the directory in use:
// because the directory does not have it, or because the entry's age there is
// greater by more than older.
func (d *disk) lacks(e *entry, older time.Duration) bool {
	directory := d.store.Directory()
	switch {
	case directory == 0 || e.rec == nil || e.rec.Wishes.NoStore || isMarker(e.rec):
		return false
	case e.savedIn.Load() == directory:
		return e.confirmedAt()-time.Duration(e.savedAt.Load()) > older
	}
	return e.flags.Load()&erased == 0 && !e.pastBound(d.now())
}

// unmarked are the invalidations of single keys whose marks may not be on disk
// yet. An entry that is read from disk may lack these marks. If the tables of
// generations have forgotten such an invalidation too, only the floor can tell
// that it may cover the entry: see disk.judgeStoredLocked.
type unmarked struct {
	underWay []registry.Position // positions of the appends to the journal that are under way, in rising order
	failed   []failedMarks       // marks that an append failed to put on disk, by position; the writer puts them there
	keys     int                 // how many keys failed has
	stuck    registry.Position   // the lowest position of the marks for which failed had no room; 0: none
	stuckIn  uint32              // the directory that lacks the marks at stuck
}

type failedMarks struct {
	keys      []registry.Key
	mode      registry.Mode
	position  registry.Position
	directory uint32 // the one in use when the append began; only this one lacks the marks
}

// maxFailedKeys bounds the keys that unmarked remembers for the writer.
const maxFailedKeys = 65536

// appendingLocked notes that an append to the journal begins.
func (m *unmarked) appendingLocked(position registry.Position) {
	m.underWay = append(m.underWay, position)
}

// appendedLocked notes that an append has ended, with the error err. After an
// error, the marks may still reach the disk. But nobody can tell, so the writer
// puts them there again.
func (m *unmarked) appendedLocked(a registry.Applied, mode registry.Mode, directory uint32, err error) {
	position := a.PositionTaken()
	if i, ok := slices.BinarySearch(m.underWay, position); ok {
		m.underWay = slices.Delete(m.underWay, i, i+1)
	}
	switch {
	case err == nil || directory == 0:
	case m.keys+len(a.Keys) > maxFailedKeys:
		if m.stuckIn != directory || position < m.stuck {
			m.stuck, m.stuckIn = position, directory
		}
	default:
		i, _ := slices.BinarySearchFunc(m.failed, position, func(f failedMarks, p registry.Position) int { return cmp.Compare(f.position, p) })
		m.failed = slices.Insert(m.failed, i, failedMarks{a.Keys, mode, position, directory})
		m.keys += len(a.Keys)
	}
}

// knownUpToLocked returns the greatest position, but none above the given one,
// up to which the disk has the marks of all invalidations of single keys.
func (m *unmarked) knownUpToLocked(position registry.Position) registry.Position {
	if len(m.underWay) > 0 {
		position = min(position, m.underWay[0]-1)
	}
	if len(m.failed) > 0 {
		position = min(position, m.failed[0].position-1)
	}
	if m.stuck > 0 {
		position = min(position, m.stuck-1)
	}
	return position
}

// removeLocked removes marks that the writer has put on disk. Nobody else
// removes any from failed, apart from releaseLocked.
func (m *unmarked) removeLocked(put failedMarks) {
	i := slices.IndexFunc(m.failed, func(f failedMarks) bool { return f.position == put.position })
	if i == 0 {
		m.failed = m.failed[1:]
	} else {
		m.failed = slices.Delete(m.failed, i, i+1)
	}
	m.keys -= len(put.keys)
}

// releaseLocked forgets the marks that only other directories lack.
func (m *unmarked) releaseLocked(directory uint32) {
	m.failed = slices.DeleteFunc(m.failed, func(f failedMarks) bool {
		if f.directory != directory {
			m.keys -= len(f.keys)
		}
		return f.directory != directory
	})
	if m.stuckIn != directory {
		m.stuck = 0
	}
}

// markFailed puts the marks on disk that appends failed to put there.
func (d *disk) markFailed(directory uint32) error {
	for {
		d.order.Lock()
		d.marks.releaseLocked(directory)
		var next failedMarks
		if len(d.marks.failed) > 0 {
			next = d.marks.failed[0]
		}
		d.order.Unlock()
		if next.keys == nil {
			return nil
		}
		if err := d.store.Mark(next.keys, next.mode, next.position); err != nil {
			return err
		}
		d.order.Lock()
		d.marks.removeLocked(next)
		d.order.Unlock()
	}
}

// tellEndings reads and tells the endings that wait, until there are none.
func (d *disk) tellEndings() {
	d.order.Lock()
	defer d.order.Unlock()
	for len(d.endings.queue) > 0 {
		x := d.endings.queue[0]
		var s *registry.Stored
		if x.onDisk {
			d.order.Unlock()
			s, _ = d.store.Get(x.former.Key) // a freeze reports the names that it lacks
			d.order.Lock()
		}
		if u := d.ups.Load().byName[x.former.Registry]; x.onDisk && u != nil && s != nil && s.Record != nil && s.Record.Kind == u.Kind {
			marks := d.gens.WideGeneration(s.Key, s.Record.Tags)
			marks.Raise(registry.ModeHard, x.purgedAt)
			mode := max(s.Mode, marks.ModeSince(s.AsOf()), d.gens.UnmarkedModeSince(s.AsOf()))
			x.former = d.servable(u, d.entryOfStored(u, s, mode), mode)
		}
		d.endings.tellEndLocked(x)
		close(x.told)
		d.endings.queue[0], d.endings.queue = nil, d.endings.queue[1:]
	}
	d.endings.queue = nil
}

// unwritten returns the entries that wait for the disk.
func (d *disk) unwritten() (list []*entry) {
	d.order.Lock()
	defer d.order.Unlock()
	for _, w := range slices.AppendSeq(slices.Clone(d.queue), maps.Values(d.writing)) {
		if w.entry != nil {
			list = append(list, w.entry)
		}
	}
	return list
}

// onlyConfirmsLocked reports whether the disk need not hear that e has confirmed held.
// Without a TTL each request does that, and the disk has the entry only for an outage, in
// which it may count as a little older than it is.
func (d *disk) onlyConfirmsLocked(held, e *entry) bool {
	if e.windows.Fresh > 0 || e.savedIn.Load() != d.store.Directory() {
		return false
	}
	savedLately := e.confirmed-time.Duration(e.savedAt.Load()) < min(backfillAge, e.windows.Serve/10)
	return savedLately && max(d.modeOfLocked(held), e.mode()) == registry.ModeNone
}
