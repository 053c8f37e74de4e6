package cache

import (
	"container/heap"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/refreshpolicy"
	"github.com/edgecache/edgecache/registry"
)

// A refresher fetches entries in the background: those that are in use and will
// soon be stale, those that somebody follows, and those whose last answer must
// be confirmed.
type refresher struct {
	*core
	fetch     func(u *upstream, name string, w wanted) // starts a flight and does not wait, see fills.startFetch
	asksOwner func(u *upstream, name string) bool      // see peers.asksOwner

	wake chan struct{} // holds one value: the earliest time changed

	mu   sync.Mutex // protects the fields below
	due  dueHeap
	most int // how many items due may hold before makeRoomLocked looks for void ones
}

func newRefresher(c *core) *refresher {
	return &refresher{core: c, wake: make(chan struct{}, 1), most: leastItems}
}

// refreshAhead fetches an entry in use that will soon be stale, once.
func (r *refresher) refreshAhead(u *upstream, e *entry, now time.Duration) {
	if e.flags.Load()&refreshBegun != 0 || u.health.Open() || u.backingOff(e, now) {
		return
	}
	if e.flags.Or(refreshBegun)&refreshBegun != 0 {
		return // another lookup was first
	}
	r.stats.refreshes.Add(1)
	r.fetch(u, e.key.Name, wanted{seen: e})
}

// A dueItem is a visit to the entry of a key. It is void if the entry has
// another due time by now.
type dueItem struct {
	at  time.Duration
	key registry.Key
}

// A dueHeap orders the visits by time. A timer for each entry would cost memory,
// and a scan of all entries CPU time, even for entries that nobody asks for.
type dueHeap []dueItem

func (h dueHeap) Len() int { return len(h) }

func (h dueHeap) Less(i, j int) bool { return h[i].at < h[j].at }

func (h dueHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

func (h *dueHeap) Push(x any) { *h = append(*h, x.(dueItem)) }

func (h *dueHeap) Pop() any {
	old := *h
	x := old[len(old)-1]
	*h = old[:len(old)-1]
	return x
}

// schedule puts the entry of a key on the list, unless it is there with an
// earlier time. The refresher looks at the entry then, and puts it back if
// there is nothing to do.
func (r *refresher) schedule(u *upstream, key registry.Key) {
	r.order.Lock()
	defer r.order.Unlock()
	if e := r.mem.peek(key); e != nil {
		r.scheduleLocked(u, outcome{entry: e, stored: true})
	}
}

// scheduleLocked does the same for the entry of an outcome, if that was stored.
func (r *refresher) scheduleLocked(u *upstream, out outcome) {
	if out.stored && u.refreshed {
		now := r.now()
		r.advanceLocked(out.entry, max(r.dueAt(u, out.entry), now+leastPause), now)
	}
}

// scheduleAgain puts an entry back on the list after a fetch that did not
// change it: the call was not made, this node gave it up, or its result came
// too late.
func (r *refresher) scheduleAgain(u *upstream, key registry.Key, err *registry.UpstreamError) {
	r.order.Lock()
	defer r.order.Unlock()
	if e := r.mem.peek(key); e != nil && u.refreshed {
		now := r.now()
		wait := jittered(u.policy.Recheck.Min)
		if err != nil {
			wait = max(wait, err.RetryAfter)
		}
		r.advanceLocked(e, max(r.dueAt(u, e), now+wait), now)
	}
}

// leastPause is the shortest time between two visits to an entry.
const leastPause = 10 * time.Millisecond

// advanceLocked makes the entry due at the given time, unless it is due
// earlier.
func (r *refresher) advanceLocked(e *entry, at, now time.Duration) {
	if due := time.Duration(e.due.Load()); due <= now || due > at {
		r.putLocked(e, at)
	}
}

// putLocked makes the entry due at the given time.
func (r *refresher) putLocked(e *entry, at time.Duration) {
	e.due.Store(int64(at))
	r.add(dueItem{at, e.key})
}

func (r *refresher) add(item dueItem) {
	r.mu.Lock()
	if len(r.due) >= r.most {
		r.makeRoomLocked()
	}
	r.due = append(r.due, item) // heap.Push would allocate, to convert the item to an interface
	heap.Fix(&r.due, len(r.due)-1)
	first := r.due[0] == item
	r.mu.Unlock()
	if first {
		select {
		case r.wake <- struct{}{}:
		default: // a wake-up is pending already
		}
	}
}

// leastItems is how many items the list may always hold before void ones are
// removed.
const leastItems = 4096

// makeRoomLocked removes void items if the list is so long that most must be
// void. Each time that the due time of an entry changes, a void item remains.
// The lock that it needs is mu, not the order lock.
func (r *refresher) makeRoomLocked() {
	entries := r.mem.entries()
	if r.most = leastItems + 2*entries; len(r.due) < r.most {
		return
	}
	r.due = slices.DeleteFunc(r.due, func(i dueItem) bool {
		e := r.mem.peek(i.key)
		return e == nil || time.Duration(e.due.Load()) != i.at
	})
	heap.Init(&r.due)
}

// dueAt returns when the refresher should look at an entry.
func (r *refresher) dueAt(u *upstream, e *entry) time.Duration {
	switch {
	case e.fails > 0 && r.subs.Follows(e.key): // a client waits for it, and may get a try
		return min(e.nextTry, e.failedAt+u.policy.Recheck.Min)
	case e.fails > 0, e.empties > 0, e.behindSince > 0:
		return e.nextTry
	case e.provisional > 0:
		return max(e.confirmed, e.nextTry) + provisionalPauses[e.provisional-1]
	case e.mode() > registry.ModeNone:
		return 0 // an invalidation came while the entry was fetched
	case e.watch != nil && e.watch.live(r.now()):
		return e.confirmed + max(e.windows.Fresh, e.watch.interval())
	case e.nextTry > 0: // it was old when it came, see paceOld
		return e.nextTry
	case u.parentSource != nil:
		return u.renewAt(e)
	case e.rec == nil:
		return e.confirmed + e.windows.Fresh
	}
	return e.confirmed + e.windows.Fresh - u.ahead(e.windows.Fresh)
}

// run visits the entries that are due, until the cache closes.
func (r *refresher) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		now := r.now()
		r.mu.Lock()
		var due []dueItem
		for len(r.due) > 0 && r.due[0].at <= now {
			due = append(due, heap.Pop(&r.due).(dueItem))
		}
		next := time.Hour
		if len(r.due) > 0 {
			next = r.due[0].at - now
		}
		r.mu.Unlock()
		for _, item := range due {
			r.visit(item, now)
		}
		timer.Reset(next)
		select {
		case <-r.ctx.Done():
			return
		case <-timer.C:
		case <-r.wake:
		}
	}
}

// visit fetches an entry that is due, if somebody wants it.
func (r *refresher) visit(item dueItem, now time.Duration) {
	k := item.key
	u := r.ups.Load().byName[k.Registry]
	if u == nil || u.merges() || !u.refreshed {
		return
	}
	if e := r.mem.peek(k); e != nil {
		r.updateMark(u, e)
	}
	if gate := r.admit(u, item, now); gate != health.Hold {
		r.stats.refreshes.Add(1)
		r.fetch(u, k.Name, wanted{seen: mustFetch, try: gate.Tries()})
	}
}

// admit returns Hold unless the item's entry is to be fetched now. It puts the
// entry back on the list if that is to be looked at later, and queues it if it
// is only kept warm.
func (r *refresher) admit(u *upstream, item dueItem, now time.Duration) health.Gate {
	r.order.Lock()
	defer r.order.Unlock()
	e := r.mem.peek(item.key)
	if e == nil || time.Duration(e.due.Load()) != item.at {
		return health.Hold
	}
	if at := r.dueAt(u, e); at > now {
		r.putLocked(e, at) // a fetch or a watch has confirmed it meanwhile
		return health.Hold
	}
	step := r.describe(u, e, now).Next()
	if step == refreshpolicy.None || !u.shareable(item.key.Name, e) {
		e.due.Store(0)
		return health.Hold
	}
	if step == refreshpolicy.Wait {
		r.putLocked(e, now+max(e.windows.Fresh, e.watch.interval()))
		return health.Hold
	}
	request := health.Request{Caller: health.Node, Name: item.key.Name, Backoff: u.backoffOf(e)}
	request.ViaOwner = u.health.Pausing(now) && r.asksOwner(u, item.key.Name)
	if step == refreshpolicy.Fetch && r.subs.Follows(item.key) {
		request.Caller = health.Client
	}
	gate := u.health.Admit(now, request)
	switch {
	case gate == health.Hold && request.Caller == health.Client: // another name's try may end its pause
		r.putLocked(e, now+min(u.health.RetryIn(now, request.Backoff), u.policy.Recheck.Min))
	case gate == health.Hold:
		r.putLocked(e, now+max(u.health.TurnIn(now), jittered(u.policy.Recheck.Min)))
	case step == refreshpolicy.Fetch:
		e.due.Store(0)
		return gate
	default:
		e.due.Store(0)
		r.stats.refreshes.Add(1)
		u.warm.urgent.add(item.key.Name)
	}
	return health.Hold
}

func (r *refresher) describe(u *upstream, e *entry, now time.Duration) refreshpolicy.Entry {
	role := u.roleOfEntry(e)
	needsCopy := e.mode() == registry.ModeHard && role == refreshpolicy.Unkept && u.wantsCopy(e, now)
	return refreshpolicy.Entry{Role: role, InUse: needsCopy || r.inUse(u, e, now), Doubted: u.doubts(e),
		Unsettled: e.unsettled() && now-e.confirmedAt() <= e.windows.Serve, // later there is no old record to protect
		Watched:   e.watch != nil && e.watch.live(now) && e.mode() == registry.ModeNone}
}
