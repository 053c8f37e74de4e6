package kubernetes

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"
)

// A mirror is a copy of the EndpointSlices and Services of a cluster.
type mirror struct {
	mu       sync.RWMutex // protects the fields below, and is held for moments only
	slices   map[string]held
	custom   map[string]held // see customSlices
	services map[string]held
	byName   map[string]*state // the same objects, by the service that they describe
	blind    map[string]bool   // namespaces whose Services cannot be read; "": all
	live     bool              // a watch keeps the copy in step
	began    time.Time         // when a list began that has all of it; zero: not known
	heard    time.Time         // when the API last confirmed the whole copy; zero: not yet
	names    []string          // the names of all services, sorted; nil: they have changed since
}

// A held object was seen in the list with a certain number, or since.
type held struct {
	*object
	list uint64
}

// A state is what the mirror has of one service. It never changes.
type state struct {
	service *object   // nil: there is none, or it cannot be read
	slices  []*object // by name
	custom  []*object // by name; see customSlices
}

func newMirror() *mirror {
	return &mirror{slices: map[string]held{}, custom: map[string]held{}, services: map[string]held{}, byName: map[string]*state{}, blind: map[string]bool{}}
}

// objectsLocked returns the objects of a resource.
func (m *mirror) objectsLocked(r *resource) map[string]held {
	switch {
	case r.plural == services().plural:
		return m.services
	case r.custom:
		return m.custom
	}
	return m.slices
}

// put adds or replaces an object that the given list has, or that has changed
// since. It returns the names of the services that this changes.
func (m *mirror) put(r *resource, o *object, list uint64) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	objects := m.objectsLocked(r)
	old, known := objects[o.name]
	if known && old.sum == o.sum {
		objects[o.name] = held{old.object, list}
		return nil
	}
	objects[o.name] = held{o, list}
	if known && old.service != o.service {
		return append(m.changeLocked(old.object, nil), m.changeLocked(nil, o)...)
	}
	return m.changeLocked(old.object, o)
}

// remove removes an object.
func (m *mirror) remove(r *resource, name string) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.removeLocked(m.objectsLocked(r), name)
}

func (m *mirror) removeLocked(objects map[string]held, name string) []string {
	old, known := objects[name]
	if !known {
		return nil
	}
	delete(objects, name)
	return m.changeLocked(old.object, nil)
}

// sweep removes the objects in a namespace, or in all, that a list does not have.
func (m *mirror) sweep(r *resource, namespace string, list uint64) (changed []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	objects := m.objectsLocked(r)
	for name, o := range objects {
		if o.list < list && (namespace == "" || namespaceOf(name) == namespace) {
			changed = append(changed, m.removeLocked(objects, name)...)
		}
	}
	return changed
}

func namespaceOf(name string) string {
	namespace, _, _ := strings.Cut(name, "/")
	return namespace
}

// changeLocked replaces an object in the state of its service. Either may be nil.
func (m *mirror) changeLocked(old, o *object) []string {
	of := cmp.Or(o, old)
	if of.service == "" {
		return nil
	}
	var next state
	before := m.byName[of.service]
	if before != nil {
		next = *before
	}
	switch {
	case of.isService:
		next.service = o
	case of.custom:
		next.custom = replaced(next.custom, of.name, o)
	default:
		next.slices = replaced(next.slices, of.name, o)
	}
	if m.byName[of.service] = &next; next.service == nil && len(next.slices)+len(next.custom) == 0 {
		delete(m.byName, of.service)
	}
	blind := m.blindLocked(of.service)
	if (before.existing(blind) == nil) != (next.existing(blind) == nil) {
		m.names = nil
	}
	return []string{of.service}
}

// replaced returns a copy of a sorted list, in which o has replaced the object with
// a name. o may be nil.
func replaced(list []*object, name string, o *object) []*object {
	at, found := slices.BinarySearchFunc(list, name, func(s *object, name string) int { return strings.Compare(s.name, name) })
	if list = slices.Clone(list); found {
		list = slices.Delete(list, at, at+1)
	}
	if o != nil {
		list = slices.Insert(list, at, o)
	}
	return list
}

// see says whether the Services of a namespace, or of all, can be read. It
// returns the names of the services that this may change.
func (m *mirror) see(namespace string, can bool) (changed []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.blind[namespace] == !can {
		return nil
	}
	m.blind[namespace], m.names = !can, nil
	for name := range m.byName {
		if namespace == "" || namespaceOf(name) == namespace {
			changed = append(changed, name)
		}
	}
	return changed
}

func (m *mirror) blindLocked(name string) bool { return m.blind[""] || m.blind[namespaceOf(name)] }

// state returns what is known of a service, or nil if there is none.
func (m *mirror) state(name string) *state {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.byName[name].existing(m.blindLocked(name)).merged()
}

// merged returns a state whose slices include the custom ones of its Service. st may
// be nil.
func (st *state) merged() *state {
	if st == nil || st.service == nil || len(st.custom) == 0 {
		return st
	}
	all := slices.Concat(st.slices, st.custom)
	slices.SortStableFunc(all, func(x, y *object) int { return strings.Compare(x.name, y.name) })
	return &state{service: st.service, slices: slices.CompactFunc(all, func(x, y *object) bool { return x.name == y.name })}
}

// existing returns the part of a state that counts, or nil if nothing does. An
// EndpointSlice that goes with its Service does not count without it, because
// Kubernetes is about to delete it.
func (st *state) existing(blind bool) *state {
	if st == nil || len(st.slices) == 0 && st.service == nil {
		return nil
	}
	if blind || st.service != nil || !slices.ContainsFunc(st.slices, (*object).isOwned) {
		return st
	}
	rest := state{slices: slices.DeleteFunc(slices.Clone(st.slices), (*object).isOwned)}
	return rest.existing(true)
}

// list returns the names of all services, sorted. Nobody may change it.
func (m *mirror) list() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.names == nil {
		m.names = make([]string, 0, len(m.byName))
		for name, st := range m.byName {
			if st.existing(m.blindLocked(name)) != nil {
				m.names = append(m.names, name)
			}
		}
		slices.Sort(m.names)
	}
	return m.names
}

// hasServices reports whether the mirror has a Service.
func (m *mirror) hasServices() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return len(m.services) > 0
}

// confirm notes that a watch keeps the copy in step, and that it is as the API
// had it at a time, or newer.
func (m *mirror) confirm(at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.live, m.heard = true, at
}

// stop notes that the watch has ended.
func (m *mirror) stop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.live = false
}

// complete notes that lists which began at a time have filled the copy.
func (m *mirror) complete(began time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.began, m.heard = began, began
}

// age returns how long ago the API confirmed the copy.
func (m *mirror) confirmedAt() time.Time {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.heard
}

// suits reports whether the copy may answer a caller who wants the state since a
// time, or just any that is current. most is the greatest age of the latter.
func (m *mirror) suits(since time.Time, most time.Duration) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if !since.IsZero() {
		return m.began.After(since)
	}
	return (m.live || !m.began.IsZero()) && time.Since(m.heard) <= most
}
