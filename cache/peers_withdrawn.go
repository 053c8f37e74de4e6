package cache

import (
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// namesOfWithdrawn returns this node's names for a request whose withdrawal a peer has seen.
// Members whose settings differ have different names for one request.
func (ps *peers) namesOfWithdrawn(a registry.Ask) (*upstream, []string) {
	u := ps.ups.Load().byName[a.Registry]
	if !u.mayHold(a.Name) {
		return nil, nil
	}
	names := u.naming()
	if names == nil {
		return nil, nil
	}
	return u, names.NamesOf(a.Name, a.Headers)
}

// copyOfWithdrawn answers a question with [registry.Ask.Withdrawn].
func (ps *peers) copyOfWithdrawn(a registry.Ask) (cp registry.Copy, ok bool) {
	_, names := ps.namesOfWithdrawn(a)
	ps.order.Lock() // a flight ends and stores its result under this lock, so one of the two shows
	defer ps.order.Unlock()
	for _, name := range names {
		key := registry.Key{Registry: a.Registry, Name: name}
		e := ps.mem.peek(key)
		if e.record() != nil && !mirror.IsNegative(e.rec) && ps.modeOfLocked(e) < registry.ModeHard {
			return registry.Copy{Entry: registry.Entry{Key: key, Record: e.rec}, Age: ps.now() - e.confirmedAt()}, true
		}
		if f := ps.flights[key]; f != nil {
			cp, ok = registry.Copy{Entry: registry.Entry{Key: key}, Age: ps.now() - f.started}, true
		}
	}
	return cp, ok
}
