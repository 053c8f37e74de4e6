package cache

import (
	"bytes"
	"cmp"
	"errors"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// An upstream gathers the facts of its entries and replies, and says what its policy makes of them. Package
// freshness decides what follows from the facts.

// freshnessPolicy returns the settings of a registry as package freshness takes them.
func (u *upstream) freshnessPolicy() freshness.Policy {
	p, o := &u.policy, &u.Overrides
	return freshness.Policy{
		TTL:                  freshness.Setting{Value: p.TTL, Fixed: o.TTL != nil},
		StaleWhileRevalidate: freshness.Setting{Value: p.StaleWhileRevalidate, Fixed: o.StaleWhileRevalidate != nil},
		StaleIfError:         freshness.Setting{Value: p.StaleIfError, Fixed: o.StaleIfError != nil},
		NegativeTTL:          p.NegativeTTL,
		FallbackTTL:          u.fallbackTTL(),
		HTTP:                 u.can.Exact,
	}
}

// jitterOf returns the share by which the TTL of a name is shorter. It differs between
// names and between nodes, but no reload or restart changes it.
func (u *upstream) jitterOf(name string) float64 {
	return float64(u.policy.Jitter) * float64(mixText(u.jitterSeed, name)>>11) / (1 << 53)
}

// basisOf returns the facts from which the windows of an entry follow.
func (u *upstream) basisOf(e *entry) freshness.Basis {
	b := freshness.Basis{Relay: e.relay, Jitter: u.jitterOf(e.key.Name),
		Unfollowed: e.flags.Load()&unfollowed != 0, Provisional: e.provisional > 0, Cutoff: e.cutoff, Spare: e.flags.Load()&spare != 0}
	if e.rec != nil {
		b.Directives = &e.rec.Wishes
	}
	return b
}

// awaitsFeed reports whether e is a response from disk whose feed is not alive. That may
// have been so since before the restart, so it counts at once, but only while it lasts.
func (u *upstream) awaitsFeed(e *entry) bool { return u.can.Exact && e.disk && u.feedDown.Load() }

// presentBasis is basisOf with what only holds for the moment.
func (u *upstream) presentBasis(e *entry) freshness.Basis {
	b := u.basisOf(e)
	b.Unfollowed = b.Unfollowed || u.awaitsFeed(e)
	return b
}

// setWindows must follow each change of the basis of e, which must be unpublished.
func (u *upstream) setWindows(e *entry) { e.windows = u.freshness.Windows(u.basisOf(e)) }

// ttlOf returns the TTL that e has, or would have if it were no spare copy.
func (u *upstream) ttlOf(e *entry) time.Duration {
	b := u.basisOf(e)
	b.Spare = false
	return u.freshness.Windows(b).Fresh
}

// basisOfReply returns the basis of a reply that has or confirms rec, which is nil for
// an absence.
func (u *upstream) basisOfReply(name string, r *reply, rec *registry.Record) freshness.Basis {
	b := freshness.Basis{Relay: r.relay(), Jitter: u.jitterOf(name)}
	switch {
	case rec == nil:
	case r.directives != nil:
		b.Directives = new(rec.Wishes.Renewed(*r.directives))
	default:
		b.Directives = &rec.Wishes
	}
	return b
}

// factsOf returns the facts of a known entry, with the invalidations that its mark
// considers.
func (u *upstream) factsOf(e *entry, now time.Duration) (f freshness.Facts) {
	u.readFacts(&f, e, now)
	return f
}

// readFacts is factsOf without the copy, which would slow a hit.
func (u *upstream) readFacts(f *freshness.Facts, e *entry, now time.Duration) {
	f.Windows, f.Invalidated, f.Absent = e.windows, e.mode(), e.rec == nil
	f.Age = max(now-e.confirmedAt(), 0)
	f.Failing = e.windows.OnError > 0 && u.failing(e) // only then does it matter
	if e.watch != nil {
		f.Watched, f.WatchLeft, f.StaleUpstream = e.confirmedLive(now), e.watch.left(now), e.watch.calledStale.Load()
	}
	if e.staleReasons != &noReasons {
		f.FromDisk, f.Empty, f.Behind = e.disk, e.empties > 0, e.behindSince > 0
		f.StaleUpstream = f.StaleUpstream || e.calledStale
		f.Partial = e.partial || e.failure != nil && e.failure.Err == errPartial
	}
	if f.Invalidated > registry.ModeNone || f.FromDisk { // a reload invalidates what it reshapes
		f.Reconfigured = u.reshaped(e)
	}
	if u.can.Exact && e.rec != nil {
		f.Reconfigured, f.MustRevalidate = u.reshaped(e), e.rec.Wishes.StaleIfError == 0
		if u.disowns(e.rec) {
			f.Reconfigured, f.MustRevalidate = true, true
		}
		if u.awaitsFeed(e) {
			f.Windows = u.freshness.Windows(u.presentBasis(e))
		}
	}
}

// disowns reports whether another login of the node has fetched a response.
func (u *upstream) disowns(rec *registry.Record) bool {
	rules := u.rules()
	return rules != nil && rules.Disowns(rec)
}

// failing reports whether the registry fails, for the name of e or for all.
func (u *upstream) failing(e *entry) bool { return e.fails > 0 || u.health.Open() }

// restoreWindows sets the windows of an entry that was not in memory, and so has
// missed any reload, and any lapse of a feed.
func (u *upstream) restoreWindows(n *entry) {
	if u.lapsedFeed.Load() != nil {
		n.flags.Or(unfollowed)
	}
	u.applyRules(n)
	u.setWindows(n)
}

// lacksTTL reports whether e is a spare copy that has no TTL, because nobody would hear of a change.
// A leaf sees that only by the windows that its parent gives.
func (u *upstream) lacksTTL(e *entry) bool {
	return u.hasTTLs && e.rec != nil && e.windows.Fresh == 0
}

func (u *upstream) fallbackTTL() time.Duration {
	return cmp.Or(u.policy.FallbackTTL, defaultFallbackTTL)
}

// provedWindows returns the windows of an answer of this age whose changes a watch would report, or nil.
func (u *upstream) provedWindows(absent bool, age time.Duration) *freshness.Relay {
	if absent {
		return u.ownersAbsence(age)
	}
	if !u.watched() {
		return nil
	}
	return &freshness.Relay{Windows: freshness.Windows{Fresh: 2 * u.can.Interval}, Watched: true}
}

// ahead returns how long before the end of its TTL an entry is renewed.
func (u *upstream) ahead(ttl time.Duration) time.Duration {
	return time.Duration(float64(ttl) * float64(u.policy.RefreshAhead))
}

// diskLag returns how much older something may be on disk than in memory. With a low
// bound on ages that is less than most, or a restart in an outage would find it expired.
func (u *upstream) diskLag(most time.Duration) time.Duration {
	return min(most, max(u.freshness.Bounded(forever)/8, time.Second))
}

// horizon returns the cache time before which no invalidation counts against an
// old answer. Only a cache in between has older answers served, and one that
// ignores every request for a newer answer would be refused for ever.
func (u *upstream) horizon(now time.Duration) time.Duration {
	return now - max(u.policy.StaleIfError, 24*time.Hour)
}

// missesNews reports whether the evicted entries of a registry never come back fresh.
func (u *upstream) missesNews() bool { return u.watched() || u.can.FoldCase }

// renewed returns a record that the registry has confirmed, with the cache directives that
// it has now. The record carries them to the disk and to peers.
func (u *upstream) renewed(rec *registry.Record, said registry.Freshness) *registry.Record {
	w := u.freshness.Settle(rec.Wishes.Renewed(said))
	w.NoStore = w.NoStore || said.NoStore
	if w != rec.Wishes {
		rec = rec.WithIndex(rec.Index)
		rec.Wishes = w
	}
	return rec
}

// confirms returns the watch that keeps an answer fresh, or nil. It is the
// watch that brought the answer, or one that has seen all changes since before
// the answer was asked for, and has reported the same. rec is nil for an absence.
// A replica's watch and lookups read one copy, so they cannot differ for long.
func (u *upstream) confirms(name string, rec *registry.Record, r *reply) *watch {
	if r.watch != nil {
		return r.watch
	}
	w := u.watchOf(name)
	gapFree := w != nil && w.confirmsReply(r)
	if gapFree && (u.can.Replica || w.reports.match(name, rec)) {
		return w
	}
	return nil
}

// doubtsEmpty reports whether Policy.Empty applies to the end of held, which may be nil.
func (u *upstream) doubtsEmpty(held *entry) bool {
	return held.record() != nil && len(held.rec.Instances) > 0 && !u.can.PushEmpty
}

// lostTools reports whether a server that had tools lists none, as a gateway does while it starts.
func (u *upstream) lostTools(before, rec *registry.Record) bool {
	if u.Kind != registry.KindTools || before == nil {
		return false
	}
	none := []byte(`"tools":[]}`) // the list ends the document, and a private server has no list
	return bytes.HasSuffix(rec.Document, none) && !bytes.HasSuffix(before.Document, none)
}

// graceOver reports whether one more empty answer is the last that Policy.Empty asks for.
func (u *upstream) graceOver(held *entry, now time.Duration) bool {
	empty := u.policy.Empty
	var emptyFor time.Duration
	if held.empties > 0 {
		emptyFor = now - held.emptySince
	}
	return held.empties+1 >= empty.Confirm && emptyFor >= empty.Grace
}

// passes reports whether this node must not keep a record.
func (u *upstream) passes(rec *registry.Record) bool {
	return rec.Wishes.NoStore && u.Overrides.TTL == nil
}

// keepsItselfYoung reports whether the source renews a copy of this age by itself, as often as it can.
func (u *upstream) keepsItselfYoung(age time.Duration) bool {
	return u.can.Replica || u.polled && u.watched() && age <= listInterval
}

// errUnproven takes the place of an absence that rests on something stale. A
// parent node leaves out of its lists what it cannot get, and a copy lacks what
// was added during an outage.
var errUnproven = errors.New("the name is missing from an old replica, or from a stale or partial answer of a cache in between, so it may exist")

// proves reports whether an absence of this age and TTL counts. The copy of a
// replica proves one for as long as a list of names would, also after a restart.
func (u *upstream) proves(r *reply, age, ttl time.Duration) bool {
	if !u.can.Replica || r.evidence.Stale && r.evidence.Relayed {
		return !r.evidence.Stale
	}
	return age <= max(2*u.can.Interval, listInterval, ttl)
}

// justSwept reports whether this node has just got a spare copy from the registry.
func (u *upstream) justSwept(e *entry, v freshness.Verdict) bool {
	ownCopy := e.flags.Load()&spare != 0 && e.by != nil && e.by.means != "peer"
	return ownCopy && v.Reason == freshness.PastTTL && v.Age <= min(u.fallbackTTL(), u.policy.TTL)
}

// takes reports whether this node's own settings would let it serve the record of a
// copy. Each node may set other windows on a registry. failing says that the registry fails.
func (u *upstream) takes(r *reply, failing bool) bool {
	facts := u.factsOfCopy(r)
	facts.Watched, facts.Failing = u.watched() && !failing, failing
	return !u.passes(r.rec) && u.freshness.Evaluate(&facts).Servable()
}

// factsOfCopy returns the age of a peer's record, and the windows that it would have here.
func (u *upstream) factsOfCopy(r *reply) freshness.Facts {
	return freshness.Facts{Windows: u.freshness.Windows(u.basisOfReply(r.rec.Key.Name, r, r.rec)), Age: r.received - r.confirmedAt()}
}

// outlived returns this node's TTL for a copy if the copy is older than that, and
// otherwise 0. The owner may call it fresh because it has a longer one, or a watch.
func (u *upstream) outlived(name string, r *reply) time.Duration {
	basis := u.basisOfReply(name, r, r.rec)
	basis.Unfollowed = u.unfollowed(name)
	if ttl := u.freshness.Windows(basis).Fresh; r.received-r.confirmedAt() > ttl {
		return ttl
	}
	return 0
}

// awaitsNewName reports whether a name without a record is to be fetched at the word of its change. It
// may have been created, and without a watch the node would learn that only from the next list.
func (u *upstream) awaitsNewName(name string) bool {
	return u.warmsList() && !u.can.Watch && u.pins(name) && u.covers(u.Kind, name)
}

// wantsCopy reports whether an entry's record is worth replacing before a lookup asks for it.
// Values are many and are written often, so only one that is to be always fresh is, or one that
// may have had the change already.
func (u *upstream) wantsCopy(e *entry, now time.Duration) bool {
	unused := now - time.Duration(e.used.Load())
	switch {
	case e.rec == nil || u.can.Exact:
		return false
	case u.Kind == registry.KindValue:
		return u.pins(e.key.Name) || unused < justRead
	}
	return u.keeps(e.key.Name) || u.watched() && unused < u.policy.Idle
}
