package cache

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// An upstream decides when its list of names is fresh, and when it is proved that a name does not exist.

// lists reports whether the registry has a list. A plugin may know that only once it is asked.
func (u *upstream) lists() bool { return u.can.List && !u.list.declined.Load() }

// listsByWatch reports whether the list is the state of the watch of all names. It then costs
// nothing on the node that runs the watch, and a download of the whole registry on any other.
func (u *upstream) listsByWatch() bool {
	source, ok := u.Source.(interface{ ListsByWatch() bool })
	return ok && source.ListsByWatch()
}

// restricted returns why the list may lack names that exist, or nil.
func (u *upstream) restricted() error {
	if l, ok := u.Source.(registry.RestrictedLister); ok {
		return l.Restricted()
	}
	return nil
}

// restriction returns that reason if it is a fault, or "".
func (u *upstream) restriction() string {
	if err := u.restricted(); err != nil && !errors.Is(err, registry.ErrWithheld) {
		return health.Clip(err.Error())
	}
	return ""
}

// noteSighting notes if e is the record of a name that the list lacks.
func (u *upstream) noteSighting(e *entry) {
	if !u.can.List || e.rec == nil {
		return
	}
	at := e.confirmedAt()
	if s := u.list.newest.Load(); s == nil || s.confirmed < at && !s.has(e.key.Name) {
		u.list.missed.Store(&sighting{name: e.key.Name, at: at})
	}
}

// listsTags reports whether the registry's list gives the tags of its services. Without
// a watch, nothing would tell waiting clients of new tags.
func (u *upstream) listsTags() bool { return u.tags.source != nil && u.Watch }

// servableList returns the newest list, or nil if there is none or it is too old.
func (u *upstream) servableList(now time.Duration) (s *nameSnapshot, age time.Duration, fresh bool) {
	if s = u.list.newest.Load(); s == nil {
		return nil, 0, false
	}
	age, fresh = u.listAge(s, u.listTTL(), now)
	if !fresh && age > u.freshness.Windows(freshness.Basis{Directives: &registry.NoWishes}).Serve {
		return nil, 0, false
	}
	return s, age, fresh
}

// listAge returns how old a list is, and whether it is fresh.
func (u *upstream) listAge(s *nameSnapshot, ttl, now time.Duration) (time.Duration, bool) {
	l := &u.list
	age, watched, sound := max(now-l.confirmedAt(s), 0), u.listLeft(now) >= 0, !s.restored
	if s.copy != nil {
		watched, sound = now < s.copy.watchedUntil, s.copy.fresh
	}
	if sound && !watched && u.listsByWatch() {
		if list, ok := u.watchedList(ownership.ListRequest{Have: s.digest, Watches: true}, now); ok && list.Same {
			age, watched = min(age, list.Age), true
		}
	}
	if u.parentSource != nil && s.copy != nil { // a leaf starts no TTL
		ttl, sound = -1, sound && s.copy.news == u.parentSource.news.Load()
	}
	inTime := watched || age <= ttl && !l.misses(s)
	young := inTime && age == u.freshness.Bounded(age)
	return age, young && sound && l.current()
}

// listTTL returns how long the registry's list of names is fresh without a watch.
func (u *upstream) listTTL() time.Duration {
	l := &u.list
	unfollowed := u.lapsedFeed.Load() != nil || u.fellBack.Load()
	watchBroken := l.doubted.Load() || l.lastError.String() != "" && !u.can.Local
	if unfollowed || watchBroken {
		return u.freshness.Bounded(min(u.policy.TTL, u.fallbackTTL()))
	}
	return u.freshness.Bounded(u.policy.TTL)
}

// ownList returns the list that the registry has given to this node. One that is
// too long for a peer counts as none.
func (u *upstream) ownList(r ownership.ListRequest, now time.Duration) (list ownership.List, ok bool) {
	s := u.list.listed()
	if s == nil || s.copy != nil {
		return list, false
	}
	if !s.fitsPeer() {
		return list, false
	}
	list = ownership.List{Same: s.digest == r.Have, Partial: s.partial, Watched: max(u.listLeft(now), 0)}
	var tags map[string][]string
	if listed := u.tags.in(s); r.HaveTags != 0 && listed != nil && listed.digest != 0 {
		tags, list.TagsDigest, list.Revision = listed.of, listed.digest, listed.revision
		list.Same = list.Same && listed.digest == r.HaveTags
	}
	if !list.Same {
		list.Names, list.Tags = s.names, tags
	}
	list.Age, list.Fresh = u.listAge(s, u.listTTL(), now)
	if u.list.newest.Load() != s { // the age may be that of the newer list
		return u.ownList(r, now)
	}
	return list, true
}

// undoneBy reports whether a peer's list has other names or tags than s and may be older:
// the registry confirmed it earlier, or the peer lacks an invalidation that came
// before s.
func (u *upstream) undoneBy(s *nameSnapshot, names []string, tags *tagSnapshot, confirmed time.Duration, asOf registry.Position) bool {
	l := &u.list
	if s == nil || s.restored {
		return false
	}
	held := u.tags.in(s)
	bothTagged := tags != nil && held != nil
	retagged := bothTagged && (tags.digest != held.digest || tags.revision != held.revision)
	if !retagged && slices.Equal(s.names, names) {
		return false
	}
	return confirmed < l.confirmedAt(s) || asOf < min(l.listedAsOf.Load(), l.lastInvalidation.Load())
}

// listStandsIn is standsIn for the list of names.
func (u *upstream) listStandsIn(now time.Duration) bool {
	s := u.list.newest.Load()
	return s != nil && s.reshaped && u.seemsDown(now)
}

// oneSpellingEach sorts names from memory. If the registry ignores case, it leaves one spelling of
// each: that of the list, if there is one.
func (u *upstream) oneSpellingEach(names []string) []string {
	slices.Sort(names)
	if !u.can.FoldCase {
		return names
	}
	chosen := map[string]string{}
	for _, name := range slices.Backward(names) {
		chosen[strings.ToLower(name)] = name
	}
	if list := u.list.newest.Load(); list != nil {
		for _, name := range list.names {
			if lower := strings.ToLower(name); chosen[lower] != "" {
				chosen[lower] = name
			}
		}
	}
	return slices.Sorted(maps.Values(chosen))
}

// A node that knows all names of a registry need not ask it for any other. It knows them from a list that has
// a watch of its own, or else from its watch of all names.
//
// In a cluster, only the owner runs that watch. The other members have a copy of its names, see [ownersWatch].
// Without one they ask the owner, who answers from the watch.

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

// ownerLacks reports whether the owner's watch proves that a name does not exist.
func (u *upstream) ownerLacks(name string, now time.Duration) bool {
	o := &u.ownersWatch
	if o.lease.Load() == nil {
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

// watchedList returns the names of this node's watch for a peer that relies on it, if they prove absences.
func (u *upstream) watchedList(r ownership.ListRequest, now time.Duration) (list ownership.List, ok bool) {
	w := u.whole.Load()
	if w == nil || !r.Watches || u.restricted() != nil {
		return list, false
	}
	list = ownership.List{Fresh: true, Age: max(now-w.lastHeard(), 0), Watched: w.provesFor(now)} // first, since the next sign of life may come with a name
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
func (u *upstream) wantsOnlyProof(r ownership.ListRequest) bool { return r.Poll && u.provesByWatch() }

// The watch of a list may hang without knowing it. So it stops counting as soon as anything else shows that
// the registry may have changed unseen. After the registry was down, the list proves no absence until its
// watch gives a new sign of life. While freshness is shortened, it proves one only for Policy.FallbackTTL
// after each sign of life.

// listLeft returns how much longer the watch confirms the list, if it gives no
// further sign of life. A negative time means that it confirms nothing.
func (u *upstream) listLeft(now time.Duration) time.Duration {
	l := &u.list
	if !l.live.Load() || l.doubted.Load() {
		return -1
	}
	return time.Duration(l.heardAt.Load()) + u.proofLasts(l.interval) - now
}

// provingList returns the list if it is complete and a watch confirms it, be it that of a leaf's
// member. Otherwise it returns nil.
func (u *upstream) provingList(now time.Duration) *nameSnapshot {
	watched := u.parentSource != nil || u.listLeft(now) >= 0
	if !watched || !u.list.current() {
		return nil
	}
	switch s := u.list.newest.Load(); {
	case s == nil || s.partial:
	case u.parentSource != nil && u.parentSource.vouchesFor(s.copy, now), u.parentSource == nil && s.copy == nil:
		return s
	}
	return nil
}

// listLacks reports whether such a list lacks a name.
func (u *upstream) listLacks(name string, now time.Duration) bool {
	s := u.provingList(now)
	return s != nil && !s.has(name)
}

// listedAbsence returns the verdict on an absence that the list proves.
func (u *upstream) listedAbsence(now time.Duration) freshness.Verdict {
	if s := u.list.newest.Load(); u.parentSource != nil && s != nil && s.copy != nil {
		return freshness.Verdict{Age: max(now-s.confirmed, 0), TTL: max(s.copy.provesUntil-now, 0)}
	}
	return freshness.Verdict{Age: max(now-time.Duration(u.list.heardAt.Load()), 0), TTL: max(u.listLeft(now), 0)}
}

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
