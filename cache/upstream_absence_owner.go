package cache

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// Only the owner runs the watch of all names, so the other members copy the names that it has reported.
// The owner announces each new name as a change. A copy and the changes since then have every name
// that exists, for as long as the owner keeps its promise to watch.

// An ownersWatch is what a member knows of the watch of all names that another one runs.
type ownersWatch struct {
	promise  atomic.Pointer[promiser] // nil: no other member's watch works or starts
	copiedAt atomic.Int64             // the cache time at which the last copy came that such a watch proves

	mu      sync.RWMutex                 // protects the fields below
	copy    *namesCopy                   // nil: there is none
	changed map[string]registry.Position // by names in lower case, their last changes after the copy
	voided  registry.Position            // a copy from before this position proves nothing
}

// A namesCopy never changes. Its times are cache time.
type namesCopy struct {
	from             promiser
	folded           []string // sorted, and in lower case for the reason that reports.lack gives
	digest           string
	index            uint64 // of its absences
	asOf             registry.Position
	confirmed, until time.Duration
}

// noteInvalidation notes one selector. change says that a watch has seen what it selects.
func (o *ownersWatch) noteInvalidation(s registry.Selector, change bool, at registry.Position) {
	o.mu.Lock()
	defer o.mu.Unlock()
	ofOneName := change && s.ByKey()
	if !ofOneName || o.promise.Load() == nil || len(o.changed) == maxAnnounced {
		o.changed, o.voided = nil, at
		return
	}
	if o.changed == nil {
		o.changed = map[string]registry.Position{}
	}
	o.changed[strings.Clone(strings.ToLower(s.Key.Name))] = at
}

// store replaces the copy by cp, which may be nil.
func (o *ownersWatch) store(cp *namesCopy) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.copy = cp; cp == nil {
		return
	}
	for name, at := range o.changed {
		if at <= cp.asOf {
			delete(o.changed, name)
			o.voided = max(o.voided, at) // the next owner may lack that change
		}
	}
}

// proof returns the copy if it proves absences, and otherwise nil.
func (o *ownersWatch) proof(now time.Duration) *namesCopy {
	if o.promise.Load() == nil {
		return nil
	}
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.proofLocked(now)
}

func (o *ownersWatch) proofLocked(now time.Duration) *namesCopy {
	cp, promise := o.copy, o.promise.Load()
	promised := cp != nil && promise != nil && cp.from == *promise
	if !promised || cp.asOf < o.voided || now > cp.until {
		return nil
	}
	return cp
}

// ownerLacks reports whether the owner's watch proves that a name does not exist.
func (u *upstream) ownerLacks(name string, now time.Duration) bool {
	o := &u.ownersWatch
	if o.promise.Load() == nil {
		return false
	}
	o.mu.RLock()
	defer o.mu.RUnlock()
	cp, lower := o.proofLocked(now), strings.ToLower(name)
	if cp == nil || now > cp.confirmed+u.proofLasts(listInterval) || o.changed[lower] != 0 {
		return false
	}
	_, exists := slices.BinarySearch(cp.folded, lower)
	return !exists
}

// followOwner keeps a copy of the owner's names, until the cache closes or a reload replaces the registry.
func (ls *lists) followOwner(u *upstream) {
	var held *namesCopy
	var renewAt time.Duration
	var unable promiser // a member of release 0.7, which would call the registry for each request
	for o := &u.ownersWatch; retry.Sleep(u.ctx, pollPeerEvery) == nil; {
		owner, now := o.promise.Load(), ls.now()
		switch {
		case owner == nil:
			held = nil
		case *owner == unable, o.proof(now) != nil && now < renewAt:
			continue
		default:
			cp := ls.copyNames(u, *owner, held)
			if cp == nil {
				continue
			}
			if cp.until == 0 {
				unable = *owner
			}
			held, renewAt = cp, now+renewNamesEvery
		}
		o.store(held)
	}
}

// renewNamesEvery bounds how much older an absence is here than on the owner.
const renewNamesEvery = 5 * time.Second

// copyNames asks the owner for its names, which it sends only if they differ from those of held.
// It returns nil if the owner has no proof.
func (ls *lists) copyNames(u *upstream, owner promiser, held *namesCopy) *namesCopy {
	r := duty.ListRequest{Registry: u.Name, Fingerprint: u.fingerprint, Held: forever, Younger: forever, Watches: true, Poll: true}
	if held != nil {
		r.Have = held.digest
	}
	ctx, cancel := context.WithTimeout(u.ctx, listTravels)
	defer cancel()
	asked := ls.now()
	list, asOf, ok := ls.cluster.FetchList(ctx, owner.id, r)
	cp := &namesCopy{from: owner, asOf: asOf, confirmed: asked - list.Age, until: asked + list.Watched}
	switch {
	case ok && list.Watched <= 0:
		return new(namesCopy)
	case !ok, !list.Fresh, list.Same && held == nil:
		return nil
	case list.Same:
		cp.folded, cp.digest, cp.index = held.folded, held.digest, held.index
	default:
		cp.folded, cp.digest = make([]string, len(list.Names)), digest(list.Names...)
		for i, name := range list.Names {
			cp.folded[i] = strings.ToLower(name)
		}
		slices.Sort(cp.folded)
	}
	if !list.Same || u.ownersWatch.mayHaveLostName(cp) {
		cp.index = ls.clock.Next(0)
	}
	return cp
}

// mayHaveLostName reports whether a name may have come and gone between the last copy and cp. Its
// absence needs an index above that of its record.
func (o *ownersWatch) mayHaveLostName(cp *namesCopy) bool {
	o.mu.RLock()
	defer o.mu.RUnlock()
	for name := range o.changed {
		if _, exists := slices.BinarySearch(cp.folded, name); !exists {
			return true
		}
	}
	return o.copy == nil || o.copy.asOf < o.voided
}

// watchedList returns the names of this node's watch for a peer that relies on it, if they prove absences.
func (u *upstream) watchedList(r duty.ListRequest, now time.Duration) (list duty.List, ok bool) {
	w := u.whole.Load()
	if w == nil || !r.Watches || u.restricted() != nil {
		return list, false
	}
	list = duty.List{Fresh: true, Age: max(now-w.lastHeard(), 0), Watched: w.provesFor(now)} // first, since the next sign of life may come with a name
	set := w.reports.names(u.list.lastInvalidation.Load())
	if list.Watched <= 0 || set == nil || !set.fitsPeer() {
		return list, false
	}
	if list.Same = set.digest == r.Have; !list.Same {
		list.Names = set.names
	}
	return list, true
}

// wantsOnlyProof reports whether a request is one of copyNames, for which no other list will do.
func (u *upstream) wantsOnlyProof(r duty.ListRequest) bool { return r.Poll && u.provesByWatch() }
