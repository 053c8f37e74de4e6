package registry

import (
	"context"
	"errors"
	"time"
)

// A Source answers lookups from a registry.
//
// Lookup returns the current record of a name. The record is not sealed and
// belongs to the caller. The argument have is the record that the caller holds
// already, or nil. Lookup returns an error that matches [ErrNotFound] if the
// registry answered that there is no such name, [ErrNotModified] if have is
// still current, and an [*UpstreamError] for everything else: an outage, a
// timeout, an unreadable or incomplete answer. It returns promptly when ctx
// ends, starts no goroutine that outlives the call, and does not retry, because
// the engine does.
//
// An absence or an empty record that cannot be an accident of the registry is
// [ErrDeleted], or has Record.Deliberate.
//
// A source that answers from a copy of its own, or from another cache, says how
// old the answer is, see [Attest] and [Aged].
//
// The record's Key.Name is the requested name. The engine sets Key.Registry.
//
// If a part of an answer cannot be read, the source leaves out the smallest
// unit that contains it (an instance, a service, a file), adds a [DataError] to the
// record, and returns the rest. Only if nothing of the name can be read, it
// returns an error with NameOnly set. An answer that is broken as a whole,
// because it is cut short or not JSON, counts as an outage.
type Source interface {
	Lookup(ctx context.Context, name string, have *Record) (*Record, error)
	Can() Capabilities
}

// Capabilities says what a source can do beyond Lookup.
type Capabilities struct {
	List      bool // implements Lister
	Watch     bool // implements Watcher
	WatchAll  bool // a watch without names covers every name
	WatchList bool // implements ListWatcher
	Ordered   bool // revisions of records compare
	PushEmpty bool // an empty answer or a vanished name is always deliberate, as in a file
	FoldCase  bool // names that differ only in case are the same name
	AnyKey    bool // it has all names that [CheckKeyName] allows; the engine asks no other source for those
	Local     bool // Lookup and List make no calls over a network, so no rate limit applies
	Replica   bool // the source has a copy of the whole registry on each node, so each node asks its own and none asks another
	Keep      bool // has no effect: the engine keeps the names of every registry that is warmed

	// Exact says that the wishes of a record count as in HTTP. They have no bounds
	// and no defaults but StaleIfError, which begins where the TTL ends, and they
	// also hold for an entry from disk. A TTL of 0 has the source asked for each
	// lookup. Query.MaxAge asks for a fetch, but is no reason to fail.
	Exact bool

	// Parallel is how many names the first load and a refresh ask for at the
	// same time; 0 means 16.
	Parallel int

	// Interval is the longest time between two signs of life of a watch; 0
	// means one minute. A watch that is silent for twice as long does not count
	// as live.
	Interval time.Duration
}

// A SourceFunc is a Source made of one function, without capabilities.
type SourceFunc func(ctx context.Context, name string, have *Record) (*Record, error)

// Lookup calls f.
func (f SourceFunc) Lookup(ctx context.Context, name string, have *Record) (*Record, error) {
	return f(ctx, name, have)
}

// Can returns no capabilities.
func (f SourceFunc) Can() Capabilities { return Capabilities{} }

// A Lister lists all names of a registry, including those of services that
// cannot be read. If it cannot list all names, it returns an error. With an
// error that matches [ErrIncomplete], it also returns the names that it knows.
// The list may be in any order and repeat names.
type Lister interface {
	List(ctx context.Context) ([]string, error)
}

// A RestrictedLister is a Lister whose registry may hide names from it.
// Restricted returns why the newest list may lack names that exist, and nil if
// it has them all. The engine then asks for a name although the list lacks it.
type RestrictedLister interface {
	Lister
	Restricted() error
}

// An Excluder is a Source that knows without a call that it cannot have some names,
// such as those outside its prefix. The engine takes them for absent, also during an
// outage, and learns nothing from that about the registry's health.
type Excluder interface {
	Excludes(name string) bool
}

// ErrWithheld marks a restriction that is the operator's choice, such as a token for some
// names only. It does not count as a fault of the registry.
var ErrWithheld = errors.New("may be hidden from the token")

// A ListWatcher follows the list of names. It calls emit with each complete
// list, beginning with the current one, and with nil as a sign of life. All
// calls come from one goroutine. When ctx ends or the connection is lost, it
// returns the reason. Each call counts as the registry's confirmation of that
// moment, unless the watcher has called [Attest] before it.
type ListWatcher interface {
	WatchList(ctx context.Context, emit func(names []string)) error
}

// A Watcher follows changes of records.
//
// Watch follows the given names, or every name if there are none and
// Capabilities.WatchAll is set. It begins at the given revision, or with the
// current state if that is zero. It calls emit from one goroutine. It returns
// when ctx ends or when it cannot go on, and never returns nil before ctx ends.
// Up to its first Synced, Watch emits the current state; a name that is not
// part of that is gone. After a reset, when the registry's index went back or
// its history was compacted, Watch emits the whole state and Synced again.
// Watch never leaves out the newest state of a name, but may merge several
// changes into one event.
type Watcher interface {
	Watch(ctx context.Context, from Revision, names []string, emit func(Event)) error
}

// EventKind says what an Event reports.
type EventKind uint8

// These are the kinds of events.
const (
	EventUpsert EventKind = iota + 1 // Record is the name's current record
	EventDelete                      // the name is gone; Deliberate if the registry said so explicitly
	EventSynced                      // the list since the start or the last reset is complete
	EventAlive                       // a sign of life: nothing else has changed
	// EventUnreadable means that the name exists and nothing of it can be read.
	// Err says why. Without a name, Err is about no single name or about all of
	// them, and holds until the next EventSynced or EventAlive.
	EventUnreadable
)

// An Event is one observation of a Watcher. Its record belongs to the receiver.
type Event struct {
	Kind       EventKind
	Name       string
	Record     *Record  // of EventUpsert
	Revision   Revision // of EventDelete
	Deliberate bool     // of EventDelete; of EventSynced, for all names that the list lacks
	Err        error    // of EventUnreadable

	// Asked is when a source asked for what it now reports from a copy of its
	// own. It is zero if the registry has just said so. That holds for events of
	// all kinds: EventSynced and EventAlive confirm every name as of that time.
	// [Attest] says the same for all events of a round. A change with such a date
	// confirms no other name, so each round must end with one of these two.
	Asked time.Time
}
