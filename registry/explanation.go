package registry

import "time"

// The answer of GET /v1/explanations/{name} has the types below, so their JSON
// names are part of the public interface.

// An Explanation says why the answer to a lookup is fresh or stale.
type Explanation struct {
	Name     string       `json:"name"`
	Outcome  string       `json:"outcome"`         // fresh, stale, absent or failed
	Error    string       `json:"error,omitempty"` // why it failed
	AgeMS    int64        `json:"age_ms"`
	Details  []string     `json:"details"` // as in Cache-Status
	Accounts []Account    `json:"registries"`
	Filters  []FilterStep `json:"filters,omitempty"` // in the order in which they ran
}

// A FilterStep says what one filter did to an answer.
type FilterStep struct {
	Filter  string `json:"filter"`
	Outcome string `json:"outcome"` // as in [FilterOutcome], or failed if the lookup fails with the filter

	// The fields below are only for callers with the scope admin.
	Dropped    []string `json:"dropped,omitempty"` // IDs of instances
	Reordered  bool     `json:"reordered,omitempty"`
	Reweighted []string `json:"reweighted,omitempty"` // IDs of instances that got another weight or priority
	Error      string   `json:"error,omitempty"`
}

// An Account says what a node holds of a name from one registry.
type Account struct {
	Registry string `json:"registry,omitempty"` // "": a part of a merge that the caller may not read by itself
	Merge    string `json:"merge,omitempty"`    // the merge that the registry is a part of
	// State is fresh, stale, expired, absent, not-stored, failed or unknown.
	State        string     `json:"state"`
	Because      string     `json:"because,omitempty"` // why it is not fresh, for people
	Confirmed    *Witness   `json:"confirmed,omitempty"`
	Fresh        *Bound     `json:"fresh,omitempty"`  // when it is, or was, fresh for the last time
	Served       *Bound     `json:"served,omitempty"` // the same for being served while the registry fails
	Owner        string     `json:"owner,omitempty"`  // the member that fetches and watches the name for the others
	Followers    []Follower `json:"followers"`
	Invalidation *Covering  `json:"invalidation,omitempty"`
	Error        string     `json:"error,omitempty"` // of the last fetch
	NextTry      *time.Time `json:"next_try,omitempty"`
}

// A Witness says when and how a node last learned that the registry confirms an
// answer.
type Witness struct {
	At    time.Time `json:"at"`
	AgeMS int64     `json:"age_ms"`
	// Means is fetch, not-modified, watch, list, exclusion, adapter-copy, relay,
	// feed, peer or disk.
	Means string `json:"means"`
	Peer  string `json:"peer,omitempty"`
}

// A Bound is the end of a window, and what sets it.
type Bound struct {
	Until  time.Time `json:"until"`
	LeftMS int64     `json:"left_ms"` // negative once it has passed
	// By is ttl, negative_ttl, stale_if_error, wish, expiry, watch, unfollowed or
	// provisional.
	By string `json:"by"`
	// Source says to people what in a mirror sets the end: a rule, or the origin's headers.
	Source string `json:"source,omitempty"`
}

// A Follower is a watch or a feed that reports the changes of a name.
type Follower struct {
	Kind    string `json:"kind"` // watch or feed
	Feed    string `json:"feed,omitempty"`
	Node    string `json:"node,omitempty"`
	Self    bool   `json:"self,omitempty"` // Node is the one that answers
	Live    bool   `json:"live"`
	Trouble string `json:"trouble,omitempty"`
}

// A Covering is the strictest invalidation that covers an answer. A node
// remembers more than the mode only of recent ones.
type Covering struct {
	Mode     string     `json:"mode"`
	Selector string     `json:"selector,omitempty"` // as in "prefix web"
	ID       string     `json:"id,omitempty"`
	At       *time.Time `json:"at,omitempty"`     // when this node applied it
	Change   bool       `json:"change,omitempty"` // a member has sent it because the registry has changed
}
