package cache

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/refreshpolicy"
	"github.com/edgecache/edgecache/registry"
)

// Warm names are kept although no client asks for them. These types hold their state, and the queues of the
// sweeper.

// DefaultWarmRate is the value that a Registry.WarmRate of 0 stands for.
const DefaultWarmRate = 0.9

// A warmSet has the names of a registry that are kept although nobody asks for them.
type warmSet struct {
	names    map[string]bool // of the option warm
	patterns []string        // likewise

	prefetchIndex
	urgent    urgentNames
	waiting   waitingNames
	look      signal // the next look at the names is due
	census    atomic.Pointer[census]
	diskTight atomic.Bool // at the last look, there was no disk with room
	round     revalidationRound
	fetchedAt atomic.Int64             // the cache time of the sweeper's last fetch
	estimate  atomic.Pointer[estimate] // nil: the last sample has shown no loss
}

func newWarmSet(r *Registry) *warmSet {
	w := &warmSet{names: map[string]bool{}, look: newSignal(),
		prefetchIndex: prefetchIndex{swung: newSignal(), copies: map[string]keptCopy{}, tries: map[string]refreshpolicy.Tries{}},
		urgent:        urgentNames{wake: newSignal(), queued: map[string]bool{}}, waiting: waitingNames{wake: newSignal()}}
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

// lookSoon has the sweeper look at the names before that is due.
func (w *warmSet) lookSoon() { w.look.send() }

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

// never is the cache time of what has not happened.
const never = -longAgo

// unusedSince tells a copy on disk that no client has ever used, which the disk dates to 1970.
const unusedSince = longAgo / 10

// A prefetchIndex describes the copies of the names that a node keeps, so that none is fetched again
// only because memory lacks it. Its lock is taken after all others.
type prefetchIndex struct {
	swung signal // a copy has lost or gained most of its healthy instances

	mu     sync.Mutex // protects the fields below
	copies map[string]keptCopy
	tries  map[string]refreshpolicy.Tries
	failed int // how many names have no copy despite a fetch
}

// A keptCopy describes the last entry that memory held of a name.
type keptCopy struct {
	size      uint32 // 0: it had no record
	vanishing uint32 // the healthy instances that the record keeps while the registry's answers are empty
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
func (ix *prefetchIndex) note(u *upstream, e *entry, now time.Duration) {
	if !e.answered() { // the disk may still have a copy
		return
	}
	listed := u.listed(e.key.Name)
	if e.rec == nil && !listed {
		ix.forget(e.key.Name)
		return
	}
	ix.mu.Lock()
	defer ix.mu.Unlock()
	old, known := ix.copies[e.key.Name]
	c := keptCopy{tags: old.tags, asOf: e.asOf, confirmed: e.confirmedAt(), due: u.restsUntil(e), soundAt: now,
		replaces: old.size > 0 && !old.unsaved, changed: old.changed && e.mode() > registry.ModeNone}
	if e.rec != nil {
		c.size = e.size
	}
	if e.empties == 0 {
		c.healthy = e.rec.Healthy()
	} else {
		c.vanishing = uint32(e.rec.Healthy())
	}
	if old.size > 0 && swings(old.healthy, c.healthy) {
		ix.swung.send()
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
	ix.copies[e.key.Name] = c
}

func (ix *prefetchIndex) copyOf(name string) (keptCopy, bool) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	c, ok := ix.copies[name]
	return c, ok
}

// hasRecord reports whether the last entry of a name had a record.
func (ix *prefetchIndex) hasRecord(name string) bool {
	c, _ := ix.copyOf(name)
	return c.size > 0
}

// noteChanged notes word of a change to a name, which also ends its back-off.
func (ix *prefetchIndex) noteChanged(name string) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if c, ok := ix.copies[name]; ok {
		c.changed = true
		ix.copies[name] = c
	}
	delete(ix.tries, name)
}

// noteUnsaved notes that the disk lacks some names or, without any, that it may lack each.
func (ix *prefetchIndex) noteUnsaved(names ...string) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if names == nil {
		names = slices.Collect(maps.Keys(ix.copies))
	}
	for _, name := range names {
		if c, ok := ix.copies[name]; ok {
			c.unsaved = true
			ix.copies[name] = c
		}
	}
}

func (ix *prefetchIndex) forget(name string) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	delete(ix.copies, name)
}

func (ix *prefetchIndex) triesOf(name string) refreshpolicy.Tries {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	return ix.triesOfLocked(name)
}

// noteWanted has the sweep load a name before the others.
func (ix *prefetchIndex) noteWanted(name string) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if t := ix.triesOfLocked(name); !t.Wanted {
		t.Wanted = true
		ix.tries[strings.Clone(name)] = t
	}
}

// noteUnreadable notes what a leaf's parent has said of a name.
func (ix *prefetchIndex) noteUnreadable(name string, unreadable bool) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if t := ix.triesOfLocked(name); t.Unreadable != unreadable {
		t.Unreadable = unreadable
		ix.tries[strings.Clone(name)] = t
	}
}

func (ix *prefetchIndex) triesOfLocked(name string) refreshpolicy.Tries {
	if t, ok := ix.tries[name]; ok {
		return t
	}
	return refreshpolicy.Tries{Fetched: never, PeerFetched: never}
}

func (ix *prefetchIndex) setTries(c *refreshpolicy.Copy) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if c.State == refreshpolicy.Missing && c.InVain == 1 {
		ix.failed++
	}
	ix.tries[c.Name] = c.Tries
}

// counts returns how many names have a copy, and how many lack one despite a fetch.
func (ix *prefetchIndex) counts() (copies, failed int) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	return len(ix.copies), ix.failed
}

// prune forgets the names that are not listed, and sets the count of those that have failed. A name
// that has left the list stays until its record is gone. prune returns those that left before a time.
func (ix *prefetchIndex) prune(listed func(name string) bool, failed int, now, before time.Duration) (left []string) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	for name, c := range ix.copies {
		switch {
		case listed(name):
			c.listedAt = now
			ix.copies[name] = c
		case c.size == 0 || c.listedAt == never:
			delete(ix.copies, name)
		case c.listedAt < before:
			left = append(left, name)
		}
	}
	maps.DeleteFunc(ix.tries, func(name string, _ refreshpolicy.Tries) bool { return !listed(name) })
	ix.failed = failed
	return left
}

// inherit copies what a replaced registry had.
func (ix *prefetchIndex) inherit(old *prefetchIndex) {
	old.mu.Lock()
	defer old.mu.Unlock()
	maps.Copy(ix.copies, old.copies)
}

// A nameQueue has names that wait to be fetched. One that another node owns goes
// to the back once. So nodes that load the same names each begin with their own,
// and then find the others at their owners, instead of all calling the registry.
type nameQueue struct{ waiting []queuedName }

type queuedName struct {
	name     string
	deferred bool
}

func (q *nameQueue) push(name string) { q.waiting = append(q.waiting, queuedName{name: name}) }

// pop returns the next name. foreign reports whether another node owns a name.
func (q *nameQueue) pop(foreign func(name string) bool) (name string, ok bool) {
	for len(q.waiting) > 0 {
		next := q.waiting[0]
		if q.waiting = q.waiting[1:]; next.deferred || !foreign(next.name) {
			return next.name, true
		}
		q.waiting = append(q.waiting, queuedName{next.name, true})
	}
	q.waiting = nil
	return "", false
}

// A signal wakes one goroutine, however often it is sent meanwhile.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

func (s signal) wait(ctx context.Context) {
	select {
	case <-s:
	case <-ctx.Done():
	}
}

// urgentNames need not wait for the budget of the sweep.
type urgentNames struct {
	wake signal

	mu     sync.Mutex // protects the fields below
	queue  nameQueue
	queued map[string]bool
}

func (q *urgentNames) add(names ...string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, name := range names {
		if !q.queued[name] {
			q.queued[name] = true
			q.queue.push(name)
			q.wake.send()
		}
	}
}

// take returns the next name. It counts as queued until done.
func (q *urgentNames) take(foreign func(name string) bool) (name string, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.queue.pop(foreign)
}

func (q *urgentNames) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.queued)
}

func (q *urgentNames) done(name string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.queued, name)
}

// waitingNames wait for that budget. Each look replaces them.
type waitingNames struct {
	wake signal

	mu   sync.Mutex // protects list
	list []refreshpolicy.Copy
}

func (q *waitingNames) set(list []refreshpolicy.Copy) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.list = list
	q.wake.send()
}

func (q *waitingNames) take() (name string, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.list) == 0 {
		return "", false
	}
	name, q.list = q.list[0].Name, q.list[1:]
	return name, true
}

// A leaf loads between so many names of one registry at the same time.
const leafParallel, mostLeafParallel = 64, 256

// warmSlots bound the fetches that warm a registry. A leaf allows one more after each prompt answer,
// so that a long link is used, and one fewer after each answer that had to queue, because a client
// that wants one of these names waits behind them.
type warmSlots struct {
	least, most int

	mu           sync.Mutex // protects the fields below
	freed        sync.Cond
	taken, limit int
	wanted       bool // names have waited for a slot since the last reset
	narrowed     int  // so many further fetches run alone
}

func newWarmSlots(u *upstream) *warmSlots {
	least := cmp.Or(u.can.Parallel, perRegistry)
	if u.Rate > 0 && !u.can.Local { // so that lists and refreshes wait no longer than a second behind them
		least = min(least, max(int(u.Rate), 1))
	}
	s := &warmSlots{least: least, most: least, limit: least}
	if s.freed.L = &s.mu; u.parentSource != nil {
		s.most = mostLeafParallel
	}
	return s
}

func (s *warmSlots) take() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.taken >= s.limit || s.narrowed > 0 && s.taken > 0 {
		s.wanted = true
		s.freed.Wait()
	}
	s.taken++
	s.narrowed = max(s.narrowed-1, 0)
}

// narrow is called after a lookup in a shared download. Those wait only for the processor, so
// many at a time would gain nothing, and would hold up the lookups of clients.
func (s *warmSlots) narrow() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.narrowed = s.least
}

// give returns a slot, and reports whether all are free.
func (s *warmSlots) give(prompt bool) (idle bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if prompt && s.wanted {
		s.limit = min(s.limit+1, s.most)
	} else {
		s.limit = max(s.limit-1, s.least)
	}
	s.taken--
	s.freed.Signal()
	return s.taken == 0
}

// reset is called when no name waits. The next records may be larger.
func (s *warmSlots) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limit, s.wanted = s.least, false
}
