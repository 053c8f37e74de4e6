package cache

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/lowprio"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/eviction"
	"github.com/edgecache/edgecache/registry"
)

// The disk keeps the bodies of responses in files beside the store, and removes those that no record refers
// to.

const (
	// The files of bodies are swept after a change in memory, but not more often than bodiesSoon allows,
	// and for only one part in bodiesRest of the time. The store also deletes entries, so they are
	// swept after bodiesLatest in any case.
	bodiesSoon, bodiesLatest = time.Second, time.Minute
	bodiesRest               = 100

	// bodiesMemory and a quarter of Options.Memory are the budget of the bodies that arrive, are being sent, or wait for the disk.
	bodiesMemory = 32 << 20
	// A batch that takes longer than writeHangs shows that files would hang, too.
	writeHangs = 2 * time.Second
)

// newBodies returns the store of bodies. It keeps files only beside entries on disk.
func newBodies(o *Options, d *disk, lost func(key registry.Key, id string)) *bodies.Store {
	with := bodies.Options{Lost: lost, Logger: o.Logger, Memory: bodiesMemory + int64(o.Memory)/4, Cached: int64(o.Memory)}
	if d == nil {
		return bodies.New(with)
	}
	with.Dir, with.Queued = o.BodyDir, d.queuedBytes
	with.Needed = func(key registry.Key, id string) bool {
		needed, _ := d.needsBody(key, id)
		return needed
	}
	with.Block, with.Inodes = d.store.BlockSize(), d.store.SpareInodes
	with.Room, with.Keep = d.store.Room, d.store.Keep
	store := bodies.New(with)
	d.store.ShareWith(func() int64 { return store.Stats().Bytes })
	return store
}

// queuedBytes is [bodies.Options.Queued]. The queue of a disk that hangs must not drive downloads into files.
func (d *disk) queuedBytes() int64 {
	d.order.Lock()
	defer d.order.Unlock()
	if d.writeOver != nil && d.now()-d.writeBegan > writeHangs {
		return 0
	}
	return int64(d.bytes)
}

// unwrittenBytes returns the size of the entries that wait for the disk, or are being written.
func (d *disk) unwrittenBytes() int64 {
	d.order.Lock()
	defer d.order.Unlock()
	return int64(d.bytes + d.batchBytes)
}

// noteInvalidation follows one that selects entries of u. d may be nil.
func (d *disk) noteInvalidation(u *upstream, m registry.Mode) {
	if u.mirror != nil && m == registry.ModeHard {
		d.doubtBodies()
	}
}

// doubtBodies follows a change that takes entries away without naming their files. d may be nil.
func (d *disk) doubtBodies() {
	if d != nil && d.bodies != nil {
		d.bodies.Doubt()
	}
}

// orphanUnless tells the file of a record's body that it has no entry, unless e refers to it. Both may be nil.
func (d *disk) orphanUnless(rec *registry.Record, e *entry) {
	if rec == nil || rec.Kind != registry.KindResponse {
		return
	}
	if id := mirror.BodyOf(rec).ID; id != "" && !refers(e, id) {
		d.bodies.Orphan(id)
	}
}

// sweepBodies keeps the files of bodies within their room, and deletes those that no entry needs.
func (d *disk) sweepBodies() {
	type state struct {
		changes uint64
		files   int
	}
	d.bodies.Load(d.ctx)
	var swept state
	var more bool // a sweep has further steps
	var earliest, latest time.Duration
	for retry.Sleep(d.ctx, bodiesSoon) == nil {
		d.bodies.Trim()
		began, is := d.now(), state{uint64(d.mem.changes.Load()), d.bodies.Stats().Files}
		upToDate := !more && is == swept && began < latest
		if began < earliest || upToDate {
			continue
		}
		if !more {
			swept = is
		}
		more = d.bodies.Sweep(func(key registry.Key, id string) bool {
			needed, soonOver := d.needsBody(key, id)
			if soonOver {
				swept = state{}
			}
			return needed
		})
		earliest, latest = began+bodiesRest*(d.now()-began), began+bodiesLatest
	}
}

// needsBody reports whether an entry that may be served refers to a body, now or after a crash.
// soonOver says that the disk is about to get another entry. It also labels the file, which a restart or a reload makes necessary.
func (d *disk) needsBody(key registry.Key, id string) (needed, soonOver bool) {
	u := d.ups.Load().byName[key.Registry]
	if d.ctx.Err() != nil || u == nil {
		return d.ctx.Err() != nil, false
	}
	usable := func(e *entry) bool {
		if !refers(e, id) || d.modeOfLocked(e) == registry.ModeHard {
			return false
		}
		d.label(e.rec, e, time.Time{})
		return !u.confidential(key.Name, e.rec) || !e.pastBound(d.now())
	}
	d.order.Lock()
	queued := d.findLocked(key)
	needed = usable(d.mem.peek(key)) || queued != nil && usable(queued.entry)
	d.order.Unlock()
	if needed {
		return true, false
	}
	s, err := d.store.Get(key)
	if err != nil || s == nil || mirror.BodyOf(s.Record).ID != id {
		return err != nil, false
	}
	d.order.Lock()
	defer d.order.Unlock()
	mode, useless := d.judgeStoredLocked(u, s, d.gens.Position())
	if e := d.mem.peek(key); !useless {
		if e.record() == nil || e.index != s.Record.Index {
			e = d.entryOfStored(u, s, mode)
		}
		d.label(s.Record, e, time.Time{})
	}
	return !useless, queued != nil
}

// On disk, the record of a response refers to its document if that is long, see [bodies.Pays]. A read
// puts the document back. So memory, members and leaves have the record as it was fetched, and a response
// in memory does not depend on the disk. Without room for a file, the document stays in its record.

// writeBatch writes the files of a batch, and then its records.
func (d *disk) writeBatch(b *batch) error {
	b.put = slices.DeleteFunc(b.put, d.replicator.staysInMemory)
	var replaced, added []string // files
	toPut := b.put
	pacer := new(lowprio.Loops).Pace() // on one processor, hits would wait for the whole batch
	defer pacer.End()
	for _, w := range b.writes {
		pacer.Step()
		if w.entry == nil {
			replaced = appendOther(replaced, d.storedFile(w.key), "")
			continue
		}
		if len(toPut) == 0 || toPut[0].Key != w.key {
			d.labelConfirmed(w)
			continue
		}
		s := toPut[0]
		toPut = toPut[1:]
		if s.Record == nil || s.Record.Kind != registry.KindResponse {
			continue
		}
		if d.mayFile(s.Key, s.Record) {
			id := d.replicator.fileID(s.Key, s.Record)
			if file := d.bodies.Put(s.Key, id, s.Record.Document); file != nil {
				defer file.Release() // until the record is written, only this hold keeps the sweep away
				s.Record = referTo(id, s.Record)
			}
		}
		d.label(s.Record, w.entry, d.timeOf(w.entry.lastUse()))
		old, file := d.storedFile(s.Key), mirror.BodyOf(s.Record).ID
		replaced, added = appendOther(replaced, old, file), appendOther(added, file, old)
	}
	err := d.store.Write(b.directory, b.put, b.confirm, b.del)
	orphans := replaced
	if err != nil {
		orphans = added
	} else if len(replaced) > 0 && d.bodies.RoomFor(eviction.Orphaned, time.Time{}) < batchBytes {
		d.store.StartSync() // the next batch evicts these files, and a kill must not bring back their records
	}
	for _, id := range orphans {
		d.bodies.Orphan(id)
	}
	return err
}

// appendOther appends an id that is neither empty nor the same as another.
func appendOther(ids []string, id, other string) []string {
	if id == "" || id == other {
		return ids
	}
	return append(ids, id)
}

// storedFile returns the id of the file to which the disk's record of a key refers, or "". A new key costs no read.
func (d *disk) storedFile(key registry.Key) string {
	if u := d.ups.Load().byName[key.Registry]; u == nil || u.mirror == nil || d.bodies.Dir == "" {
		return ""
	}
	if d.store.Lacks(key) {
		return ""
	}
	s, _ := d.store.Get(key) // the sweep finds what an error hides
	if s == nil {
		return ""
	}
	return mirror.BodyOf(s.Record).ID
}

// label tells the file to which a record refers, if it does, about its entry. used may be zero.
func (d *disk) label(rec *registry.Record, e *entry, used time.Time) {
	if rec == nil || rec.Kind != registry.KindResponse {
		return
	}
	if id := mirror.BodyOf(rec).ID; id != "" {
		ends := d.timeOf(e.confirmedAt()).Add(min(e.windows.Serve, longAgo))
		d.bodies.Label(id, bodies.Label{Tag: placement.Tag(e.key), Used: used, Ends: ends})
	}
}

// labelConfirmed is label for a change that leaves the record on disk as it is.
func (d *disk) labelConfirmed(w *write) {
	rec := w.entry.record()
	if d.mayFile(w.key, rec) {
		s, _ := d.store.Get(w.key) // without it, the next sweep labels the file
		if s == nil {
			return
		}
		rec = s.Record
	}
	d.label(rec, w.entry, time.Time{})
}

// mayFile leaves a confidential document to the store, which erases it in time. rec may be nil.
func (d *disk) mayFile(key registry.Key, rec *registry.Record) bool {
	if rec == nil || rec.Kind != registry.KindResponse || !bodies.Pays(rec.Document) {
		return false
	}
	u := d.ups.Load().byName[key.Registry]
	isShared := u != nil && !u.confidential(key.Name, rec)
	return isShared && d.bodies.Dir != "" && mirror.Status(rec) != 0
}

// filedBody returns the file that has the document of a stored record, or the zero value. s may be nil.
func filedBody(s *registry.Stored) mirror.Body {
	if s != nil && s.Record != nil && s.Record.Kind == registry.KindResponse {
		if body := mirror.BodyOf(s.Record); bodies.IsFiled(body.Length) {
			return body
		}
	}
	return mirror.Body{}
}

// getWhole is [Store.Get] with the document put back, and nil if that is lost. If the document
// is a file, it also returns the entry as the store has it.
func (d *disk) getWhole(key registry.Key) (whole, filed *registry.Stored, err error) {
	s, err := d.store.Get(key)
	body := filedBody(s)
	if body.ID == "" || err != nil {
		return s, nil, err
	}
	document, err := d.bodies.Get(key, body.ID, body.Length)
	if errors.Is(err, bodies.ErrMissing) {
		return nil, nil, nil
	} else if err != nil {
		return nil, nil, err
	}
	whole = new(*s)
	whole.Record = withDocument(s.Record, document)
	return whole, s, nil
}

// lostFile reports whether a stored record refers to a file that was evicted or deleted. Such records
// would otherwise pile up until they have half of the disk.
func (d *disk) lostFile(s *registry.Stored) bool {
	id := mirror.BodyOf(s.Record).ID
	return id != "" && d.bodies.Lacks(id)
}

// useFile keeps the file of a document that is in use in memory from being evicted. It returns s, which
// may be nil, or nil if the file is lost.
func (d *disk) useFile(s *registry.Stored) *registry.Stored {
	if id := filedBody(s).ID; id != "" {
		file, err := d.bodies.Open(s.Key, id)
		if err != nil {
			return nil
		}
		file.Close()
	}
	return s
}

// A head is what a read from disk has brought of a response whose document is a file. Once memory has
// evicted the response, a mirror's server gets the head instead, and has the kernel send the file. Nobody
// else gets it. A head is judged like a read that has taken very long, and goes when memory or the queue
// gets anything else of its key.
type head struct {
	stored    *registry.Stored // only the holder of the order lock may see its record
	rec       *registry.Record // the same for clients
	id        string
	length    uint64
	ups       *upstreams
	directory uint32
	asOf      registry.Position // see diskRead

	servedAt uint64 // heads.served at its last use
	streak   int    // how many uses in a row have come soon after the one before
}

const (
	headsPart = 4 // heads take at most this part of the memory
	// A response goes back into memory after hotStreak uses in a row before each of which less
	// than half of the memory's size was served. It would have stayed there.
	hotStreak = 2
)

// heads need the order lock.
type heads struct {
	byKey  map[registry.Key]*head
	bytes  int64
	served uint64 // the bytes of the documents that were sent or read from files
}

func (h *head) size() int64 { return int64(charge(h.stored.Key, h.rec)) }

// keepHeadLocked keeps what a read has brought, whether or not its entry e has gone into memory. filed may be nil.
func (d *disk) keepHeadLocked(r *diskRead, directory uint32, filed *registry.Stored, e *entry) {
	m, hs := d.mem, &d.mem.heads
	unchanged := e != nil && e.mode() == registry.ModeNone && d.findLocked(r.key) == nil
	if filed == nil || !unchanged || m.forgotten.Load() == 0 {
		return
	}
	m.dropHeadLocked(e.key)
	body := filedBody(filed)
	filed.Key, filed.Record.Key = e.key, e.key
	hs.served += uint64(body.Length)
	h := &head{stored: filed, rec: filed.Record.WithIndex(filed.Record.Index), id: body.ID, length: uint64(body.Length),
		ups: d.ups.Load(), directory: directory, asOf: r.asOf, servedAt: hs.served}
	for other := range hs.byKey {
		if len(hs.byKey) < d.bodies.MostOpen && hs.bytes+h.size() <= int64(m.limit.Load()/headsPart) {
			break
		}
		m.dropHeadLocked(other)
	}
	if hs.byKey == nil {
		hs.byKey = map[registry.Key]*head{}
	}
	hs.byKey[e.key], hs.bytes = h, hs.bytes+h.size()
	m.extras.hold(&m.extras.charged, h.rec, uint32(h.size()))
	m.balance()
}

// useHead returns the entry of a head, and the id of its file, or nil if the disk must be read. d may be nil.
func (d *disk) useHead(u *upstream, name string) (*entry, string) {
	if d == nil {
		return nil, ""
	}
	d.order.Lock()
	defer d.order.Unlock()
	hs := &d.mem.heads
	h := hs.byKey[registry.Key{Registry: u.Name, Name: name}]
	if h == nil || h.ups != d.ups.Load() || h.directory != d.store.Directory() {
		return nil, ""
	}
	if h.streak++; hs.served-h.servedAt >= d.mem.limit.Load()/2 {
		h.streak = 0
	}
	hs.served += h.length
	h.servedAt = hs.served
	if mode, _ := d.judgeStoredLocked(u, h.stored, h.asOf); mode > registry.ModeNone || h.streak >= hotStreak {
		return nil, ""
	}
	e := d.entryOfStored(u, h.stored, registry.ModeNone)
	if e.rec != h.stored.Record { // it has other cache directives now
		return nil, ""
	}
	e.rec = h.rec
	return e, h.id
}

// spellingsOf returns each [mirror.Spelling] that the disk has of a URL, or nil if the disk has not
// answered by the given cache time. withSelections adds each [mirror.UpToSelection]. d may be nil.
func (d *disk) spellingsOf(ctx context.Context, u *upstream, url string, withSelections bool, until time.Duration) []string {
	if d == nil || d.store.Directory() == 0 || d.store.LacksPrefix(registry.Key{Registry: u.Name, Name: url}) {
		return nil
	}
	var spellings []string
	done, url := make(chan struct{}), strings.Clone(url)
	d.order.Lock()
	begins := d.open && d.seeks.Load() < maxReads
	if begins {
		d.seeks.Add(1)
		d.readers.Go(func() {
			defer d.seeks.Add(-1)
			defer close(done)
			spellings = d.seekSpellings(registry.Key{Registry: u.Name, Name: url})
			if withSelections {
				spellings = append(spellings, d.seekSelections(u.Name, spellings)...)
			}
		})
	}
	d.order.Unlock()
	if !begins || !d.awaitDone(ctx, done, until) {
		return nil
	}
	return spellings
}

// seekSpellings jumps over the digests, of which a URL has one for each tenant.
func (d *disk) seekSpellings(url registry.Key) (spellings []string) {
	for from := url; len(spellings) < maxShown; {
		name, err := d.store.FirstName(from)
		if err != nil {
			d.warn("entries not read from disk", err)
		}
		if !strings.HasPrefix(name, url.Name) {
			break
		}
		if spelling := mirror.Spelling(name); !slices.Contains(spellings, spelling) {
			spellings = append(spellings, spelling)
		}
		from.Name = mirror.AfterDigests(name)
	}
	return spellings
}

// maxSelections bounds the work for one implicit purge, because clients can invent languages.
const maxSelections = 256

func (d *disk) seekSelections(registryName string, spellings []string) (list []string) {
	for _, spelling := range spellings {
		for from := string(mirror.AppendSelection([]byte(spelling), mirror.Selection{})); len(list) < maxSelections; {
			name, err := d.store.FirstName(registry.Key{Registry: registryName, Name: from})
			if err != nil {
				d.warn("entries not read from disk", err)
			}
			selected := mirror.UpToSelection(name)
			if mirror.Spelling(selected) != spelling {
				break
			}
			list, from = append(list, selected), selected+"~" // which sorts after its digests
		}
	}
	return list
}

// An absence and an answer with no-store never reach the disk. The record that was
// there before must go, or it would come back in the next outage.

// A withdrawal is such an answer.
type withdrawal struct {
	certain bool // it needs no second answer, see entries.mustConfirmLocked
}

// ends reports whether a record must go that invalidations of this mode cover. One
// empty answer is not enough for the others, which the next lookup has confirmed.
func (w *withdrawal) ends(m registry.Mode) bool { return w.certain || m >= registry.ModeVerify }

// outdateUnheldLocked handles the outcome of a fetch if memory holds no record of the
// key, but the disk may: it was slow, or the record was evicted during the fetch.
func (d *disk) outdateUnheldLocked(u *upstream, held *entry, r *reply, have *registry.Record, out outcome) {
	e := out.entry
	passes := e != nil && e.flags.Load()&passing != 0 && !r.copied
	if !passes && !(out.stored && (e.absent() || isMarker(e.rec))) {
		return
	}
	d.outdateLocked(e.key, have, e.index)
	if have == nil && (held == nil || !held.known()) {
		d.withdrawLocked(e.key, &withdrawal{certain: passes || r.deliberate || u.can.PushEmpty || u.can.Exact})
	}
}

// outdateLocked keeps the record on disk from being served under an index below
// that of an answer which has withdrawn it. If the registry was asked about a
// record, have, the key is deleted on disk. If have is nil, or the deletion cannot
// be queued, memory notes the index, and records that are read from disk get a
// higher one.
func (d *disk) outdateLocked(k registry.Key, have *registry.Record, index uint64) {
	d.supersedeLocked(k)
	if have == nil || !d.enqueueLocked(k, nil, 0) {
		d.mem.noteUnsaved(index)
	}
}

// withdrawLocked deletes the record of a key once a read has found one. To delete it
// unseen would take names that somebody invents to the disk.
func (d *disk) withdrawLocked(k registry.Key, w *withdrawal) {
	if queued := d.findLocked(k); queued != nil {
		if queued.entry != nil && w.ends(d.modeOfLocked(queued.entry)) {
			d.enqueueLocked(k, nil, 0)
		}
		return
	}
	r := d.readsByKey[k]
	if r == nil {
		r = &diskRead{key: k, until: forever}
		d.beginReadLocked(r)
	}
	r.superseded, r.withdrawn = true, w
}
