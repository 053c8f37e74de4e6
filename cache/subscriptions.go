package cache

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/fleet/ask"
	"github.com/edgecache/edgecache/registry"
)

const (
	// ringSize is how many changes a subscription can have missed and still
	// resume.
	ringSize = 65536
	// maxPending bounds the names that a subscription has pending. If there are
	// more, the client is told to start anew.
	maxPending = 65536
)

// subscriptions wake the clients that follow names. For each client they gather
// the names that changed, and not the changes themselves.
type subscriptions struct {
	hidden func(registryName string) bool // see core.isMirror
	leaves atomic.Pointer[func(ask.News)] // see Cache.Tell

	run uint64 // distinguishes the resume tokens of this process from those of others

	mu       sync.Mutex     // protects the fields below and the pending names of all subscriptions
	seq      uint64         // how many changes there were
	since    uint64         // the number of the newest change that concerned more than one name; nobody can resume from before it
	ring     []registry.Key // the keys of the newest changes; change n is at n modulo ringSize
	byName   map[string]map[*subscription]struct{}
	prefixes map[*subscription]struct{}
	lists    map[*subscription]struct{}
}

func newSubscriptions() *subscriptions {
	return &subscriptions{run: rand.Uint64(), byName: map[string]map[*subscription]struct{}{},
		prefixes: map[*subscription]struct{}{}, lists: map[*subscription]struct{}{}}
}

type subscription struct {
	subs    *subscriptions
	spec    registry.Subscribe
	parts   map[string]bool     // registries whose changes count; nil: all but those in aside
	aside   map[string]bool     // registries that must be asked for, see upstream.joins
	merges  map[string][]string // by registry: those that unite it with others; only if the client may read just some names
	wake    chan struct{}       // holds one value: something is pending
	resumed bool

	pending map[string]struct{}
	reset   bool
}

// Subscribe implements [registry.Engine].
func (c *Cache) Subscribe(spec registry.Subscribe) registry.Subscription {
	s := &subscription{subs: c.subs, spec: spec, wake: make(chan struct{}, 1), pending: map[string]struct{}{}}
	if spec.Registry != "" {
		s.parts = map[string]bool{spec.Registry: true}
		if u := c.ups.Load().byName[spec.Registry]; u != nil {
			s.parts[u.Name] = !u.closedTo(spec.Kind)
			for _, part := range u.Of {
				s.parts[part] = true
			}
		}
	}
	us := c.ups.Load()
	s.aside = us.aside(spec.Kind)
	if spec.Reads != nil {
		s.merges = us.merges()
		s.spec.Names = slices.DeleteFunc(slices.Clone(spec.Names), func(name string) bool {
			return !slices.ContainsFunc(us.all, func(u *upstream) bool { return s.counts(registry.Key{Registry: u.Name, Name: name}) })
		})
	}
	c.subs.add(s)
	c.scheduleFollowed(s)
	return s
}

// scheduleFollowed has the refresher visit the entries that a new subscription
// follows. It had stopped visiting those that nobody wanted.
func (c *Cache) scheduleFollowed(s *subscription) {
	us := c.ups.Load()
	for _, name := range s.spec.Names {
		for _, u := range us.all {
			key := registry.Key{Registry: u.Name, Name: name}
			if !u.merges() && (s.parts == nil || s.parts[u.Name]) && s.reads(key) {
				c.refresher.schedule(u, key)
			}
		}
	}
	if s.spec.Prefix == nil || s.spec.Lists {
		return
	}
	for e := range c.mem.all() {
		if u := us.byName[e.key.Registry]; u != nil && e.due.Load() == 0 && s.follows(e.key) {
			c.refresher.schedule(u, e.key)
		}
	}
}

func (ss *subscriptions) add(s *subscription) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, n := range s.spec.Names {
		set := ss.byName[n]
		if set == nil {
			set = map[*subscription]struct{}{}
			ss.byName[n] = set
		}
		set[s] = struct{}{}
	}
	switch {
	case s.spec.Lists:
		ss.lists[s] = struct{}{}
	case s.spec.Prefix != nil:
		ss.prefixes[s] = struct{}{}
	}
	s.resumed = s.resumeLocked()
}

// resumeLocked makes the names pending that changed since the client's token.
// It returns false if the ring no longer has all of these changes, or the token
// is of another process.
func (s *subscription) resumeLocked() bool {
	run, seq, ok := strings.Cut(s.spec.Resume, "-")
	after, err := strconv.ParseUint(seq, 10, 64)
	ss := s.subs
	if !ok || err != nil || run != strconv.FormatUint(ss.run, 16) || after > ss.seq || after < ss.since || ss.seq-after > uint64(len(ss.ring)) {
		return false
	}
	for n := after; n < ss.seq; n++ {
		k := ss.ring[n%ringSize]
		if s.follows(k) {
			s.addLocked(k.Name)
		}
	}
	return true
}

func (s *subscription) addLocked(name string) {
	if len(s.pending) >= maxPending {
		s.reset = true
		clear(s.pending)
	} else if !s.reset {
		s.pending[name] = struct{}{}
	}
	s.signal()
}

func (s *subscription) signal() {
	select {
	case s.wake <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// recordLocked adds a change to the ring.
func (ss *subscriptions) recordLocked(k registry.Key) {
	if len(ss.ring) < ringSize {
		ss.ring = append(ss.ring, k)
	} else {
		ss.ring[ss.seq%ringSize] = k
	}
	ss.seq++
}

// notify tells the clients that follow a key that its answer has changed.
func (ss *subscriptions) notify(k registry.Key) {
	if ss.hidden(k.Registry) {
		return
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.recordLocked(k)
	for s := range ss.byName[k.Name] {
		if s.counts(k) {
			s.addLocked(k.Name)
		}
	}
	for s := range ss.prefixes {
		if s.follows(k) {
			s.addLocked(k.Name)
		}
	}
}

// notifyList tells the clients that follow lists of names that the list of a
// registry has changed.
func (ss *subscriptions) notifyList(registryName string) {
	if hear := ss.leaves.Load(); hear != nil {
		(*hear)(ask.News{Key: registry.Key{Registry: registryName}, List: true})
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for s := range ss.lists {
		if s.within(registryName) {
			s.signal()
		}
	}
}

// notifyAll makes all clients look again, because another registry may answer
// now.
func (ss *subscriptions) notifyAll() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.recordLocked(registry.Key{})
	ss.since = ss.seq
	for name, set := range ss.byName {
		for s := range set {
			s.addLocked(name)
		}
	}
	for s := range ss.prefixes {
		s.reset = true
		s.signal()
	}
	for s := range ss.lists {
		s.signal()
	}
}

// notifyCovered makes the clients look again that follow a name which an
// invalidation covers. covers is called with the name, and with the registries
// whose changes count for the client, or nil if all do.
func (ss *subscriptions) notifyCovered(covers func(parts map[string]bool, name string) bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for name, set := range ss.byName {
		for s := range set {
			if covers(s.parts, name) {
				s.addLocked(name)
			}
		}
	}
}

// notifyHeld makes the clients look again that follow a prefix of one of the
// keys.
func (ss *subscriptions) notifyHeld(keys iter.Seq[registry.Key]) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if len(ss.prefixes) == 0 {
		return
	}
	for k := range keys {
		for s := range ss.prefixes {
			if s.follows(k) {
				s.addLocked(k.Name)
			}
		}
	}
}

// follows reports whether a client follows the key.
func (ss *subscriptions) follows(k registry.Key) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for s := range ss.byName[k.Name] {
		if s.counts(k) {
			return true
		}
	}
	for s := range ss.prefixes {
		if s.follows(k) {
			return true
		}
	}
	return false
}

func (ss *subscriptions) count() int {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	all := map[*subscription]struct{}{}
	for _, set := range ss.byName {
		for s := range set {
			all[s] = struct{}{}
		}
	}
	for s := range ss.prefixes {
		all[s] = struct{}{}
	}
	for s := range ss.lists {
		all[s] = struct{}{}
	}
	return len(all)
}

// Resumed implements [registry.Subscription].
func (s *subscription) Resumed() bool { return s.resumed }

// Wake implements [registry.Subscription].
func (s *subscription) Wake() <-chan struct{} { return s.wake }

// Take implements [registry.Subscription].
func (s *subscription) Take(buf []string) (names []string, token string, reset bool) {
	ss := s.subs
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for n := range s.pending {
		buf = append(buf, n)
	}
	clear(s.pending)
	reset, s.reset = s.reset, false
	return buf, fmt.Sprintf("%x-%d", ss.run, ss.seq), reset
}

// Close implements [registry.Subscription].
func (s *subscription) Close() {
	ss := s.subs
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, n := range s.spec.Names {
		delete(ss.byName[n], s)
		if len(ss.byName[n]) == 0 {
			delete(ss.byName, n)
		}
	}
	delete(ss.prefixes, s)
	delete(ss.lists, s)
}
