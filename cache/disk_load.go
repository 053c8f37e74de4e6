package cache

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror/eviction"
	"github.com/edgecache/edgecache/registry"
)

// At the start, the disk brings back entries and lists. From then on it keeps the lists, and removes what must
// not stay.

// loadTimeout is how long the first load waits until the entries from disk are
// in memory.
const loadTimeout = 30 * time.Second

// loadFill is the part of the memory budget that is filled from disk.
const loadFill = 0.95

// start starts the goroutines that read and write the store. The generations
// from before the restart must have been restored, because entries from disk
// are compared with them.
func (d *disk) start() {
	d.restoreTimelines()
	d.compareIdentities()
	d.restoreLogins()
	d.restoreLists()
	d.order.Lock()
	d.open, d.endings.disk = true, d
	d.done = make(chan struct{})
	go d.runWriter()
	d.spawnLocked(d.load)
	d.spawnLocked(d.keepLists)
	d.spawnLocked(d.followLists)
	d.spawnLocked(d.keepUses)
	d.spawnLocked(d.deleteGoneRegistries)
	d.order.Unlock()
	d.wakeWriter()
	d.review()
}

// load reads the entries from before the restart into memory, if the
// configuration says so and there is room.
func (d *disk) load() {
	defer close(d.loaded)
	for _, u := range d.ups.Load().all {
		if u.merges() || d.store.Directory() == 0 {
			continue
		}
		l := &diskLoad{d: d, u: u, idle: d.moment().wall - u.policy.Idle.Milliseconds()}
		err := l.names()
		if err == nil && (u.keepsAll() || u.WarmWatched) {
			err = d.scanPages(u.Name, l.begin, l.add)
		}
		l.end()
		if err != nil && !errors.Is(err, errNoRoom) && d.ctx.Err() == nil {
			d.warn("entries not loaded from disk", err)
		}
	}
}

// A diskLoad loads the entries of one registry.
type diskLoad struct {
	d    *disk
	u    *upstream
	idle int64 // Unix ms; an entry that was used since then was in use before the restart
	all  bool  // load entries that were not in use, too

	full   bool // memory has no more room
	loaded bool // at least one entry was loaded
	// These belong to the page that is being read.
	asOf      registry.Position // see diskRead
	directory uint32
}

// errNoRoom ends a load. The remaining entries are read when somebody looks
// them up.
var errNoRoom = errors.New("no room in memory")

// names loads the names that the configuration lists.
func (l *diskLoad) names() error {
	l.all = true
	for _, name := range l.u.Warm {
		l.begin()
		s, err := l.d.store.Get(registry.Key{Registry: l.u.Name, Name: name})
		if err != nil {
			return err
		}
		if s != nil {
			if err := l.add([]*registry.Stored{s}); err != nil {
				return err
			}
		}
	}
	l.all = l.u.keepsAll()
	return l.d.ctx.Err()
}

// begin prepares for reading a page: it notes up to which position the disk has
// all marks, and has keys noted that change from now on.
func (l *diskLoad) begin() {
	l.d.order.Lock()
	defer l.d.order.Unlock()
	l.d.superseded = map[registry.Key]struct{}{}
	l.asOf = l.d.marks.knownUpToLocked(l.d.gens.Position())
	l.directory = l.d.store.Directory()
}

func (l *diskLoad) end() {
	l.d.order.Lock()
	l.d.superseded = nil
	l.d.order.Unlock()
	if l.loaded && !l.u.can.List {
		l.d.noteNamesChanged(l.u)
	}
}

// add puts a page into memory.
func (l *diskLoad) add(page []*registry.Stored) error {
	d := l.d
	records := d.mem.records
	l.full = float64(records.WeightedSize()) >= loadFill*float64(records.GetMaximum())
	if l.full && !l.u.sparesAll() { // the sweep has to know which spare copies the disk has
		return errNoRoom
	}
	var followed []registry.Key
	d.order.Lock()
	for _, s := range page {
		if e := l.addOneLocked(s); e != nil && d.subs.Follows(e.key) {
			followed = append(followed, e.key)
		}
	}
	d.order.Unlock()
	for _, k := range followed {
		d.refresher.schedule(l.u, k)
		d.subs.Notify(k)
	}
	return nil
}

// addOneLocked puts an entry into memory, and returns it. It returns nil if the
// entry is not wanted, may not be served, or is no longer the newest.
func (l *diskLoad) addOneLocked(s *registry.Stored) *entry {
	d := l.d
	inUse := l.u.WarmWatched && s.Used >= l.idle
	key := registry.Key{Registry: l.u.Name, Name: s.Name}
	if _, passed := d.superseded[key]; passed || !l.all && !inUse || !l.u.covers("", s.Name) {
		return nil
	}
	held := d.mem.peek(key)
	if held != nil && held.known() || d.findLocked(key) != nil || d.retiredLocked(l.u) {
		return nil
	}
	mode, useless := d.judgeStoredLocked(l.u, s, l.asOf)
	if useless {
		d.enqueueLocked(key, nil, 0)
	}
	if mode == registry.ModeHard {
		d.stats.refused.Add(1)
		return nil
	}
	stored := d.entryOfStored(l.u, s, mode)
	if stored.pastBound(d.now()) {
		return nil
	}
	if l.u.keeps(s.Name) {
		l.u.warm.note(l.u, stored, d.now())
	}
	staysOnDisk := !inUse && l.u.spares(s.Name) && !d.mem.hasRoom(stored.size)
	if l.full || staysOnDisk {
		return nil
	}
	e := d.restoreLocked(l.u, held, s, mode, l.directory)
	d.admitLocked(l.u, held, e)
	if inUse {
		d.inUse = append(d.inUse, e.key)
	}
	l.loaded = true
	d.stats.loaded.Add(1)
	return e
}

// waitLoaded waits until the entries from before the restart are in memory, and
// reports whether they are. It gives up after loadTimeout.
func (d *disk) waitLoaded() bool {
	return d.awaitDone(d.ctx, d.loaded, d.now()+loadTimeout)
}

// isLoaded reports whether these entries are in memory now.
func (d *disk) isLoaded() bool {
	select {
	case <-d.loaded:
		return true
	default:
		return false
	}
}

// The lists of names are on disk as well, so that a node can say which services
// there are although a registry has been down since the node started. A list is
// written soon after it changed, and now and then if it did not, because its age
// counts.
const (
	keepListsEvery    = time.Second
	confirmListsEvery = 10 * time.Minute
	mostListBytes     = 16 << 20 // of one registry; the store holds its identities in memory
)

// listKey is the key under which the store keeps the list of a registry, among
// the identities. No registry can have this name, because it has a slash.
func listKey(registryName string) string { return "/names/" + registryName }

// A keptList is a list as it was last written to disk.
type keptList struct {
	list      *nameList
	index     uint64
	confirmed time.Duration
}

// keepLists writes the lists, the timelines and the logins until the cache closes, and once more then.
func (d *disk) keepLists() {
	kept, timelines := map[string]keptList{}, map[string]keptTimeline{}
	for goesOn := true; goesOn; {
		goesOn = retry.Sleep(d.ctx, keepListsEvery) == nil
		for _, u := range d.ups.Load().all {
			if u.merges() {
				continue
			}
			if err := d.keepTimeline(u, timelines); err != nil {
				d.warn("times of invalidations not written to disk", err)
			}
			if err := d.keepLogin(u); err != nil {
				d.warn("digest of the login not written to disk", err)
			}
			if err := d.keepList(u, kept, !goesOn); err != nil {
				d.warn("list of names not written to disk", err)
			}
		}
	}
}

func (d *disk) keepList(u *upstream, kept map[string]keptList, closing bool) error {
	s := u.list.newest.Load()
	if !u.can.List || s == nil || s.partial || s.restored {
		return nil
	}
	m := d.moment()
	age, _ := u.listAge(s, 0, m.cache)
	now, last := keptList{&u.list, s.index, m.cache - age}, kept[u.Name]
	lag := u.diskLag(confirmListsEvery)
	if closing {
		lag = keepListsEvery
	}
	if last.list == now.list && last.index == now.index && now.confirmed-last.confirmed < lag {
		return nil
	}
	text := fmt.Sprintf("%s %d %s\n%s", u.released, m.ms(now.confirmed), u.shape, strings.Join(s.names, "\n"))
	if len(text) > mostListBytes {
		text = ""
	}
	if err := d.store.SetIdentity(listKey(u.Name), text); err != nil {
		return err
	}
	kept[u.Name] = now
	return nil
}

// restoreLists gives the registries the lists that they had before the restart.
// These are never fresh, and prove nothing.
func (d *disk) restoreLists() {
	m := d.moment()
	for _, u := range d.ups.Load().all {
		text, err := d.store.Identity(listKey(u.Name))
		head, names, ok := strings.Cut(text, "\n")
		if err != nil || !ok || !u.can.List || u.merges() {
			continue
		}
		released, at, shape := "", int64(0), u.shape // a list that 0.2 has stored has no shape
		if n, _ := fmt.Sscanf(head, "%s %d %s", &released, &at, &shape); n < 2 || released != u.released || !u.hasShape(shape) {
			continue
		}
		s := &nameSnapshot{restored: true, foldCase: u.can.FoldCase, confirmed: m.at(at)}
		s.setNames(slices.DeleteFunc(strings.Split(names, "\n"), func(name string) bool { return name == "" }))
		s.index = d.clock.Next(uint64(len(s.names)))
		u.list.newest.Store(s)
	}
}

// A lookup does not read the disk for a name that a watched list lacks, so that it takes no lock on its
// way to the next registry. No fetch ends the record on disk then, and the next outage would bring it back.
// So the disk is compared with the first such list, and hears of each name that leaves a later one.

// eraseUnlistedEvery is how often the disk looks for such records whose time is up.
const eraseUnlistedEvery = 5 * time.Second

// followLists erases the records that lists deny, until the cache closes.
func (d *disk) followLists() {
	for retry.Sleep(d.ctx, eraseUnlistedEvery) == nil {
		for _, u := range d.ups.Load().all {
			if u.provingList(d.now()) != nil && d.store.Directory() != 0 && !u.list.compared.Swap(true) {
				d.findUnlisted(u)
			}
		}
		if d.synced() {
			d.eraseUnlisted()
		}
	}
}

// findUnlisted notes the records on disk that the registry's list lacks.
func (d *disk) findUnlisted(u *upstream) {
	err := d.scanPages(u.Name, nil, func(page []*registry.Stored) error {
		d.order.Lock()
		defer d.order.Unlock()
		for _, s := range page {
			if s.Record != nil && !u.listed(s.Name) {
				d.noteUnlistedLocked(u, s.Name)
			}
		}
		return nil
	})
	if err != nil && d.ctx.Err() == nil {
		u.list.compared.Store(false)
		d.warn("entries on disk not compared with the list of names", err)
	}
}

// noteUnlistedLocked notes that a name has left the list. d may be nil.
func (d *disk) noteUnlistedLocked(u *upstream, name string) {
	if d != nil && u.list.compared.Load() {
		d.unlisted[registry.Key{Registry: u.Name, Name: name}] = d.now()
	}
}

// eraseUnlisted erases the records that a list has lacked throughout Policy.Empty, within which a
// registry that has lost its data may fill up again.
func (d *disk) eraseUnlisted() {
	d.order.Lock()
	noted := maps.Clone(d.unlisted)
	d.order.Unlock()
	for key, since := range noted {
		u, now := d.ups.Load().byName[key.Registry], d.now()
		void := u == nil || u.listed(key.Name) || now-since > dueAfter // by then, retain judges the record
		denied := !void && u.lacks(key.Name, now) && now-u.listedAbsence(now).Age >= since+u.policy.Empty.Grace
		if !void && !denied {
			continue
		}
		d.order.Lock()
		if d.unlisted[key] == since && (void || d.eraseUnheldLocked(u, key)) {
			delete(d.unlisted, key)
		}
		d.order.Unlock()
	}
}

// eraseUnheldLocked queues the deletion of a key, and reports whether it did. A fetch decides on a record in memory.
func (d *disk) eraseUnheldLocked(u *upstream, key registry.Key) bool {
	if d.mem.peek(key).record() != nil {
		return false
	}
	if d.endings.noteReplacedLocked(key, nil); !d.enqueueLocked(key, nil, 0) {
		return false
	}
	d.supersedeLocked(key)
	u.warm.forget(key.Name)
	return true
}

// The disk keeps a shared copy until its space is needed, because an operator may yet raise the
// bound on its age. Whether it may be served is decided at each lookup.

// dueAfter is how long after its last use or confirmation an entry is due at the latest, see
// [registry.Stored]. The store's index has an item for each write until then, so it must not
// grow with stale_if_error.
const dueAfter = eviction.InUseFor

// review has the store judge all entries by the present settings.
func (d *disk) review() { d.store.JudgeBy(d.retain) }

// retain is the judge of [Store.JudgeBy].
func (d *disk) retain(s *registry.Stored) (due int64, erase bool) {
	d.order.Lock()
	defer d.order.Unlock()
	at, u := d.moment(), d.ups.Load().byName[s.Key.Registry]
	if u == nil || s.Record == nil {
		return s.Expires, s.Expires <= at.wall
	}
	held := d.mem.peek(s.Key)
	mode, purged := d.judgeStoredLocked(u, s, d.gens.Position())
	e := d.entryOfStored(u, s, mode)
	if held.record() != nil && held.index == e.index { // memory knows of later uses
		e = held
	}
	verified := at.ms(e.confirmedAt())
	due = d.replicator.due(e, at, at.due(e, verified))
	if left := verified + e.windows.Serve.Milliseconds() - at.wall; u.confidential(s.Name, s.Record) && left < dueAfter.Milliseconds() {
		due, erase = at.wall+left, left <= 0
	}
	deleted := due <= at.wall && u.lacks(s.Name, at.cache) // no lookup would ever replace it
	unwanted := erase || purged || deleted
	switch {
	case !unwanted && !d.lostFile(s):
		return due, false
	case d.findLocked(s.Key) != nil: // that may be only a confirmation, which needs the entry
		return at.wall + writePause.Milliseconds(), false
	case d.endings.hasHistory(u) && len(d.endings.queue) > 0: // the history may have yet to read the record
		return at.wall + writePause.Milliseconds(), false
	case held != nil:
		held.savedIn.Store(0)
		if d.modeOfLocked(held) == registry.ModeHard {
			held.flags.Or(erased)
		}
	}
	d.dropKeptLocked(s.Key)
	return due, true
}

// A response may be fresh for a year, so no confirmation tells the disk that it is in use.
const (
	saveUsesEvery = 10 * time.Minute
	useLag        = time.Hour // how much older the last use may be on disk
)

// saveUseLocked tells the disk that e is in use. s is what the disk has just given of its key, or nil.
func (d *disk) saveUseLocked(e *entry, s *registry.Stored) {
	switch {
	case d.findLocked(e.key) != nil:
	case s == nil:
		e.savedIn.Store(0) // it was evicted, and backfill writes it again
	case d.useLags(s):
		e.used.Store(int64(d.now()))
		d.enqueueLocked(e.key, e, e.confirmedAt())
		if w := d.pending[e.key]; w != nil {
			w.onDisk = true
		}
		d.replicator.queue(placement.Task{}, e) // its replicas may not be read themselves
	}
}

func (d *disk) useLags(s *registry.Stored) bool {
	return d.store.Now()-max(s.Used, s.Verified) > useLag.Milliseconds()
}

// saveUses does that for the responses in memory that were used since a cache time.
func (d *disk) saveUses(since time.Duration) {
	for e := range paced(d.mem.allRecords()) {
		used := time.Duration(e.used.Load())
		unsaved := used >= since && used-time.Duration(e.savedAt.Load()) > useLag
		if !unsaved || e.rec.Kind != registry.KindResponse {
			continue
		}
		s, err := d.store.Get(e.key)
		if err != nil || d.ctx.Err() != nil {
			return
		}
		s = d.useFile(s)
		d.order.Lock()
		if d.mem.peek(e.key) == e {
			d.saveUseLocked(e, s)
		}
		d.order.Unlock()
	}
}

// keepUses calls saveUses regularly, until the cache closes.
func (d *disk) keepUses() {
	for since := d.now(); retry.Sleep(d.ctx, saveUsesEvery) == nil; {
		now := d.now()
		d.saveUses(since)
		since = now
	}
}
