package cache

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/subscription"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

// Subscribe implements [registry.Engine].
func (c *Cache) Subscribe(spec registry.Subscribe) registry.Subscription {
	scope := scopeOf(&spec, c.ups.Load())
	s := c.subs.Subscribe(spec, scope)

	// The refresher has stopped visiting the entries that nobody wanted.
	us := c.ups.Load()
	for _, name := range s.Names() {
		for _, u := range us.all {
			key := registry.Key{Registry: u.Name, Name: name}
			inScope := scope.Only == nil || scope.Only[u.Name]
			if inScope && !u.merges() && s.MayRead(key) {
				c.refresher.schedule(u, key)
			}
		}
	}
	if spec.Prefix != nil && !spec.Lists {
		for e := range c.mem.all() {
			if u := us.byName[e.key.Registry]; u != nil && e.due.Load() == 0 && s.Follows(e.key) {
				c.refresher.schedule(u, e.key)
			}
		}
	}
	return s
}

// scopeOf returns the registries whose changes concern a subscription.
func scopeOf(spec *registry.Subscribe, us *upstreams) subscription.Scope {
	scope := subscription.Scope{Except: us.aside(spec.Kind)}
	if spec.Registry != "" {
		scope.Only = map[string]bool{spec.Registry: true}
		if u := us.byName[spec.Registry]; u != nil {
			scope.Only[u.Name] = !u.closedTo(spec.Kind)
			for _, part := range u.Of {
				scope.Only[part] = true
			}
		}
	}
	if spec.Reads != nil {
		scope.Merges = us.merges()
		for _, u := range us.all {
			scope.Registries = append(scope.Registries, u.Name)
		}
	}
	return scope
}

// noticeRing is how many notices a client can have missed and still take them.
const noticeRing = 65536

// notices tell the caches of clients what may have changed. All clients read
// the same ring, each from its own place, so a slow one costs no memory. The
// ring also has names that this node does not hold, because a client may.
type notices struct {
	leaves atomic.Pointer[func(ask.News)] // see Cache.Tell
	hidden func(registryName string) bool // see core.isMirror
	// operated says that somebody has followed with Subscribe.Authors. Before that, mirrors take no room in the ring.
	operated atomic.Bool

	run uint64 // distinguishes the tokens of this process from those of others

	mu      sync.Mutex // protects the fields below
	kept    bool       // somebody has followed; before that, nothing is kept
	seq     uint64     // how many notices there were
	since   uint64     // those before it were forgotten
	ring    []registry.Notice
	readers map[*noticeReader]struct{}
}

func newNotices() *notices {
	return &notices{run: rand.Uint64(), readers: map[*noticeReader]struct{}{}}
}

// A noticeReader is one client that follows notices.
type noticeReader struct {
	core    *core
	to      registry.Subscribe
	wake    chan struct{} // holds one value: there is something to take
	next    uint64        // the number of the first notice that was not taken; notices.mu protects it
	resumed bool
}

// Notices returns what happens from now on, or since the token to.Resume, to
// answers that a client with this subscription may hold.
func (c *Cache) Notices(to registry.Subscribe) registry.Notices {
	ns := c.notices
	r := &noticeReader{core: &c.core, to: to, wake: make(chan struct{}, 1)}
	ns.mu.Lock()
	defer ns.mu.Unlock()
	ns.kept = true
	if to.Authors {
		ns.operated.Store(true)
	}
	ns.readers[r] = struct{}{}
	r.next = ns.seq
	run, seq, ok := strings.Cut(to.Resume, "-")
	after, err := strconv.ParseUint(seq, 10, 64)
	if ok && err == nil && run == strconv.FormatUint(ns.run, 16) && after <= ns.seq && !ns.lostLocked(after) {
		r.next, r.resumed = after, true
		r.signal()
	}
	return r
}

// changed tells that a registry has another answer for a key. index is that of
// the new answer, or 0.
func (ns *notices) changed(key registry.Key, index uint64) {
	ns.add(registry.Notice{Selector: registry.Selector{Key: key}, Index: index})
}

func (ns *notices) tellLeaves(n ask.News) {
	if hear := ns.leaves.Load(); hear != nil {
		(*hear)(n)
	}
}

// add tells all clients that follow what n covers.
func (ns *notices) add(n registry.Notice) {
	if n.Mode == registry.ModeNone {
		ns.tellLeaves(ask.News{Key: n.Selector.Key})
	}
	n.OfMirror = ns.hidden(n.Selector.Key.Registry)
	if n.OfMirror && (n.Mode == registry.ModeNone || !ns.operated.Load()) {
		return
	}
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if !ns.kept {
		return
	}
	s := &n.Selector // it may alias the body of a request
	s.Key.Registry, s.Key.Name = strings.Clone(s.Key.Registry), strings.Clone(s.Key.Name)
	s.Tag, s.Prefix = strings.Clone(s.Tag), strings.Clone(s.Prefix)
	if len(ns.ring) < noticeRing {
		ns.ring = append(ns.ring, n)
	} else {
		ns.ring[ns.seq%noticeRing] = n
	}
	ns.seq++
	for r := range ns.readers {
		if r.to.Authors || !n.OfMirror {
			r.signal()
		}
	}
}

// forget drops all notices. Clients that have not taken them start anew.
func (ns *notices) forget() {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	clear(ns.ring)
	ns.since = ns.seq
}

// lostLocked reports whether a notice from a number on is gone.
func (ns *notices) lostLocked(from uint64) bool {
	return from < ns.since || ns.seq-from > uint64(len(ns.ring))
}

// followed reports whether a client has ever followed the notices.
func (ns *notices) followed() bool {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	return ns.kept
}

func (r *noticeReader) signal() {
	select {
	case r.wake <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// Resumed implements [registry.Notices].
func (r *noticeReader) Resumed() bool { return r.resumed }

// Synced implements [registry.Notices].
func (r *noticeReader) Synced() bool { return r.core.synced() }

// Wake implements [registry.Notices].
func (r *noticeReader) Wake() <-chan struct{} { return r.wake }

// Take implements [registry.Notices]. A notice that came several times is
// taken once.
func (r *noticeReader) Take(buf []registry.Notice) (taken []registry.Notice, token string, reset bool) {
	ns, us := r.core.notices, r.core.ups.Load()
	seen := map[registry.Notice]struct{}{}
	ns.mu.Lock()
	defer ns.mu.Unlock()
	reset = ns.lostLocked(r.next)
	if reset {
		r.next = ns.seq
	}
	for ; r.next < ns.seq; r.next++ {
		n := ns.ring[r.next%noticeRing]
		if !r.concerns(us, &n) {
			continue
		}
		if !r.to.Authors {
			n.By = nil
		}
		if r.to.Reads != nil {
			if n.Selector = readable(us, n.Selector, r.to.Reads); n.Selector == (registry.Selector{}) {
				continue
			}
		}
		if _, again := seen[n]; !again {
			seen[n] = struct{}{}
			buf = append(buf, n)
		}
	}
	return buf, fmt.Sprintf("%x-%d", ns.run, ns.seq), reset
}

// concerns reports whether the client may hold something that n covers.
func (r *noticeReader) concerns(us *upstreams, n *registry.Notice) bool {
	s := n.Selector
	if !r.mayHold(s) {
		return false
	}
	if n.OfMirror {
		return r.to.Authors && (r.to.Registry == "" || r.to.Registry == s.Key.Registry)
	}
	from := us.byName[s.Key.Registry]
	if from != nil && from.closedTo(r.to.Kind) {
		return false
	}
	if r.to.Registry == "" {
		return from == nil || from.joins(r.to.Kind)
	}
	asked := us.byName[r.to.Registry]
	return from == nil || from == asked || asked.has(from) || from.has(asked)
}

// mayHold reports whether s covers a name that the client follows.
func (r *noticeReader) mayHold(s registry.Selector) bool {
	switch {
	case s.ByKey():
		return r.to.Prefix != nil && strings.HasPrefix(s.Key.Name, *r.to.Prefix) || slices.Contains(r.to.Names, s.Key.Name)
	case s.Prefix == "":
		return true
	}
	return r.to.Prefix != nil && (strings.HasPrefix(s.Prefix, *r.to.Prefix) || strings.HasPrefix(*r.to.Prefix, s.Prefix)) ||
		slices.ContainsFunc(r.to.Names, func(name string) bool { return strings.HasPrefix(name, s.Prefix) })
}

// readable returns what a client that may read only some names hears of a selector:
// nothing, if that covers none of them. Whatever covers more than one name becomes
// everything, so the client hears of no tag or prefix that it may not know. The
// same holds for the name of a registry.
func readable(us *upstreams, s registry.Selector, may *registry.Reads) registry.Selector {
	from := us.byName[s.Key.Registry]
	for _, u := range us.all {
		if from != nil && from != u && !u.has(from) && !from.has(u) {
			continue
		}
		if !may.ReachIn(u.Kind, u.Name) || s.ByKey() && !may.AllowIn(u.Kind, u.Name, s.Key.Name) || !s.ByKey() && !may.Overlap(u.Name, s.Prefix) {
			continue
		}
		out := registry.Selector{Key: s.Key, All: !s.ByKey()}
		if !may.Reach(s.Key.Registry) {
			out.Key.Registry = ""
		}
		return out
	}
	return registry.Selector{}
}

// Close implements [registry.Notices].
func (r *noticeReader) Close() {
	ns := r.core.notices
	ns.mu.Lock()
	defer ns.mu.Unlock()
	delete(ns.readers, r)
}

// versionLasts is the longest time for which a version stays the same. It bounds
// what no event tells, such as the end of a pause between two tries, or the
// machine's sleep.
const versionLasts = 500 * time.Millisecond

// Version returns a number that changes when any answer or list may have changed,
// or gone stale before the end of its TTL. While it is the same, what was made of
// many fresh answers needs no new lookups. It takes no lock.
func (c *Cache) Version() uint64 {
	now := c.now()
	version := c.mem.changes.Load()
	mix := func(v uint64) { version = version*0x9e3779b97f4a7c15 + v }
	flag := func(set bool) {
		if mix(0); set {
			version++
		}
	}
	mix(uint64(now / versionLasts))
	flag(c.synced())
	for _, u := range c.ups.Load().all {
		flag(u.health.Open())
		if s := u.list.newest.Load(); s != nil {
			_, fresh := u.listAge(s, u.listTTL(), now)
			mix(s.index)
			flag(fresh)
			flag(s.partial)
		}
	}
	return version
}

// MemoryLimit returns how many bytes the cache may hold.
func (c *Cache) MemoryLimit() int { return int(c.mem.limit.Load()) }

// Full reports whether records fill their share of the memory, so that a new one
// evicts another.
func (c *Cache) Full() bool {
	return c.mem.records.WeightedSize() >= c.mem.records.GetMaximum()/10*9
}
