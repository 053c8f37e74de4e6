package registry

import (
	"strconv"
	"sync/atomic"
	"time"
)

// A Record is one registry's description of one service. A Source makes the
// record and the engine seals it. From then on it is immutable, and must be
// passed by pointer only.
type Record struct {
	Key        Key
	Kind       Kind // the kind of its registry; the engine sets it before Seal
	Revision   Revision
	Index      uint64     // tells when the content last changed, see [Clock]; Seal sets it
	Instances  []Instance // in the registry's order; if it is empty, the service exists and has no instances
	Versions   []Version  // newest first; nil if the registry has no versions
	Metadata   Metadata
	Document   []byte   // the registry's own bytes, unchanged; nil if not kept
	MediaType  string   // of Document
	Tags       []string // surrogate keys: an invalidation may name one
	Wishes     Freshness
	DataErrors []DataError // parts that were left out, for operators; Seal drops them

	// Deliberate says of a record without instances that somebody removed them
	// or turned them off. The engine believes that at once, see [ErrDeleted].
	Deliberate bool

	servable   bool   // whether the default selection keeps every instance
	ranked     bool   // whether the instances differ in priority
	reweighted bool   // see Reweighted
	holders    uint16 // see Budget.Hold; the budget's mutex protects it
	size       uint32 // see Size
	hash       uint64 // content hash
	fragments  atomic.Pointer[Fragments]
	derived    atomic.Pointer[derivedSet]
}

// A Revision identifies one state of a record in its registry. Revisions can be
// ordered, compared for equality, or both, depending on the registry. The zero
// value allows neither.
type Revision struct {
	Epoch uint64 // clock reading at the registry's last reset, when its index went back; it is compared before Order
	Order uint64 // rises with each change: a Consul index or an etcd revision, for example; 0: not ordered
	Token string // equal tokens mean that nothing changed: an ETag or a content hash, for example
}

// Compare returns -1, 0 or +1, and true if both revisions are ordered.
// Otherwise it returns 0 and false.
func (r Revision) Compare(other Revision) (int, bool) {
	if r.Order == 0 || other.Order == 0 {
		return 0, false
	}
	switch {
	case r.Epoch != other.Epoch:
		if r.Epoch < other.Epoch {
			return -1, true
		}
		return 1, true
	case r.Order < other.Order:
		return -1, true
	case r.Order > other.Order:
		return 1, true
	}
	return 0, true
}

// String returns the form that people know from the registry: the order or,
// without one, the token.
func (r Revision) String() string {
	if r.Order != 0 {
		return strconv.FormatUint(r.Order, 10)
	}
	return r.Token
}

// Unsaid is the value of a window in Freshness that the registry does not
// mention.
const Unsaid time.Duration = -1

// Freshness has a registry's wishes for caches. A window below zero means that
// the registry has no wish, while zero is a wish. The zero Freshness asks for
// no caching at all, so adapters start from [NoWishes].
type Freshness struct {
	TTL, StaleWhileRevalidate, StaleIfError time.Duration
	NoStore                                 bool // the answer is for the callers that wait for it, and must not be stored

	// Expires is the age at which the value ends, like a key with a TTL in Redis;
	// 0: it does not. That is a limit and no wish: no setting extends it. An
	// older answer is served only while the registry fails, and StaleIfError is
	// then a limit too.
	Expires time.Duration
}

// Renewed returns f with the wishes of a newer answer. A wish that the newer
// answer does not mention stays.
func (f Freshness) Renewed(by Freshness) Freshness {
	for _, d := range [...]struct{ old, said *time.Duration }{
		{&f.TTL, &by.TTL}, {&f.StaleWhileRevalidate, &by.StaleWhileRevalidate}, {&f.StaleIfError, &by.StaleIfError},
	} {
		if *d.said != Unsaid {
			*d.old = *d.said
		}
	}
	if by.Expires > 0 {
		f.Expires = by.Expires
	}
	return f
}

// Withdraws reports whether f lacks a wish that an earlier answer had. A
// [NotModified] cannot say that, so the whole record is due.
func (f Freshness) Withdraws(earlier Freshness) bool { return earlier.Renewed(f) != f }

// NoWishes is the Freshness of a registry without wishes for caches.
var NoWishes = Freshness{TTL: Unsaid, StaleWhileRevalidate: Unsaid, StaleIfError: Unsaid}

// A Version is one published version of a service, agent or server.
type Version struct {
	Version, Status string   // the status is active, deprecated or deleted, or "" if the registry gives none
	Labels          []string // latest, stable …; at most one version of a record is latest
	Metadata        Metadata
	Document        []byte
	MediaType       string
	Updated         int64 // Unix ms; 0 unknown
}

// LabelLatest marks the version that a client gets if it does not name one.
const LabelLatest = "latest"

// Latest returns the version with the label latest, or "".
func (r *Record) Latest() string {
	for i := range r.Versions {
		for _, l := range r.Versions[i].Labels {
			if l == LabelLatest {
				return r.Versions[i].Version
			}
		}
	}
	return ""
}

// Seal makes the record immutable under the given index (see [Clock.Next]).
// Call it once, before the record is shared. Seal copies strings and lists, so
// that only the documents and the key still alias the data that the record was
// made from.
func (r *Record) Seal(index uint64) { r.SealHashed(index, r.ContentHash()) }

// SealHashed is Seal for a caller that knows the record's [Record.ContentHash].
func (r *Record) SealHashed(index, hash uint64) {
	r.Index, r.Instances, r.Versions = index, exact(r.Instances), exact(r.Versions)
	r.seal(hash)
}

// seal needs a record that shares its lists of instances and versions with nobody.
func (r *Record) seal(hash uint64) {
	r.hash, r.DataErrors = hash, nil
	r.compact()
	r.servable, r.ranked = true, false
	for i := range r.Instances {
		r.servable = r.servable && r.Instances[i].Health.Within(HealthPassing)
		r.ranked = r.ranked || r.Instances[i].Priority != r.Instances[0].Priority
	}
}

// Hash returns the content hash of a sealed record. It is equal on all nodes.
// It covers everything that clients see, except for Index, Revision and Wishes.
func (r *Record) Hash() uint64 { return r.hash }

// WithIndex returns a sealed copy of a sealed record under another index. The
// copy shares the record's content.
func (r *Record) WithIndex(index uint64) *Record {
	return &Record{
		Key: r.Key, Kind: r.Kind, Revision: r.Revision, Index: index, Instances: r.Instances, Versions: r.Versions,
		Metadata: r.Metadata, Document: r.Document, MediaType: r.MediaType, Tags: r.Tags, Wishes: r.Wishes,
		hash: r.hash, size: r.size, servable: r.servable, ranked: r.ranked, reweighted: r.reweighted,
	}
}

// An Entry is the form of a record on disk and between nodes. If Record is nil,
// the entry is a proof that the registry does not have the name.
type Entry struct {
	Key
	Record   *Record
	Began    uint64 // the position at which its fetch was sent
	Verified int64  // Unix ms: start of the last fetch that confirmed it
	Empties  uint8  // number of unconfirmed empty answers in a row
	Mode     Mode   // mode of the strictest invalidation that covered the entry when it was written
}

// A Stored is an entry with the times that the store keeps for it.
type Stored struct {
	Entry
	Used    int64 // Unix ms of the last lookup it answered; 0: none known
	Expires int64 // Unix ms at which it is due: it is too old to be served, or has been idle for a day; the earliest is evicted first
	Flags   EntryFlags
}

// EntryFlags are facts about a stored entry that a restart must not forget.
type EntryFlags uint8

// The values are a format on disk.
const (
	EntryPartial   EntryFlags = 1 << iota // a cache in between lacked one of its registries
	EntryStale                            // a cache in between has called it stale
	EntryShortened                        // it is fresh for less time than it asks for, because changes may have been missed
	EntrySpare                            // it is a spare copy, which no watch has followed
)

// A Confirmed updates a stored entry whose record did not change.
type Confirmed struct {
	Key
	Index    uint64 // index of the record; the update applies only to an entry with the same index
	Began    uint64
	Verified int64
	Empties  uint8
	Mode     Mode
	Used     int64
	Expires  int64
	Flags    EntryFlags
}
