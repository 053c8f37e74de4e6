package registry

import (
	"fmt"
	"slices"
	"time"
)

// The admin port answers with the types below, so their JSON names are part of
// the public interface.

// Level says how many nodes must have an invalidation before it counts as
// confirmed.
type Level string

// These are the levels: on the disk of this node; on the disks of a majority;
// applied and logged by all members; in force on all leaves too, because their
// leases have run out since a majority had it.
const (
	LevelLocal  Level = "local"
	LevelQuorum Level = "quorum"
	LevelAll    Level = "all"
	LevelFleet  Level = "fleet"
)

// Unsynced is the policy of a node that is not synced, and so may lack
// invalidations.
type Unsynced string

// These are the policies.
const (
	UnsyncedServeStale Unsynced = "serve-stale" // answer, and mark every answer as stale
	UnsyncedRevalidate Unsynced = "revalidate"  // ask the registry first
	UnsyncedRefuse     Unsynced = "refuse"      // do not answer
)

// ClientsGet says to people how an unsynced node answers lookups. source is the
// word for whom the node asks: its registry or its parent.
func (u Unsynced) ClientsGet(source string) string {
	switch u {
	case UnsyncedRefuse:
		return "status 503 for every lookup"
	case UnsyncedRevalidate:
		return "the " + source + "'s answer to every lookup, or a stale one if the " + source + " fails"
	}
	return "answers that are all marked as stale"
}

// A Confirmation says which members have an invalidation.
type Confirmation struct {
	ID        string   `json:"id"`
	Members   int      `json:"members"`
	Confirmed []string `json:"confirmed"`
	Fenced    []string `json:"fenced"`
	Pending   []string `json:"pending"`
	ElapsedMS float64  `json:"elapsed_ms"`
	Refused   string   `json:"refused,omitempty"`    // on a leaf: why the invalidation does not reach the members
	Matched   *int     `json:"matched,omitempty"`    // if asked for: the records in this node's memory that it covered
	WaitedFor string   `json:"waited_for,omitempty"` // with wait=fleet: what took more than a second
	Hint      *Hint    `json:"hint,omitempty"`       // if Matched is 0: what may have been meant
	Advice    string   `json:"advice,omitempty"`     // see [Confirmation.WithoutMajority]

	Covered []CoveredURLs `json:"covered,omitempty"` // only in the first answer: what the URLs of the request have come to
}

// CoveredURLs are what an invalidation covers in one mirror. They have either URL or Prefix.
type CoveredURLs struct {
	Registry string `json:"registry"`
	Host     string `json:"host,omitempty"`   // "": all hosts
	URL      string `json:"url,omitempty"`    // a path and its query
	Prefix   string `json:"prefix,omitempty"` // the beginning of such
}

// A Hint says why a selector may have matched nothing.
type Hint struct {
	Text    string     `json:"text"`
	Instead Suggestion `json:"instead,omitzero"`
}

// A Suggestion is a selector as a person writes it. Registry narrows the other fields, or stands alone.
type Suggestion struct {
	Name     string `json:"name,omitempty"`
	URL      string `json:"url,omitempty"`
	Prefix   string `json:"prefix,omitempty"`
	Registry string `json:"registry,omitempty"`
	All      bool   `json:"all,omitempty"`
}

// These stand in [Confirmation.Pending] for nodes whose names are not known.
const (
	PendingMembers = "(members)" // on a leaf, until a majority has confirmed
	PendingLeaves  = "(leaves)"  // until they have confirmed, or their leases have run out
)

// WithoutLeaves returns the confirmation of an invalidation that leaves may still lack.
func (c Confirmation) WithoutLeaves() Confirmation {
	c.Pending = append(slices.Clip(c.Pending), PendingLeaves)
	return c
}

// WithoutMajority says what to do while no majority of the members has the invalidation. Once one has, it returns "".
func (c Confirmation) WithoutMajority() string {
	switch {
	case slices.Contains(c.Pending, PendingMembers):
		return "this leaf repeats it until a majority of the members has it: edgecache status shows whether it has a parent"
	case c.Members == 0:
		return "this node is not a member yet: edgecache status shows what it waits for"
	case len(c.Confirmed) > c.Members/2:
		return ""
	}
	members := fmt.Sprint(c.Members, " members")
	if c.Members == 1 {
		members = "1 member"
	}
	return "no majority of the " + members + " confirmed it: start those that are down, or remove members that are gone for good with edgecache forget"
}

// A Report has the result of a load or refresh for each service.
type Report struct {
	ID        string       `json:"id"`
	Started   time.Time    `json:"started"`
	ElapsedMS float64      `json:"elapsed_ms"`
	Running   bool         `json:"running"`
	Services  []ReportItem `json:"services"`
}

// A ReportItem is one service of a Report. Result is changed, unchanged,
// absent, failed or kept. Kept means that the registry answered with nothing,
// but that this is not confirmed yet.
type ReportItem struct {
	Name      string  `json:"name"`
	Registry  string  `json:"registry"`
	Result    string  `json:"result"`
	ElapsedMS float64 `json:"elapsed_ms"`
	Retries   int     `json:"retries"`
	Transport string  `json:"transport,omitempty"` // the protocol of the first instance
	Error     string  `json:"error,omitempty"`
}

// An EntriesQuery asks for a page of cached entries.
type EntriesQuery struct {
	Registry, Prefix, State string // "": any
	After                   Key    // entries above this one, by name and then registry
	Limit                   int
}

// An EntryRow is one cached entry.
type EntryRow struct {
	Name     string `json:"name"`
	Registry string `json:"registry"`
	State    string `json:"state"` // fresh, stale, negative
	Tier     string `json:"tier"`  // memory, disk
	AgeMS    int64  `json:"age_ms"`
	TTLMS    int64  `json:"ttl_ms"`
	Index    uint64 `json:"index"`
	Bytes    int    `json:"bytes"`
	Hits     uint64 `json:"hits"` // lookups that it has answered without a fetch

	Frozen  bool   `json:"frozen,omitempty"`  // the row describes the record of a freeze, which clients get
	URL     string `json:"url,omitempty"`     // of a mirror's response, without its secrets
	Variant string `json:"variant,omitempty"` // what else the name of a response has of the request

	Account *Account `json:"account,omitempty"` // only on request, and only of an entry in memory
}
