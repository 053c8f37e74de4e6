package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

// A reply is the result of asking a registry, or a peer, for a key.
type reply struct {
	rec        *registry.Record
	hash       uint64 // of the content of rec, see setKey
	absent     bool
	deliberate bool                // only if absent: the name was deleted on purpose, so no second answer must confirm that
	excluded   bool                // only if absent: the registry cannot have the name, and was not asked
	watch      *watch              // the watch that brought the reply; nil: a fetch did
	unchanged  bool                // the registry confirmed the record that it was asked about
	wishes     *registry.Freshness // only if unchanged: the freshness that the registry asks for from now on; nil: the same as before
	err        *registry.UpstreamError
	noNewer    *registry.UpstreamError // why the answer is from the source's copy, although a newer one was asked for
	asked      time.Duration           // when the call began
	age        time.Duration           // how old the answer was already when the registry gave it
	evidence   registry.Evidence
	received   time.Duration
	retries    int
	try        bool          // the call was a try, see [health.Try]
	latest     bool          // the call asked for the registry's latest state, see [registry.ReadThrough]
	ownChange  bool          // nothing has invalidated the entry that is held but the change that this reply itself tells of
	searched   bool          // the disk has nothing of the key
	copied     bool          // a peer gave its copy, and asked is when the registry had confirmed that
	mode       registry.Mode // the strictest invalidation that covers it although its position does not show that, such as one on the peer

	heldFor time.Duration // only if copied: for how long the peer has had a copy
	idle    time.Duration // only if copied to a home: for how long nobody has used the response
	before  *entry        // what the node had of the key when the fetch began; nil: nothing

	from        string // only if copied: the name of the peer
	provisional bool   // only if copied: the entry is provisional on the peer
	learned     bool   // a feed brought the record, and the registry has not confirmed it

	proved *freshness.Relay // see upstream.provedWindows; nil: no watch proves the reply

	used   bool // a client has waited for it
	spare  bool // it is the spare copy of another node
	spared bool // it has cost the registry no call, see [registry.Spare]

	since time.Duration   // a caller wants an answer that the registry has confirmed since then; 0: none does
	via   precedence.Via  // what the mode or the sender knows of its way, see reply.way
	turn  precedence.Turn // only of a parent
	final bool            // it is believed at once, even if it repeats a record that was invalidated

	firsthand    bool // only of a response: it was current after its flight had begun, see outcome
	forOneClient bool // only of a response: it must not replace the copy that other clients need
	unread       bool // only of a response: see fills.bringsUnreadList
	replaces     bool // this node has a record of the name, perhaps only on disk
	surplus      bool // it was borrowed for a client, and would displace a better copy on disk

	parent  *ask.Answer // what the parent of this leaf has said; nil: no parent has
	pushed  bool        // only of a parent: this leaf has not asked for it
	awaited bool        // only of a parent: it has had its time to get a better answer
	lapsed  bool        // only of a parent: this leaf was not synced when it came
	tooOld  bool        // only of a parent: a caller wants a newer answer
}

// seal seals the record under a key, but leaves its index to entries.indexedLocked.
// That takes time, so it must be done before the caller takes the order lock.
func (r *reply) seal(u *upstream, key registry.Key) {
	r.setKey(u, key)
	if r.rec != nil && !r.copied {
		r.rec.SealHashed(0, r.hash)
	}
}

// setKey gives the record its key, and hashes its content.
func (r *reply) setKey(u *upstream, key registry.Key) {
	if r.rec != nil && !r.copied {
		r.rec.Key, r.rec.Kind = key, u.Kind
		r.hash = r.rec.ContentHash()
	}
}

// record returns the record that a reply has or confirms, or nil.
func (r *reply) record(have *registry.Record) *registry.Record {
	if r.unchanged {
		return have
	}
	return r.rec
}

// isCurrent reports whether a reply was fresh when it was given. e is its entry.
func (r *reply) isCurrent(e *entry, ttl time.Duration) bool {
	return r.age <= ttl && (!r.copied || r.received-e.confirmed <= ttl)
}

// confirmedAt returns the cache time at which the registry confirmed the reply.
func (r *reply) confirmedAt() time.Duration { return r.asked - r.age }

// aged reports whether the reply is anything less than the registry's own word
// of this moment.
func (r *reply) aged() bool { return r.age > 0 || r.evidence.Stale }

// setAge sets the evidence of a reply, and its age at r.asked. now is the cache
// time.
func (r *reply) setAge(e registry.Evidence, now time.Duration) {
	r.evidence = e
	if !e.Asked.IsZero() {
		r.age = max(r.asked-(now-e.Age()), 0)
	}
}

// relay returns what a cache in between, or the owner, has said of an old reply that it calls fresh, or nil.
func (r *reply) relay() *freshness.Relay {
	e := &r.evidence
	if r.age == 0 || !e.Relayed || e.Stale {
		return r.proved
	}
	relay := &freshness.Relay{Age: r.received - r.confirmedAt()}
	if !e.Until.IsZero() {
		relay.Fresh = e.Until.Sub(e.Asked)
	}
	return relay
}

// repeats reports whether a record has the revision of the one that is held.
func repeats(rec *registry.Record, held *entry) bool {
	if rec == nil || held.record() == nil {
		return false
	}
	return rec.Revision == held.rec.Revision && rec.Revision != (registry.Revision{})
}

func (r *reply) provenance() *provenance {
	switch {
	case r.copied:
		return &provenance{means: "peer", peer: r.from}
	case r.learned:
		return &byFeed
	case r.excluded:
		return &byExclusion
	case r.watch != nil:
		return &byWatch
	case r.evidence.Relayed:
		return &byRelay
	case r.age > 0:
		return &byAdapterCopy
	case r.unchanged:
		return &byNotModified
	}
	return &byFetch
}

// fromOwnCopy reports whether the source has answered from a copy that it keeps.
func (r *reply) fromOwnCopy() bool { return r.age > 0 && !r.evidence.Relayed }
