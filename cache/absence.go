package cache

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// A node that knows all names of a registry need not ask it for any other. It knows them from a list
// that has a watch of its own, see list.go, or else from its watch of all names.
//
// In a cluster, only the owner runs that watch. The other members have a copy of its names, see
// absence.go. Without one they ask the owner, who answers from the watch.

// lacks reports whether the node can prove that a name does not exist. A list that
// may hide names from this node's credentials proves nothing.
func (u *upstream) lacks(name string, now time.Duration) bool {
	proved := u.listLacks(name, now) || u.watchLacks(name, now) || u.ownerLacks(name, now)
	return proved && u.restricted() == nil
}

// provenAbsence returns the index and the verdict of each absence that lacks proves.
func (u *upstream) provenAbsence(now time.Duration) (index uint64, v freshness.Verdict) {
	w := u.whole.Load()
	if cp := u.ownersWatch.proof(now); cp != nil {
		return cp.index, freshness.Verdict{Age: max(now-cp.confirmed, 0), TTL: min(cp.until-now, u.policy.NegativeTTL)}
	}
	if w == nil {
		return u.list.indexNow(), u.listedAbsence(now)
	}
	// Nothing recalls these absences when the watch fails, so clients keep them only briefly.
	return w.reports.index.Load(), freshness.Verdict{Age: max(now-w.lastHeard(), 0), TTL: max(min(w.provesFor(now), u.policy.NegativeTTL), 0)}
}

// provesByWatch reports whether the watch of all names stands in for the watch of a list.
func (u *upstream) provesByWatch() bool { return u.watched() && u.can.WatchAll && !u.can.WatchList }

// watchLacks reports whether this node's watch of all names proves that a name does not exist.
func (u *upstream) watchLacks(name string, now time.Duration) bool {
	w := u.whole.Load()
	return w != nil && w.provesFor(now) >= 0 && w.reports.lack(name, u.list.lastInvalidation.Load())
}

// provesFor returns how much longer the watch proves absences, if it gives no further sign of life.
// A negative time means that it proves none.
func (w *watch) provesFor(now time.Duration) time.Duration {
	if !w.live(now) || w.calledStale.Load() || w.lastError.String() != "" {
		return -1
	}
	return min(w.left(now), w.lastHeard()+w.up.proofLasts(listInterval)-now)
}

// proofLasts returns for how long a sign of life proves absences, if that is at most interval.
func (u *upstream) proofLasts(interval time.Duration) time.Duration {
	lasts := u.freshness.Bounded(interval)
	if u.fellBack.Load() {
		return min(lasts, u.fallbackTTL())
	}
	return lasts
}

// absenceForPeer returns the copy of an absence that this node's watch proves.
func (u *upstream) absenceForPeer(key registry.Key, now time.Duration) (cp registry.Copy, ok bool) {
	_, v := u.provenAbsence(now) // first, since the next sign of life may come with the name
	if !u.watchLacks(key.Name, now) || u.restricted() != nil {
		return cp, false
	}
	return registry.Copy{Entry: registry.Entry{Key: key}, Age: v.Age, Fresh: true, Proved: true}, true
}

// ownersAbsence returns the windows of an absence of this age that the owner has proved. It is as old
// as the owner's last poll, so Policy.NegativeTTL counts from its arrival. nil: this node's settings want a newer one.
func (u *upstream) ownersAbsence(age time.Duration) *freshness.Relay {
	fresh := min(age+u.policy.NegativeTTL, u.proofLasts(listInterval))
	if fresh <= age || !u.watched() {
		return nil
	}
	return &freshness.Relay{Windows: freshness.Windows{Fresh: fresh, Revalidate: fresh, Serve: fresh}, Parent: true}
}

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
	for o := &u.ownersWatch; retry.Sleep(u.ctx, pollPeerEvery) == nil; {
		owner, now := o.promise.Load(), ls.now()
		switch {
		case owner == nil:
			held = nil
		case o.proof(now) != nil && now < renewAt:
			continue
		default:
			cp := ls.copyNames(u, *owner, held)
			if cp == nil {
				continue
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
	list, asOf, ok := ls.opts.Members.FetchList(ctx, owner.id, r)
	cp := &namesCopy{from: owner, asOf: asOf, confirmed: asked - list.Age, until: asked + list.Watched}
	switch {
	case !ok, list.Watched <= 0, !list.Fresh, list.Same && held == nil:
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

// LastAbsence reports whether the registry's last word on a key was that it does not exist, and how old that is. It
// holds for as long as a record would in an outage. A lookup never gives such an absence, because its client can
// ask elsewhere. A handler cannot, and would lose a whole page for a key that is optional.
func (c *Cache) LastAbsence(key registry.Key) (age time.Duration, known bool) {
	u := c.ups.Load().byName[key.Registry]
	if u == nil {
		return 0, false
	}
	now, e := c.now(), c.mem.peek(key)
	if e == nil || e.rec == nil && e.by == nil && e.passed == nil { // at most a failure
		list, age, _ := u.servableList(now)
		return age, list != nil && !list.has(key.Name) && u.restricted() == nil
	}
	c.updateMark(u, e)
	age = now - e.confirmedAt()
	lasts := u.freshness.Windows(freshness.Basis{Directives: &registry.NoWishes}).Serve
	return age, e.rec == nil && e.passed == nil && e.mode() < registry.ModeHard && !u.reshaped(e) && age <= lasts
}
