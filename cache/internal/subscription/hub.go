// Package subscription wakes the clients that follow names. It is publish and
// subscribe with coalescing: a [Subscriber] collects the names that changed, not
// the changes, so a slow client holds up nobody and costs bounded memory.
//
// The [Hub] keeps the keys of the newest changes in a ring buffer. A client that
// reconnects with a resume token gets what it missed from there.
package subscription

import (
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/registry"
)

// ringSize is how many changes a subscriber can have missed and still resume.
const ringSize = 65536

// A Hub passes changes to subscribers. It is safe for concurrent use. Functions
// that are passed to it may run under its lock, and must not call it.
type Hub struct {
	hidden func(registryName string) bool
	onList atomic.Pointer[func(registryName string)]
	id     uint64 // distinguishes the resume tokens of this hub from those of others

	mu        sync.Mutex     // protects the fields below, and what is pending for each subscriber
	seq       uint64         // how many changes there were
	lastReset uint64         // the number of the newest change that concerned all names; nobody can resume from before it
	ring      []registry.Key // the keys of the newest changes; change n is at n modulo ringSize
	byName    map[string]subscribers
	prefixes  subscribers
	lists     subscribers
}

type subscribers map[*Subscriber]struct{}

// NewHub returns a hub without subscribers. hidden reports whether changes in a
// registry must be kept from all of them.
func NewHub(hidden func(registryName string) bool) *Hub {
	return &Hub{hidden: hidden, id: rand.Uint64(), byName: map[string]subscribers{}, prefixes: subscribers{}, lists: subscribers{}}
}

// Subscribe adds a subscriber. The caller must close it.
func (h *Hub) Subscribe(spec registry.Subscribe, scope Scope) *Subscriber {
	s := newSubscriber(h, spec, scope)
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, name := range s.spec.Names {
		if h.byName[name] == nil {
			h.byName[name] = subscribers{}
		}
		h.byName[name][s] = struct{}{}
	}
	switch {
	case spec.Lists:
		h.lists[s] = struct{}{}
	case spec.Prefix != nil:
		h.prefixes[s] = struct{}{}
	}
	s.resumed = h.resumeLocked(s)
	return s
}

func (h *Hub) remove(s *Subscriber) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, name := range s.spec.Names {
		delete(h.byName[name], s)
		if len(h.byName[name]) == 0 {
			delete(h.byName, name)
		}
	}
	delete(h.prefixes, s)
	delete(h.lists, s)
}

// tokenLocked returns the token with which a client resumes after all changes so
// far.
func (h *Hub) tokenLocked() string { return fmt.Sprintf("%x-%d", h.id, h.seq) }

// resumeLocked makes the names pending that changed since the subscriber's token.
// It returns false if the token is of another hub, or the ring cannot tell which
// names changed.
func (h *Hub) resumeLocked(s *Subscriber) bool {
	id, seq, _ := strings.Cut(s.spec.Resume, "-")
	after, err := strconv.ParseUint(seq, 10, 64)
	if err != nil || id != strconv.FormatUint(h.id, 16) {
		return false
	}
	if oldest := max(h.lastReset, h.seq-uint64(len(h.ring))); after < oldest || after > h.seq {
		return false
	}
	for n := after; n < h.seq; n++ {
		if k := h.ring[n%ringSize]; s.Follows(k) {
			s.addLocked(k.Name)
		}
	}
	return true
}

// recordLocked adds a change to the ring.
func (h *Hub) recordLocked(k registry.Key) {
	if len(h.ring) < ringSize {
		h.ring = append(h.ring, k)
	} else {
		h.ring[h.seq%ringSize] = k
	}
	h.seq++
}

// Notify tells the subscribers that follow a key that its answer has changed.
func (h *Hub) Notify(k registry.Key) {
	if h.hidden(k.Registry) {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.recordLocked(k)
	for s := range h.byName[k.Name] {
		if s.sees(k) {
			s.addLocked(k.Name)
		}
	}
	h.notifyPrefixesLocked(k)
}

// NotifyCovered makes subscribers look again at those of their single names for
// which covers returns true. covers also gets the subscriber's [Scope.Only].
func (h *Hub) NotifyCovered(covers func(only map[string]bool, name string) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for name, set := range h.byName {
		for s := range set {
			if covers(s.scope.Only, name) {
				s.addLocked(name)
			}
		}
	}
}

// NotifyPrefixes makes the subscribers of prefixes look again at the keys that they
// follow. If there is no such subscriber, it does not iterate over keys.
func (h *Hub) NotifyPrefixes(keys iter.Seq[registry.Key]) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.prefixes) == 0 {
		return
	}
	for k := range keys {
		h.notifyPrefixesLocked(k)
	}
}

func (h *Hub) notifyPrefixesLocked(k registry.Key) {
	for s := range h.prefixes {
		if s.Follows(k) {
			s.addLocked(k.Name)
		}
	}
}

// OnList sets a function that [Hub.NotifyList] calls.
func (h *Hub) OnList(f func(registryName string)) { h.onList.Store(&f) }

// NotifyList tells the subscribers of lists that a registry's list of names has
// changed. It also wakes the subscribers of prefixes, with nothing pending, because
// a view of several registries follows all names and may take some from this list.
func (h *Hub) NotifyList(registryName string) {
	if f := h.onList.Load(); f != nil {
		(*f)(registryName)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, set := range []subscribers{h.lists, h.prefixes} {
		for s := range set {
			if s.inScope(registryName) {
				s.signal()
			}
		}
	}
}

// NotifyAll makes all subscribers look again at everything. Tokens from before do
// not resume.
func (h *Hub) NotifyAll() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.recordLocked(registry.Key{})
	h.lastReset = h.seq
	for name, set := range h.byName {
		for s := range set {
			s.addLocked(name)
		}
	}
	for s := range h.prefixes {
		s.reset = true
		s.signal()
	}
	for s := range h.lists {
		s.signal()
	}
}

// Follows reports whether a subscriber follows the key.
func (h *Hub) Follows(k registry.Key) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for s := range h.byName[k.Name] {
		if s.sees(k) {
			return true
		}
	}
	for s := range h.prefixes {
		if s.Follows(k) {
			return true
		}
	}
	return false
}

// FollowsName reports whether a subscriber follows the name itself, and not only a
// prefix of it.
func (h *Hub) FollowsName(name string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.byName[name]) > 0
}

// FollowsLists reports whether a subscriber waits for names that appear or vanish.
func (h *Hub) FollowsLists() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.lists)+len(h.prefixes) > 0
}

// FollowsListOf is [Hub.FollowsLists] for the names of one registry, which are of that kind.
func (h *Hub) FollowsListOf(registryName string, kind registry.Kind) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, set := range []subscribers{h.lists, h.prefixes} {
		for s := range set {
			if s.inScope(registryName) && (s.spec.Kind == "" || s.spec.Kind == kind) {
				return true
			}
		}
	}
	return false
}

// Names returns the single names that subscribers follow, in no order.
func (h *Hub) Names() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Keys(h.byName))
}

// Count returns how many subscribers follow something.
func (h *Hub) Count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := subscribers{}
	for _, set := range h.byName {
		maps.Copy(all, set)
	}
	maps.Copy(all, h.prefixes)
	maps.Copy(all, h.lists)
	return len(all)
}
