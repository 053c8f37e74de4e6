package subscription

import (
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// maxPending bounds the names that a subscriber has pending. If there are more,
// the client is told to start anew.
const maxPending = 65536

// A Scope says in which registries changes concern a subscriber.
type Scope struct {
	Only   map[string]bool // nil: all registries but those in Except
	Except map[string]bool

	// These two are needed only for a client that may read just some names.
	Registries []string            // all that there are
	Merges     map[string][]string // by registry, the merges that it is a part of
}

// A Subscriber is one client's subscription. It implements
// [registry.Subscription].
type Subscriber struct {
	hub     *Hub
	spec    registry.Subscribe
	scope   Scope
	wake    chan struct{} // holds one value: something is pending
	resumed bool

	// The hub's mutex protects these two.
	pending map[string]struct{}
	reset   bool
}

// newSubscriber drops the names that the client may read in no registry, so that
// it hears nothing of them.
func newSubscriber(h *Hub, spec registry.Subscribe, scope Scope) *Subscriber {
	s := &Subscriber{hub: h, spec: spec, scope: scope, wake: make(chan struct{}, 1), pending: map[string]struct{}{}}
	if spec.Reads != nil {
		s.spec.Names = slices.DeleteFunc(slices.Clone(spec.Names), func(name string) bool {
			return !slices.ContainsFunc(scope.Registries, func(in string) bool { return s.sees(registry.Key{Registry: in, Name: name}) })
		})
	}
	return s
}

// Resumed implements [registry.Subscription].
func (s *Subscriber) Resumed() bool { return s.resumed }

// Wake implements [registry.Subscription].
func (s *Subscriber) Wake() <-chan struct{} { return s.wake }

// Take implements [registry.Subscription].
func (s *Subscriber) Take(buf []string) (names []string, token string, reset bool) {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	for name := range s.pending {
		buf = append(buf, name)
	}
	clear(s.pending)
	reset, s.reset = s.reset, false
	return buf, s.hub.tokenLocked(), reset
}

// Pending returns how many names Take would return.
func (s *Subscriber) Pending() int {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	return len(s.pending)
}

// Close implements [registry.Subscription].
func (s *Subscriber) Close() { s.hub.remove(s) }

// Names returns the single names that the subscriber follows. The caller must not
// change them.
func (s *Subscriber) Names() []string { return s.spec.Names }

// Follows reports whether the subscriber is told of changes of a key.
func (s *Subscriber) Follows(k registry.Key) bool {
	if !s.sees(k) {
		return false
	}
	return s.spec.Prefix != nil && strings.HasPrefix(k.Name, *s.spec.Prefix) || slices.Contains(s.spec.Names, k.Name)
}

// MayRead reports whether the client may read a key, directly or through a merge.
func (s *Subscriber) MayRead(k registry.Key) bool {
	may := s.spec.Reads
	return may.Allow(k.Registry, k.Name) ||
		slices.ContainsFunc(s.scope.Merges[k.Registry], func(merge string) bool { return may.Allow(merge, k.Name) })
}

// sees reports whether changes of a key concern the subscriber, if it follows the
// name.
func (s *Subscriber) sees(k registry.Key) bool { return s.inScope(k.Registry) && s.MayRead(k) }

func (s *Subscriber) inScope(registryName string) bool {
	switch {
	case s.hub.hidden(registryName):
		return false
	case s.scope.Only != nil:
		return s.scope.Only[registryName]
	}
	return !s.scope.Except[registryName]
}

func (s *Subscriber) addLocked(name string) {
	if len(s.pending) >= maxPending {
		s.reset = true
		clear(s.pending)
	} else if !s.reset {
		s.pending[name] = struct{}{}
	}
	s.signal()
}

func (s *Subscriber) signal() {
	select {
	case s.wake <- struct{}{}:
	default: // a wake-up is pending already
	}
}
