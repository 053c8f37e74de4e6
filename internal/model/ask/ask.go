// Package ask has what the cache of a leaf asks its parent, and what it is told.
// Package copies carries these values. Every time in them is the cache time of the node
// that holds the value, because copies converts it on the way.
package ask

import (
	"errors"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// ErrNoParent is why a question has got no answer, and will get none.
var ErrNoParent = errors.New("this leaf is connected to no parent")

// ErrNoBody says that a parent answers, but will not send the body to which its record refers.
var ErrNoBody = errors.New("the parent does not have the body")

// A Question asks for the entry of a key, or for the list of a registry if it has no name.
type Question struct {
	registry.Key
	Shape   string        // of the registry, as the parent has described it
	Have    uint64        // a digest of the record or list that the leaf has; 0: none
	Holds   bool          // the leaf has something to serve meanwhile, so it gains nothing from a stale answer
	Renews  bool          // no client waits
	Warms   bool          // the leaf only keeps the name warm, so it is not in use; Renews is set too
	Spare   bool          // with Warms: the parent's spare copy will do, however old it is; without one the answer is Busy
	Writes  bool          // the leaf may write to the registry; it is not sent
	Proof   bool          // lookups on the leaf rely on the list to prove absences
	Since   time.Duration // the registry must have confirmed the answer since then; 0: any will do
	Timeout time.Duration // how long the parent may take
	Headers string        // those of the request to a mirror that the name lacks; "": none

	// Batch is when the leaf began to want many names, of which this is one. The parent may then answer
	// from a download of all names that is no older. It is 0 for a single name, and counts only without Since.
	Batch time.Duration

	// Through is the last name of a run of warm names that begins with the key, and Have is a digest of
	// all their records then. The answer is Same, with times that hold for each of them, or a failure.
	Through string

	// Own is called before the answer if the question has fetched a response that only its client
	// may get. It must have the body closed. It is nil if the question has no Headers.
	Own func(*http.Response)
}

// An Answer is what a parent has of a key or a list.
type Answer struct {
	registry.Key
	Shape   string
	Failure *Failure // if it is set, the fields below are not

	Same   bool             // the leaf has the record or list already
	Record *registry.Record // sealed; nil: the name does not exist, unless Same is set
	Names  []string         // of a list, in byte order
	Tags   map[string][]string
	// Revision is a hash of the revision of a list, which may change while Same is set.
	// It is 0 if the registry has none.
	Revision uint32

	Confirmed time.Duration // when the registry last confirmed it, at the latest
	Carried   time.Duration // the part of the age that clocks of nodes above have measured
	Windows
	Settled  time.Duration // if Fresh is short only because the answer is provisional, what it would be otherwise; else 0
	Mode     registry.Mode // of the strictest invalidation that covers it on the parent
	Stale    bool
	Unsynced bool // it is stale only because a node above may lack invalidations
	Partial  bool
	RetryIn  time.Duration // the parent has tried in vain to renew it, and will not try again before; 0: it has not

	Arrival
}

// Windows are the ages up to which an answer is fresh, is served while it is renewed,
// is served at all, is served while the registry fails, and is the value of its key. For
// the last two, 0 means no limit. Of a list, Serve is the age up to which it proves that the
// names which it lacks do not exist.
type Windows struct{ Fresh, Revalidate, Serve, OnError, Ends time.Duration }

// An Arrival says how an answer came to the leaf.
type Arrival struct {
	From       string            // the name of the parent
	Connection uint64            // counts the leaf's connections
	Order      uint64            // on one connection, the parent has read a higher one later
	AsOf       registry.Position // the answer considers the leaf's invalidations up to here
}

// A Failure says why a parent has no answer. Its text has no words of the registry, which
// may contain addresses.
type Failure struct {
	Cause   Cause
	Status  int // the registry's HTTP status; 0: none
	RetryIn time.Duration
	// Unreadable says that a working registry has failed to give a name that is kept, so warming need not wait for it.
	Unreadable bool
}

// A Cause is a kind of failure.
type Cause uint8

// These are the causes.
const (
	Failed   Cause = iota // the registry did
	TimedOut              // the registry did
	Busy                  // the registry's rate, or the leaf's share of the parent, is used up
	Overrun               // an invalidation or a reload came in between, and a new question may succeed
	Unsynced              // the parent refuses to answer while it may lack invalidations
)

// News say that a parent's answers may have changed without an invalidation: for one
// key, for a registry if there is no name, or for all if there is no registry either.
type News struct {
	registry.Key
	List bool // only the registry's list of names has

}
