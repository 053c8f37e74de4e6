package cache

import (
	"errors"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// loadPatience is how long the first load waits until the entries from disk are
// in memory.
const loadPatience = 30 * time.Second

// loadFill is the part of the memory budget that is filled from disk.
const loadFill = 0.95

// start starts the goroutines that read and write the store. The generations
// from before the restart must have been restored, because entries from disk
// are compared with them.
func (d *disk) start() {
	d.restoreTimelines()
	d.compareIdentities()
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
// reports whether they are. It gives up after loadPatience.
func (d *disk) waitLoaded() bool {
	return d.awaitDone(d.ctx, d.loaded, d.now()+loadPatience)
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
