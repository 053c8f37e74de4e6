package registry

import "time"

// A ParentStatus is the state of a leaf's connection to its parent.
type ParentStatus struct {
	Connected   bool     `json:"connected"`
	Name        string   `json:"name,omitempty"`
	Address     string   `json:"address,omitempty"`
	Version     string   `json:"version,omitempty"`
	Chain       []string `json:"chain,omitempty"`   // the member first, the parent last
	Cluster     string   `json:"cluster,omitempty"` // an ID that nobody compares; "" until the leaf has had a parent
	Token       string   `json:"token,omitempty"`   // its name
	SinceMS     int64    `json:"since_ms"`          // how long it has been connected, or not
	RoundTripMS float64  `json:"round_trip_ms"`
	DelayMS     float64  `json:"delay_ms"`         // of invalidations
	Outbox      int      `json:"outbox,omitempty"` // the leaf's own invalidations that no majority has yet
	Problem     string   `json:"problem,omitempty"`
}

// A LeavesStatus counts the leaves that are connected to a node itself.
type LeavesStatus struct {
	Connected int `json:"connected"`
	Synced    int `json:"synced"`
	Limit     int `json:"limit"`
	// Refused counts the known leaves that the node has turned away within the last minute. Reason is that of the first.
	Refused int    `json:"refused,omitempty"`
	Reason  string `json:"reason,omitempty"`
}

// MostFleetRows is the greatest FleetQuery.Limit.
const MostFleetRows = 500

// A FleetQuery selects a page of leaves. Those that are not synced come first, then
// those with problems; otherwise they are ordered by name.
type FleetQuery struct {
	Contains string `json:"contains,omitempty"` // a part of the name
	Parent   string `json:"parent,omitempty"`   // only the leaves that are connected to this node
	After    string `json:"after,omitempty"`    // the Next of the page before
	Limit    int    `json:"limit"`
	Absent   bool   `json:"absent,omitempty"` // only the lost and the refused leaves, for which no leaf is asked
}

// A Fleet has the members of a cluster, and a page of the leaves below them.
type Fleet struct {
	Members []FleetMember `json:"members"` // on a leaf: none
	Totals  FleetTotals   `json:"totals"`  // of all leaves, whatever the query
	Leaves  []LeafStatus  `json:"leaves"`
	Next    string        `json:"next,omitempty"`
	Missing []string      `json:"missing,omitempty"` // some parents that did not answer, and whose leaves are left out

	// Only the first page has these, and up to the query's limit of each.
	Lost    []LostLeaf    `json:"lost,omitempty"`    // those with the most leaves behind them first, then the latest
	Awaited []LostLeaf    `json:"awaited,omitempty"` // connected nowhere, and not lost yet; in the same order
	Refused []RefusedLeaf `json:"refused,omitempty"` // the known ones first, then the earliest
}

// A LostLeaf is a leaf that did not stop in order, and is connected nowhere.
type LostLeaf struct {
	ID       string    `json:"id"` // of its process; clones may have the same name
	Name     string    `json:"name"`
	Parent   string    `json:"parent"` // its last one
	Address  string    `json:"address"`
	Token    string    `json:"token"` // its name
	Version  string    `json:"version"`
	LastSeen time.Time `json:"last_seen"`
	Behind   int       `json:"behind"` // the leaves that were below it, and are connected nowhere either
	Reason   string    `json:"reason"`
	Forget   string    `json:"forget"`  // what names it in the command forget; a shell needs no quotes for it
	Command  string    `json:"command"` // that command, for the machine of the member that was asked
}

// A RefusedLeaf has tried to connect within the last minute, and has not got in since.
type RefusedLeaf struct {
	Name    string    `json:"name"` // as it calls itself; "": it did not get that far
	Parent  string    `json:"parent"`
	Address string    `json:"address"` // without a port
	Known   bool      `json:"known"`   // it has a valid token, or was connected before; others may be strangers
	Since   time.Time `json:"since"`
	LastTry time.Time `json:"last_try"`
	Reason  string    `json:"reason"`
	Remedy  string    `json:"remedy"`
}

// A FleetMember is a member with the count of the leaves below it, at any depth.
type FleetMember struct {
	MemberStatus
	Below FleetTotals `json:"below"`
}

// FleetTotals count leaves.
type FleetTotals struct {
	Leaves   int            `json:"leaves"`
	Synced   int            `json:"synced"`
	Problems int            `json:"problems"`           // leaves that have some
	Versions map[string]int `json:"versions,omitempty"` // beyond 16 versions, the rest is "other"

	// These are only in the totals of a whole [Fleet], and the first two only on its first page.
	Lost        int               `json:"lost,omitempty"`
	Refused     int               `json:"refused,omitempty"`
	Plugins     []LeafPluginGroup `json:"plugins,omitempty"`
	TellPlugins int               `json:"tell_plugins,omitempty"` // the leaves of which the filters are known
}

// A LeafPlugin says which version of a filter a leaf runs.
type LeafPlugin struct {
	Plugin   string `json:"plugin"`
	Runs     string `json:"runs"`
	From     string `json:"from,omitempty"`     // as in a [PluginVersion]
	Sequence uint64 `json:"sequence,omitempty"` // of the last rollout that the leaf knows
	State    string `json:"state"`
	Error    string `json:"error,omitempty"` // why its last attempt to run the version of that rollout has failed
}

// The states of a filter on a leaf.
const (
	LeafFollows = "follows" // it runs the version of its sequence
	LeafLags    = "lags"    // it is getting or compiling that version
	LeafRefuses = "refuses" // it has that version, and cannot run it
	LeafOwn     = "own"     // rollouts of the members do not reach it
)

// A LeafPluginGroup counts the leaves that say the same of a filter.
type LeafPluginGroup struct {
	LeafPlugin
	Leaves int      `json:"leaves"`
	Names  []string `json:"names"` // of up to three of them
}

// A LeafStatus is a connected leaf. Most of it is what the leaf says of itself.
type LeafStatus struct {
	ID          string       `json:"id"` // of the connection; clones may have the same name
	Name        string       `json:"name"`
	Parent      string       `json:"parent"`
	Depth       int          `json:"depth"` // 1: its parent is a member, or the leaf that was asked
	Address     string       `json:"address"`
	Token       string       `json:"token"` // its name
	Zone        string       `json:"zone,omitempty"`
	Version     string       `json:"version"`
	Synced      bool         `json:"synced"`
	Problems    []string     `json:"problems,omitempty"`
	Faults      []Fault      `json:"faults,omitempty"` // Problems as values; nil: the leaf or a node above it runs an older release
	ConnectedMS int64        `json:"connected_ms"`
	RoundTripMS float64      `json:"round_trip_ms"`
	DelayMS     float64      `json:"delay_ms"`        // of invalidations
	Below       *FleetTotals `json:"below,omitempty"` // nil: it has no leaves
}
