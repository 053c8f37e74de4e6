package cache

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A leaf may be smaller than its parent. Warming fills its memory only up to warmFill, so that
// it evicts nothing. Further records go to the disk alone, where an outage finds them.

// A keptCopy describes the last record that a leaf has got of a name that it keeps, so that
// the leaf does not fetch it again only because memory lacks it.
type keptCopy struct {
	size      uint32
	digest    uint64
	tags      []string
	asOf      registry.Position
	onDisk    bool
	staleAt   time.Duration // when half of its life is over
	checkedAt time.Duration // when the parent last had the same record; 0: it has told of another one
}

// A boundedStore is a [Store] that evicts entries near its limit.
type boundedStore interface {
	Headroom() (limit uint64, tight bool)
}

// hasRoom reports whether a record of this size may be added for warming.
func (m *memory) hasRoom(size uint32) bool {
	x := &m.extras
	return float64(x.records.Load()+int64(size)) < warmFill*float64(x.recordShare.Load()-x.ceded.Load())
}

// headroom is that of a [boundedStore]. d may be nil.
func (d *disk) headroom() (limit uint64, tight bool) {
	if d == nil {
		return 0, true
	}
	if s, ok := d.store.(boundedStore); ok {
		return s.Headroom()
	}
	return 0, false
}

// placeLocked stores an entry from the parent, and reports whether memory has it.
func (es *entries) placeLocked(u *upstream, held, n *entry, r *reply) (inMemory bool) {
	spare := r.warms && n.rec != nil && held.record() == nil
	onDisk := es.disk != nil
	if inMemory = !spare || es.mem.hasRoom(n.size); inMemory {
		es.replaceLocked(held, n)
	} else {
		es.mem.drop(n.key) // it may have an absence or a failure
		es.mem.dropReceiptLocked(n.key)
		es.mem.noteForgotten(n.index)
		if onDisk = !u.warm.diskTight.Load() && onDisk; onDisk {
			es.disk.queueWriteLocked(nil, n)
			onDisk = es.disk.findLocked(n.key) != nil
		}
	}
	if u.keeps(n.key.Name) {
		u.warm.noteCopy(n, onDisk, r.received)
	}
	return inMemory
}

func (w *warmSet) noteCopy(e *entry, onDisk bool, now time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if e.rec == nil {
		delete(w.copies, e.key.Name)
		return
	}
	tags := slices.Clone(e.rec.Tags)
	for i := range tags {
		tags[i] = strings.Clone(tags[i]) // it may be a part of the whole record
	}
	w.copies[e.key.Name] = keptCopy{e.size, recordDigest(e.rec), tags, e.asOf, onDisk, e.confirmed + e.windows.Serve/2, max(now, 1)}
	delete(w.tries, e.key.Name)
}

func (w *warmSet) copyOf(name string) (keptCopy, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c, ok := w.copies[name]
	return c, ok
}

// changeCopy changes the description of a name, if there is one.
func (w *warmSet) changeCopy(name string, change func(*keptCopy)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if c, ok := w.copies[name]; ok {
		change(&c)
		w.copies[name] = c
	}
}

// forgetSaved has the leaf fetch the records again that only its disk had.
func (w *warmSet) forgetSaved() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, c := range w.copies {
		c.onDisk = false
		w.copies[name] = c
	}
}

// A copyState says what a name needs that memory lacks.
type copyState uint8

const (
	copyMissing copyState = iota // its record
	copyDoubted                  // the parent's word that the record on disk is the newest
	copySettled                  // nothing, because the disk has it or there is no room
)

func (l *loads) stateOfCopy(u *upstream, name string) (keptCopy, copyState) {
	c, ok := u.warm.copyOf(name)
	if !ok || l.mem.hasRoom(c.size) {
		return c, copyMissing
	}
	l.order.Lock()
	mode := l.gens.ModeSince(registry.Key{Registry: u.Name, Name: name}, c.tags, c.asOf)
	l.order.Unlock()
	switch {
	case u.warm.diskTight.Load():
		return c, copySettled
	case !c.onDisk || mode == registry.ModeHard || l.now() > c.staleAt:
		return c, copyMissing
	case mode > registry.ModeNone || c.checkedAt <= time.Duration(u.movedAt.Load()):
		return c, copyDoubted
	}
	return c, copySettled
}

// warmFromParent fetches a name that a leaf keeps.
func (l *loads) warmFromParent(u *upstream, name string, w wanted) {
	if w.seen.record() == nil {
		c, state := l.stateOfCopy(u, name)
		if w.seen == nil && state == copyDoubted && l.confirmCopy(u.ctx, u, name, c) {
			return
		}
		if !l.mem.hasRoom(c.size) {
			w.disk = diskLate // a read would put the record into memory
		}
	}
	l.fills.fetchNow(warming(u.ctx), u, name, w, l.now()+keyPatience)
}

// confirmCopy asks whether the record on disk is the newest, and reports false if the parent has
// another one. The question also has the parent push the changes of the name.
func (l *loads) confirmCopy(ctx context.Context, u *upstream, name string, c keptCopy) bool {
	q := u.question(ctx, registry.Key{Registry: u.Name, Name: name})
	q.Have, q.Holds, q.Renews, q.Warms = c.digest, true, true, true
	a, err := l.ask(ctx, u, q)
	if err != nil {
		return true
	}
	if a.Same {
		u.warm.changeCopy(name, func(c *keptCopy) { c.asOf, c.checkedAt = max(c.asOf, a.AsOf), l.now() })
	}
	return a.Same
}

// queueLacking is queueMissing for a leaf.
func (l *loads) queueLacking(u *upstream) {
	now, names := l.now(), u.warmNames()
	diskLimit, tight := l.disk.headroom()
	u.warm.diskTight.Store(tight)
	var bytes, homeless uint64
	for _, name := range names {
		c, state := l.stateOfCopy(u, name)
		bytes += uint64(c.size)
		if e := l.mem.peek(registry.Key{Registry: u.Name, Name: name}); e != nil {
			l.attendOnLeaf(u, e, now)
			continue
		}
		if c.size > 0 && !l.mem.hasRoom(c.size) {
			homeless++
		}
		if state != copySettled && u.warm.takeTry(name, now, u.warmPause) {
			u.warm.add(name)
		}
	}
	var faults []string
	if homeless > 0 {
		where := "only the disk has them"
		if tight {
			where = "they may be missing when the link fails"
		}
		faults = append(faults, fmt.Sprintf("cache.memory has no room for %d of the %d names to keep warm, so %s", homeless, len(names), where))
	}
	if l.disk != nil && tight && bytes > diskLimit/2 {
		faults = append(faults, "store.max_bytes has no room for the names to keep warm, so some may be missing after a restart")
	}
	l.noteTooSmall(u, faults, bytes)
	u.warm.forgetOthers(names)
}

// attendOnLeaf sees to it that an entry which is to be kept will be fetched again.
func (l *loads) attendOnLeaf(u *upstream, e *entry, now time.Duration) {
	l.updateMark(u, e)
	switch {
	case e.fails > 0 && u.renews(e): // the refresher backs off
	case u.restsUntil(e) <= now && (!e.followedByParent() || !u.renews(e)):
		u.warm.add(e.key.Name)
		return
	}
	if e.due.Load() == 0 && u.renews(e) {
		l.fills.refresher.schedule(u, e.key)
	}
}

// takeTry reports whether the pause after the last fetch of a name is over, and counts another.
func (w *warmSet) takeTry(name string, now time.Duration, pause func(inVain int) time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	try, tried := w.tries[name]
	if w.queued[name] || tried && now-try.at < pause(try.again+1) {
		return false
	}
	w.tries[name] = warmTry{now, try.again + 1}
	return true
}

func (w *warmSet) forgetOthers(names []string) {
	kept := make(map[string]bool, len(names))
	for _, name := range names {
		kept[name] = true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.tries, func(name string, _ warmTry) bool { return !kept[name] })
	maps.DeleteFunc(w.copies, func(name string, _ keptCopy) bool { return !kept[name] })
}

// noteTooSmall keeps the faults for the status, and logs the first ones.
func (l *loads) noteTooSmall(u *upstream, faults []string, bytes uint64) {
	for i := range faults {
		faults[i] += fmt.Sprintf("; these take %.1f MiB: raise that key, narrow the leaf's token, or set parent.warm: none", float64(bytes)/(1<<20))
	}
	u.warm.mu.Lock()
	known := len(u.warm.tooSmall)
	u.warm.tooSmall = faults
	u.warm.mu.Unlock()
	if len(faults) > known {
		l.opts.Logger.Warn("this leaf is too small for what its parent keeps warm", "registry", u.Name, "reason", faults[len(faults)-1])
	}
}
