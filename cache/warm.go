package cache

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A warmSet has the names of a registry that are kept at hand although nobody
// asks for them: all of them, all while they are few, or those that the option warm names.
type warmSet struct {
	names    map[string]bool
	patterns []string
	wake     chan struct{} // holds one value: queue is not empty
	look     chan struct{} // holds one value: a leaf's next look at the names is due

	diskTight atomic.Bool // a leaf's disk had no room at the last look

	mu      sync.Mutex // protects the fields below
	queue   nameQueue
	queued  map[string]bool
	tries   map[string]warmTry
	evicted int // how many names memory had no room for, at the last look

	// Only a leaf has these, see leaf_warm_room.go.
	copies   map[string]keptCopy
	tooSmall []string
	round    round // the last one, see leaf_warm_runs.go
}

// A warmTry says when a name was last fetched or seen in memory.
type warmTry struct {
	at    time.Duration
	again int // how often it was fetched again, because memory did not keep it
}

func newWarmSet(r *Registry) *warmSet {
	w := &warmSet{names: map[string]bool{}, wake: make(chan struct{}, 1), look: make(chan struct{}, 1),
		queued: map[string]bool{}, tries: map[string]warmTry{}, copies: map[string]keptCopy{}}
	for _, name := range r.Warm {
		if strings.ContainsAny(name, "*?") && r.Source != nil && r.Source.Can().List {
			w.patterns = append(w.patterns, name)
		} else {
			w.names[name] = true
		}
	}
	return w
}

// warms reports whether the node fetches names of the registry that nobody has asked for.
func (u *upstream) warms() bool { return !u.merges() && (u.WarmAll || len(u.Warm) > 0) }

// warmsAtStart reports whether the first load does that. A leaf is ready without them, because
// its parent has them.
func (u *upstream) warmsAtStart() bool { return u.warms() && u.heir == nil }

// warmsList reports whether the registry's list says which names those are.
func (u *upstream) warmsList() bool { return u.can.List && (u.WarmAll || len(u.warm.patterns) > 0) }

// warmsIfFew reports whether the length of the list decides which names are kept.
func (u *upstream) warmsIfFew() bool {
	return u.can.List && u.WarmUpTo > 0 && !u.WarmAll && !u.merges()
}

// outgrown reports whether the list is known to be too long for its names to be kept.
func (u *upstream) outgrown() bool {
	s := u.list.newest.Load()
	return u.warmsIfFew() && s != nil && len(s.names) > u.WarmUpTo
}

// keepsAll reports whether every name of the registry is kept at hand now.
func (u *upstream) keepsAll() bool {
	if !u.warmsIfFew() {
		return u.WarmAll
	}
	s := u.list.newest.Load()
	return s != nil && len(s.names) <= u.WarmUpTo
}

// keeps reports whether this node is to have a name at any time, if it exists.
func (u *upstream) keeps(name string) bool {
	return u.keepsAll() || u.warm.names[name] || len(u.warm.patterns) > 0 && registry.MatchAny(u.warm.patterns, name)
}

// renews reports whether an entry is fetched again although nobody asks for it.
// A failure for a name that a client has invented is not.
func (u *upstream) renews(e *entry) bool {
	if e.absent() || e.passed != nil || !u.keeps(e.key.Name) {
		return false
	}
	s := u.list.newest.Load()
	return e.rec != nil || u.warm.names[e.key.Name] || s != nil && s.has(e.key.Name)
}

// warmNames returns the names that are to be kept, as far as they are known.
func (u *upstream) warmNames() []string {
	names := slices.DeleteFunc(slices.Clone(u.Warm), func(name string) bool { return !u.warm.names[name] })
	if s := u.list.newest.Load(); s != nil && (u.warmsList() || u.keepsAll()) {
		for _, name := range s.names {
			if u.keeps(name) && !u.warm.names[name] {
				names = append(names, name)
			}
		}
	}
	return names
}

// add queues a name to be fetched.
func (w *warmSet) add(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.queued[name] {
		return
	}
	w.queued[name] = true
	w.queue.push(name)
	select {
	case w.wake <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// take returns the next name to fetch. It counts as queued until done.
func (w *warmSet) take(foreign func(name string) bool) (name string, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.queue.pop(foreign)
}

// done notes that a name was fetched.
func (w *warmSet) done(name string, now time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.queued, name)
	w.tries[name] = warmTry{now, w.tries[name].again}
}

// lookSoon has a leaf look for missing names before that is due. A member's rate is not to be
// spent on each invalidation.
func (u *upstream) lookSoon() {
	if u.heir == nil {
		return
	}
	select {
	case u.warm.look <- struct{}{}:
	default: // a look is due already
	}
}

// inherit copies what was fetched for a replaced registry.
func (w *warmSet) inherit(old *warmSet) {
	old.mu.Lock()
	defer old.mu.Unlock()
	maps.Copy(w.tries, old.tries)
	maps.Copy(w.copies, old.copies)
}

// faults says what has no room for the names.
func (w *warmSet) faults() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.evicted > 0 {
		return []string{fmt.Sprintf("cache.memory has no room for %d of the names to keep warm", w.evicted)}
	}
	return w.tooSmall
}

// warmEvery returns the pause between two looks at the names that are kept.
func (u *upstream) warmEvery() time.Duration {
	return min(max(u.policy.TTL/2, 100*time.Millisecond), time.Minute)
}

// keepWarm fetches the queued names of a registry, a few at a time, until the
// cache closes or a reload replaces the registry. So however many there are, they
// take no more of the registry's rate than is left, and none is refused a turn.
// Each node does that for itself, and asks the owner of a name first.
func (l *loads) keepWarm(u *upstream) {
	var fetches sync.WaitGroup
	defer fetches.Wait()
	most := cmp.Or(u.can.Parallel, perRegistry)
	if u.Rate > 0 && !u.can.Local { // so that lists and refreshes wait no longer than a second behind them
		most = min(most, max(int(u.Rate), 1))
	}
	slots := newWarmSlots(u, most)
	for u.ctx.Err() == nil {
		name, ok := u.warm.take(func(name string) bool { return l.fills.peers.asksOwner(u, name) })
		if !ok {
			slots.reset()
			select {
			case <-u.warm.wake:
			case <-u.ctx.Done():
			}
			continue
		}
		slots.take()
		seen := l.mem.peek(registry.Key{Registry: u.Name, Name: name})
		fetches.Go(func() {
			began := l.now()
			if u.heir != nil {
				l.warmFromParent(u, name, wanted{seen: seen})
			} else if !l.broughtByPoll(u.ctx, u, name) {
				l.fills.fetchNow(u.ctx, u, name, wanted{seen: seen}, l.now()+keyPatience)
			}
			u.warm.done(name, l.now())
			if idle := slots.give(l.now()-began < l.travel()); seen == nil && idle { // it is known by now what has found no room
				u.lookSoon()
			}
		})
	}
}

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
