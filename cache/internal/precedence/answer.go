package precedence

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// An Answer has the facts of what a node holds of a name, or of what arrives. The zero Answer is
// that of a node which holds nothing. Times are on the node's monotonic clock.
type Answer struct {
	State     State
	Via       Via
	AsOf      registry.Position // it considers the invalidations and changes up to here
	Mode      registry.Mode     // of the strictest invalidation that covers it
	Confirmed time.Duration     // when the registry last confirmed it
	Revision  registry.Revision // of a record; zero: it has none that can be trusted
	Content   uint64            // the hash of a record
	Partial   bool              // a cache in between lacked one of its registries
	Turn      Turn              // only of a parent's answer

	// Usable is only of the held answer. It says that a record would be served in an outage, and
	// that an absence is about the registry as it is configured now.
	Usable bool
	// Since is only of the arriving answer. A caller waits for one that the registry has confirmed
	// since then; 0: none does.
	Since time.Duration
	// Firsthand is only of the arriving answer. It says that a mirror's origin has made the response
	// for this very request, so a parent sends it even if it holds a later one.
	Firsthand bool
}

// A State says what an answer is.
type State uint8

const (
	Unknown State = iota // a failure, or nothing at all
	Absent               // the registry does not have the name
	Record               // the registry has this record
)

// A Via says how an answer has come. Of the held answer, only Disk matters: memory has evicted it.
type Via uint8

const (
	Source Via = iota // a fetch from the registry
	Latest            // a fetch of the registry's latest state, which cannot lag
	Origin            // a fetch from the origin of a mirror; several for one name may run side by side
	Relay             // a fetch that a cache in between has answered with an old copy
	Watch
	Feed
	Owner  // the fresh copy of the member that has asked the registry
	Peer   // the copy of any member, however old
	Notice // a member's word of a deletion, dated by that member's wall clock
	Parent // the answer of a leaf's parent
	Disk
)

// A Turn is the place of an answer among those of one connection to a parent.
type Turn struct {
	Connection uint64 // 0: the answer has not come over one since the start
	Order      uint64 // the parent has read a higher one later
}

// A Verdict says what becomes of the arriving answer.
type Verdict uint8

const (
	Store     Verdict = iota // it replaces the held answer
	Keep                     // it is dropped, and the held answer stands
	ServeOnce                // the held answer stands, but callers that have waited may get this one, as stale
	AskAgain                 // it is dropped, and callers that have waited need another
)

// A Reason says which rule has led to a verdict.
type Reason uint8

const (
	Unopposed      Reason = iota // no rule speaks for the held answer
	HigherRevision               // no rule does, and the registry says that the arriving answer is newer
	SentLater                    // the parent has sent the held answer after this one
	Purged                       // a hard invalidation covers the arriving answer
	Deleted                      // the name was found absent after the arriving record was confirmed
	ConfirmedLater               // the registry has confirmed the held answer after this one
	AskedLater                   // the held answer has come while this one was under way
	Incomplete                   // the arriving answer is partial, and the held one is whole
	LowerRevision                // the registry says that the held answer is newer
)
