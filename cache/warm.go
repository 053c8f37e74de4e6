package cache

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/upkeep"
	"github.com/edgecache/edgecache/registry"
)

// DefaultWarmRate is the value that a Registry.WarmRate of 0 stands for.
const DefaultWarmRate = 0.9

// A warmSet has the names of a registry that are kept although nobody asks for them.
type warmSet struct {
	names    map[string]bool // of the option warm
	patterns []string        // likewise

	ledger
	urgent    urgentNames
	waiting   waitingNames
	look      signal // the next look at the names is due
	census    atomic.Pointer[census]
	diskTight atomic.Bool // at the last look, there was no disk with room
	round     surveyRound
	fetchedAt atomic.Int64             // the cache time of the sweeper's last fetch
	estimate  atomic.Pointer[estimate] // nil: the last sample has shown no loss
}

func newWarmSet(r *Registry) *warmSet {
	w := &warmSet{names: map[string]bool{}, look: newSignal(),
		ledger: ledger{swung: newSignal(), copies: map[string]keptCopy{}, tries: map[string]upkeep.Tries{}},
		urgent: urgentNames{wake: newSignal(), queued: map[string]bool{}}, waiting: waitingNames{wake: newSignal()}}
	for _, name := range r.Warm {
		if strings.ContainsAny(name, "*?") && r.Source != nil && r.Source.Can().List {
			w.patterns = append(w.patterns, name)
		} else {
			w.names[name] = true
		}
	}
	return w
}

// faults says why an outage may not find all names.
func (w *warmSet) faults() []string {
	if n := w.census.Load(); n != nil {
		return n.faults
	}
	return nil
}

// warms reports whether the operator has asked for names to be kept.
func (u *upstream) warms() bool { return !u.merges() && (u.WarmAll || len(u.Warm) > 0) }

// warmsAtStart reports whether the first load fetches them. A leaf is ready without them, because
// its parent has them.
func (u *upstream) warmsAtStart() bool { return u.warms() && u.heir == nil }

// warmsList reports whether the registry's list says which names those are.
func (u *upstream) warmsList() bool { return u.can.List && (u.WarmAll || len(u.warm.patterns) > 0) }

// sparesAll reports whether the other names of the list are kept too, as spare copies.
func (u *upstream) sparesAll() bool { return u.can.List && u.WarmUpTo > 0 && !u.WarmAll }

// keepsAll reports whether every name of the registry is kept.
func (u *upstream) keepsAll() bool { return u.WarmAll || u.sparesAll() }

// keepsList reports whether the node needs the list to know which names to keep.
func (u *upstream) keepsList() bool { return u.warmsList() || u.sparesAll() }

func (u *upstream) roleOf(name string) upkeep.Role {
	named := u.warm.names[name] || len(u.warm.patterns) > 0 && registry.MatchAny(u.warm.patterns, name)
	switch {
	case !named && !u.keepsAll():
		return upkeep.Unkept
	case u.heir != nil:
		return upkeep.Spare
	case named || u.WarmAll || u.can.Local:
		return upkeep.Pinned
	}
	return upkeep.Spare
}

func (u *upstream) keeps(name string) bool  { return u.roleOf(name) != upkeep.Unkept }
func (u *upstream) spares(name string) bool { return u.roleOf(name) == upkeep.Spare }
func (u *upstream) pins(name string) bool   { return u.roleOf(name) == upkeep.Pinned }

// listed reports whether the option warm or the registry's list has a name, so that no client has invented it.
func (u *upstream) listed(name string) bool {
	s := u.list.newest.Load()
	return u.warm.names[name] || s != nil && s.has(name)
}

// roleOfEntry is roleOf for an entry that has a record or should have one.
func (u *upstream) roleOfEntry(e *entry) upkeep.Role {
	if e.rec == nil && (e.answered() || !u.listed(e.key.Name)) {
		return upkeep.Unkept
	}
	return u.roleOf(e.key.Name)
}

// renews reports whether an entry is kept fresh although nobody asks for it.
func (u *upstream) renews(e *entry) bool { return u.roleOfEntry(e) == upkeep.Pinned }

// warmNames returns the names that are to be kept, as far as they are known.
func (u *upstream) warmNames() []string {
	names := slices.DeleteFunc(slices.Clone(u.Warm), func(name string) bool { return !u.warm.names[name] })
	if s := u.list.newest.Load(); s != nil && u.keepsList() {
		for _, name := range s.names {
			if u.keeps(name) && !u.warm.names[name] {
				names = append(names, name)
			}
		}
	}
	return names
}

// lookSoon has the sweeper look at the names before that is due.
func (u *upstream) lookSoon() { u.warm.look.send() }

// lookEvery returns the pause between two looks at the names that are kept.
func (u *upstream) lookEvery() time.Duration {
	return min(max(u.policy.TTL/2, leastLookPause), time.Minute)
}

// rest returns how long the registry's spare copies rest after their TTL.
func (u *upstream) rest() time.Duration { return upkeep.Rest(u.policy.StaleIfError) }

type warmingKey struct{}

// warming returns a context for fetches that no client wants.
func warming(ctx context.Context) context.Context {
	return context.WithValue(ctx, warmingKey{}, true)
}

func isWarming(ctx context.Context) bool { return ctx.Value(warmingKey{}) != nil }

// withWarmParts gives the parts of each merge the names that the merge is to
// keep, because a merge holds nothing itself.
func withWarmParts(list []Registry) []Registry {
	list = slices.Clone(list)
	for _, m := range list {
		for i := range list {
			if slices.Contains(m.Of, list[i].Name) {
				list[i].warmFor(&m)
			}
		}
	}
	return list
}

func (r *Registry) warmFor(merge *Registry) {
	r.WarmAll = r.WarmAll || merge.WarmAll
	r.Warm = slices.Concat(r.Warm, merge.Warm)
}

// never is the cache time of what has not happened.
const never = -longAgo

// unusedSince tells a copy on disk that no client has ever used, which the disk dates to 1970.
const unusedSince = longAgo / 10

// A ledger describes the copies of the names that a node keeps, so that none is fetched again
// only because memory lacks it. Its lock is taken after all others.
type ledger struct {
	swung signal // a copy has lost or gained most of its healthy instances

	mu     sync.Mutex // protects the fields below
	copies map[string]keptCopy
	tries  map[string]upkeep.Tries
	failed int // how many names have no copy despite a fetch
}

// A keptCopy describes the last entry that memory held of a name.
type keptCopy struct {
	size      uint32 // 0: it had no record
	healthy   int    // instances; 0 while the registry's answers are empty
	tags      []string
	asOf      registry.Position
	confirmed time.Duration
	due       time.Duration // when its rest ends
	soundAt   time.Duration // when nothing but its age was last seen to speak against it
	listedAt  time.Duration // when the list last had the name; never: the name exists without that
	lostAt    time.Duration // when it lost most of its healthy instances, if it has had as many since; else 0
	changed   bool          // there has been word of a change to this very name since
	replaces  bool          // the disk had a copy before this one
	unsaved   bool          // the disk does not have it
}

// note describes an entry of a name that is kept.
func (l *ledger) note(u *upstream, e *entry, now time.Duration) {
	if !e.answered() { // the disk may still have a copy
		return
	}
	listed := u.listed(e.key.Name)
	if e.rec == nil && !listed {
		l.forget(e.key.Name)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	old, known := l.copies[e.key.Name]
	c := keptCopy{tags: old.tags, asOf: e.asOf, confirmed: e.confirmedAt(), due: u.restsUntil(e), soundAt: now,
		replaces: old.size > 0 && !old.unsaved, changed: old.changed && e.mode() > registry.ModeNone}
	if e.rec != nil {
		c.size = e.size
	}
	if e.empties == 0 {
		c.healthy = e.rec.Healthy()
	}
	if old.size > 0 && swings(old.healthy, c.healthy) {
		l.swung.send()
	}
	if c.healthy == old.healthy {
		c.lostAt = old.lostAt
	} else if 2*c.healthy < old.healthy {
		c.lostAt = now
	}
	spareOnDisk := !known && e.disk && time.Duration(e.used.Load()) < -unusedSince
	list := u.list.newest.Load() // a peer's copy from before it does not show that the name exists without it
	confirmed := e.staleReasons == &noReasons && e.confirmed > old.confirmed && (list == nil || e.confirmed >= list.confirmed)
	switch {
	case listed, spareOnDisk:
		c.listedAt = now
	case known && !confirmed:
		c.listedAt = old.listedAt
	default:
		c.listedAt = never
	}
	if u.doubts(e) {
		c.soundAt = never
	}
	if tags := tagsOf(e.rec); !slices.Equal(c.tags, tags) {
		c.tags = make([]string, len(tags))
		for i := range tags {
			c.tags[i] = strings.Clone(tags[i]) // it may be a part of the whole record
		}
	}
	l.copies[e.key.Name] = c
}

func (l *ledger) copyOf(name string) (keptCopy, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c, ok := l.copies[name]
	return c, ok
}

// hasRecord reports whether the last entry of a name had a record.
func (l *ledger) hasRecord(name string) bool {
	c, _ := l.copyOf(name)
	return c.size > 0
}

// noteChanged notes word of a change to a name, which also ends its back-off.
func (l *ledger) noteChanged(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c, ok := l.copies[name]; ok {
		c.changed = true
		l.copies[name] = c
	}
	delete(l.tries, name)
}

// noteUnsaved notes that the disk lacks some names or, without any, that it may lack each.
func (l *ledger) noteUnsaved(names ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if names == nil {
		names = slices.Collect(maps.Keys(l.copies))
	}
	for _, name := range names {
		if c, ok := l.copies[name]; ok {
			c.unsaved = true
			l.copies[name] = c
		}
	}
}

func (l *ledger) forget(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.copies, name)
}

func (l *ledger) triesOf(name string) upkeep.Tries {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.triesOfLocked(name)
}

// noteWanted has the sweep load a name before the others.
func (l *ledger) noteWanted(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.triesOfLocked(name); !t.Wanted {
		t.Wanted = true
		l.tries[strings.Clone(name)] = t
	}
}

func (l *ledger) triesOfLocked(name string) upkeep.Tries {
	if t, ok := l.tries[name]; ok {
		return t
	}
	return upkeep.Tries{Fetched: never, Borrowed: never}
}

func (l *ledger) setTries(c *upkeep.Copy) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.State == upkeep.Missing && c.InVain == 1 {
		l.failed++
	}
	l.tries[c.Name] = c.Tries
}

// counts returns how many names have a copy, and how many lack one despite a fetch.
func (l *ledger) counts() (copies, failed int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.copies), l.failed
}

// prune forgets the names that are not listed, and sets the count of those that have failed. A name
// that has left the list stays until its record is gone. prune returns those that left before a time.
func (l *ledger) prune(listed func(name string) bool, failed int, now, before time.Duration) (left []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, c := range l.copies {
		switch {
		case listed(name):
			c.listedAt = now
			l.copies[name] = c
		case c.size == 0 || c.listedAt == never:
			delete(l.copies, name)
		case c.listedAt < before:
			left = append(left, name)
		}
	}
	maps.DeleteFunc(l.tries, func(name string, _ upkeep.Tries) bool { return !listed(name) })
	l.failed = failed
	return left
}

// inherit copies what a replaced registry had.
func (l *ledger) inherit(old *ledger) {
	old.mu.Lock()
	defer old.mu.Unlock()
	maps.Copy(l.copies, old.copies)
}

// Spare copies displace nothing that is in use. Above warmFill they only pass through memory
// on their way to the disk, where an outage finds them.
const warmFill = 0.9

// hasRoom reports whether a record of this size may be added although nobody asks for it.
func (m *memory) hasRoom(size uint32) bool {
	x := &m.extras
	return float64(x.records.Load()+int64(size)) < warmFill*float64(x.recordShare.Load()-x.ceded.Load())
}

// headroom is [Store.Headroom]. d may be nil.
func (d *disk) headroom() (limit uint64, tight bool) {
	if d == nil || d.store.Directory() == 0 {
		return 0, true
	}
	return d.store.Headroom()
}

// shed takes a spare copy out of a memory that is short, if the disk has it.
func (es *entries) shed(u *upstream, e *entry) {
	if !es.mem.hasRoom(0) {
		es.order.Lock()
		defer es.order.Unlock()
		es.shedLocked(u, e, false)
	}
}

// makeRoomLocked does so for what has just replaced held. A first copy goes even without a disk.
func (es *entries) makeRoomLocked(u *upstream, held *entry, out outcome) {
	if out.stored {
		es.shedLocked(u, out.entry, held.record() == nil)
	}
}

func (es *entries) shedLocked(u *upstream, e *entry, isNew bool) {
	if es.mem.hasRoom(0) || e.rec == nil || !es.isSpare(u, e, es.now()) {
		return
	}
	awaited := es.flights[e.key] != nil || es.mem.retainsLocked(e.key)
	if es.mem.peek(e.key) != e || e.unsettled() || awaited {
		return
	}
	var saved, queued bool
	if d := es.disk; d != nil && d.store.Directory() != 0 {
		saved, queued = e.savedIn.Load() == d.store.Directory(), d.findLocked(e.key) != nil
	}
	switch kept, _ := u.warm.copyOf(e.key.Name); {
	case saved, queued && !u.warm.diskTight.Load():
	case !isNew:
		return
	case queued && kept.replaces: // it takes no more room than the copy before it
	default:
		if queued {
			es.disk.enqueueLocked(e.key, nil, 0)
		}
		u.warm.noteUnsaved(e.key.Name)
	}
	es.mem.drop(e.key)
	es.mem.noteForgotten(e.index)
}

// recall brings a copy from the disk into memory, so that an answer is compared with it, and
// returns the entry that memory has then.
func (es *entries) recall(ctx context.Context, u *upstream, name string) *entry {
	if u.warm.hasRecord(name) {
		if e, _ := es.disk.lookup(ctx, u, name, true, es.now()+u.Timeout); e != nil {
			return e
		}
	}
	return es.mem.peek(registry.Key{Registry: u.Name, Name: name})
}

// dropEvictedLocked deletes the copy of a name that is gone, if only the disk has it.
func (es *entries) dropEvictedLocked(u *upstream, key registry.Key) {
	if es.disk != nil && u.warm.hasRecord(key.Name) {
		es.disk.supersedeLocked(key)
		es.disk.enqueueLocked(key, nil, 0)
	}
	u.warm.forget(key.Name)
}

// noteKeptLocked notes that e is about to replace held, which may be nil.
func (es *entries) noteKeptLocked(u *upstream, held, e *entry) {
	if e.absent() && held.record() == nil {
		es.dropEvictedLocked(u, e.key)
	}
	u.warm.note(u, e, es.now())
}

// A census is what one look has found of the names that are kept.
type census struct {
	*sweeper
	u         *upstream
	diskLimit uint64

	names, failed int
	homeless      int // memory has no room for them
	spare         int
	oldest        time.Duration // when the oldest spare copy was confirmed
	bytes         uint64
	faults        []string
}

func (s *sweeper) newCensus(u *upstream) *census {
	limit, tight := s.disk.headroom()
	u.warm.diskTight.Store(tight)
	return &census{sweeper: s, u: u, diskLimit: limit, oldest: forever}
}

func (n *census) add(c *upkeep.Copy, e *entry) {
	kept, ok := n.u.warm.copyOf(c.Name)
	n.names++
	n.bytes += uint64(kept.size)
	if !ok && c.InVain > 0 {
		n.failed++
	}
	if kept.size == 0 {
		return
	}
	if e == nil && !n.mem.hasRoom(kept.size) {
		n.homeless++
	}
	if c.State != upkeep.Settled {
		n.spare, n.oldest = n.spare+1, min(n.oldest, kept.confirmed)
	}
}

// report keeps the census for the status, and logs a new fault.
func (n *census) report() {
	u, tight := n.u, n.u.warm.diskTight.Load()
	remedy := fmt.Sprintf("these names take %.1f MiB, and share the room with all other entries: raise that key, ", max(float64(n.bytes)/(1<<20), 0.1))
	if u.heir != nil {
		remedy += "narrow the leaf's token, or set parent.warm: none"
	} else {
		remedy += "or name fewer in warm"
	}
	fault := func(format string, args ...any) { n.faults = append(n.faults, fmt.Sprintf(format, args...)) }
	const noRoom = "cache.memory has no room for %d of the %d names to keep warm, so %s; %s"
	switch {
	case n.homeless == 0:
	case tight:
		fault(noRoom, n.homeless, n.names, "they may be missing in an outage", remedy)
	case u.heir != nil || u.warms():
		fault(noRoom, n.homeless, n.names, "only the disk has them", remedy)
	}
	if tight && n.diskLimit > 0 && n.bytes > n.diskLimit/2 {
		fault("store.max_bytes has no room for the names to keep warm, so some may be missing after a restart; %s", remedy)
	}
	life := u.policy.StaleIfError
	tooSlow := life > 0 && u.sweepTime(n.spare) > life && n.now()-n.oldest > life
	if tooSlow && u.heir == nil {
		fault("some of its %d prefetched entries are older than stale_if_error, because a sweep takes %s: raise warm_rate", n.spare, u.sweepTime(n.spare).Round(time.Second))
	}
	known := len(u.warm.faults())
	u.warm.census.Store(n)
	if len(n.faults) > known {
		n.opts.Logger.Warn("not all names are cached for an outage", "registry", u.Name, "reason", n.faults[len(n.faults)-1])
	}
}

// describeWarm adds to a status how far the names are loaded, and how old the spare copies are.
func (u *upstream) describeWarm(s *registry.RegistryStatus, now time.Duration) {
	n := u.warm.census.Load()
	if n == nil {
		return
	}
	if copies, _ := u.warm.counts(); copies < n.names {
		s.Warming = &registry.WarmingStatus{Done: copies, Names: n.names}
	}
	if n.spare > 0 {
		s.Spare = &registry.SpareStatus{Copies: n.spare, OldestMS: max(now-n.oldest, 0).Milliseconds()}
	}
}
