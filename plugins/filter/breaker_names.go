package filter

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/registry"
)

const (
	breakerNames = 20   // the common breaker opens after failures for this number of names in a row
	mostSuspects = 1024 // names with a breaker of their own
)

// breakers keep the failures for one name from stopping the calls for others. With
// its first failure, a name gets a breaker of its own, which decides about it from
// then on. The common breaker decides about all other names. So that one opens only
// if the guest fails for many names, and then keeps further names from costing
// their failures.
type breakers struct {
	common   breaker
	suspects atomic.Pointer[map[registry.Key]*breaker] // nil: none; a change makes a copy, so that calls need no lock
	changing sync.Mutex                                // held during a change of suspects
}

func (bs *breakers) all() map[registry.Key]*breaker {
	if m := bs.suspects.Load(); m != nil {
		return *m
	}
	return nil
}

// of returns the breaker that decides about a name.
func (bs *breakers) of(key registry.Key) *breaker {
	if m := bs.suspects.Load(); m != nil {
		if b := (*m)[key]; b != nil {
			return b
		}
	}
	return &bs.common
}

// failed reports that a call has failed which b allowed. calls returns the number
// of calls for all names. It returns the breaker that has opened, or nil.
func (bs *breakers) failed(b *breaker, key registry.Key, trial bool, calls func() uint64) (opened *breaker) {
	if b == &bs.common {
		own, isNew := bs.suspect(key)
		if own != nil && !isNew { // many calls for one name were under way, and they count as one
			b.abstained(trial)
		} else if b.failed(calls(), breakerNames, trial) {
			opened = b
		}
		if b, trial = own, false; own == nil {
			return opened
		}
	}
	if b.failed(b.made.Add(1), breakerRow, trial) {
		return b
	}
	return opened
}

// suspect gives a name a breaker of its own. It returns nil if too many have one.
func (bs *breakers) suspect(key registry.Key) (b *breaker, isNew bool) {
	bs.changing.Lock()
	defer bs.changing.Unlock()
	old := bs.all()
	if old[key] != nil || len(old) >= mostSuspects {
		return old[key], false
	}
	next := map[registry.Key]*breaker{key: {}}
	maps.Copy(next, old)
	bs.suspects.Store(&next)
	return next[key], true
}

// forget resets the breakers that have seen no failure for long. Otherwise a
// service that is gone would keep the node degraded.
func (bs *breakers) forget() {
	if bs.common.opened.Load() && bs.common.quiet() {
		bs.common.succeeded(true)
	}
	bs.changing.Lock()
	defer bs.changing.Unlock()
	next := maps.Clone(bs.all())
	maps.DeleteFunc(next, func(_ registry.Key, b *breaker) bool { return b.quiet() })
	if len(next) == 0 {
		bs.suspects.Store(nil)
		return
	}
	bs.suspects.Store(&next)
}

// state returns the worst state of all breakers, and the sorted names whose own
// breaker is not closed. If the common breaker is not closed, there are no names.
func (bs *breakers) state() (state string, names []string) {
	if state = bs.common.state(); state != "closed" {
		return state, nil
	}
	for key, b := range bs.all() {
		if its := b.state(); its != "closed" {
			names = append(names, key.Name)
			if state != "open" {
				state = its
			}
		}
	}
	slices.Sort(names)
	return state, slices.Compact(names)
}
