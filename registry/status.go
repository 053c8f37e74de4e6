package registry

import "time"

// A NodeStatus is the state of a node, for its operator.
type NodeStatus struct {
	Node     string          `json:"node"`
	Version  string          `json:"version"`
	UptimeMS int64           `json:"uptime_ms"`
	Ready    bool            `json:"ready"`
	Degraded []string        `json:"degraded"`
	Faults   []Fault         `json:"faults,omitempty"` // one for each line of Degraded; nil from older nodes
	Synced   bool            `json:"synced"`
	Unsynced *UnsyncedStatus `json:"unsynced,omitempty"` // nil: it is synced
	Outages  []Outage        `json:"outages,omitempty"`
	Memory   MemoryStatus    `json:"memory"`
	Store    *StoreStatus    `json:"store,omitempty"` // nil: no disk
	Lookups  LookupStatus    `json:"lookups"`
	Feeds    []FeedStatus    `json:"feeds,omitempty"`
	Nacos    *NacosStatus    `json:"nacos,omitempty"` // nil: it does not serve clients of Nacos
	Mirrors  []MirrorStatus  `json:"mirrors,omitempty"`

	// Requests has the requests of clients by registry and outcome. Those for no single registry are under "".
	Requests map[string]map[string]uint64 `json:"requests,omitempty"`

	Parent *ParentStatus `json:"parent,omitempty"` // nil: it is no leaf
	Leaves *LeavesStatus `json:"leaves,omitempty"` // nil: it has no port for leaves
	Copies *CopiesStatus `json:"copies,omitempty"` // nil: it is no member, has no mirror, or is an older node

	Freezes []Freeze `json:"freezes,omitempty"` // the newest first

	ConfigNeeds string `json:"config_needs,omitempty"` // what applies the edits of its configuration file; "": there are none

	Compiling *Compilation `json:"compiling,omitempty"` // nil: it compiles nothing, or is an older node

	Unmatched []Unmatched `json:"unmatched,omitempty"`

	FastPaths []FastPath `json:"fast_paths,omitempty"` // nil from older nodes, and from other systems than Linux
}

// CopiesStatus says how far a member has come in bringing the responses of its mirrors to
// their replicas, the two members that keep each of them.
type CopiesStatus struct {
	Settled       bool   `json:"settled"`      // nothing is queued, and it has compared its disk with all live members
	Queued        int    `json:"queued"`       // responses that it has yet to offer to their replicas
	WithoutRoom   int    `json:"without_room"` // responses that a replica has declined for lack of room; they are not queued
	Received      uint64 `json:"received"`     // as their replica, since its start
	ReceivedBytes uint64 `json:"received_bytes"`
	Crowded       bool   `json:"crowded,omitempty"` // it has evicted or declined copies of responses in use, so some may have only one

	HandOver *HandOverStatus `json:"hand_over,omitempty"` // nil: the member has not been told to forget itself
}

// HandOverStatus says how far a member that leaves for good has come in giving its responses to the others.
type HandOverStatus struct {
	Responses int  `json:"responses"` // that it has; 0: it is still counting, or has none
	Done      int  `json:"done"`
	Finished  bool `json:"finished"` // it ends now
	Left      int  `json:"left"`     // once it has finished: the responses that no other member has taken
}

// A FastPath is a way of serving that the system may refuse. The node then gives the same answers, at a higher cost.
type FastPath struct {
	Name   string `json:"name"`
	Off    string `json:"off,omitempty"` // why, and what that costs; "": it is on
	Remedy string `json:"remedy,omitempty"`
}

// These are the values of [NodeStatus.ConfigNeeds].
const (
	NeedsReload  = "reload"
	NeedsRestart = "restart"
)

// An UnsyncedStatus explains to people why a node is not synced.
type UnsyncedStatus struct {
	Because    string `json:"because"`
	ClientsGet string `json:"clients_get"`
	Remedy     string `json:"remedy"` // whole sentences, with commands and keys in backticks
}

// An Outage explains to people that a node does not reach something, or that a filter fails. Its texts
// are whole sentences, with commands and keys in backticks, and times as in RFC 3339.
type Outage struct {
	Of         string   `json:"of"` // registry, mirror, feed, parent or filter
	Name       string   `json:"name,omitempty"`
	What       string   `json:"what"`
	ClientsGet string   `json:"clients_get"`
	Remedy     string   `json:"remedy"`
	Reasons    []string `json:"reasons"` // the lines of [NodeStatus.Degraded] that it explains
}

// A NacosStatus tells of the clients of Nacos that a node serves.
type NacosStatus struct {
	Connections   int `json:"connections"` // over gRPC
	Subscriptions int `json:"subscriptions"`
	Proxied       int `json:"proxied"` // connections for which the node has one to Nacos
}

// A FeedStatus is the state of a feed, as this node sees it.
type FeedStatus struct {
	Name      string     `json:"name"`
	State     string     `json:"state"`                // following, starting, down, or standby: another node follows it
	LastOK    *time.Time `json:"last_ok,omitempty"`    // the last batch or sign of life
	LastError string     `json:"last_error,omitempty"` // why it is down, or what of it does not work
	DelayMS   int64      `json:"delay_ms"`             // how old the last change was when it was applied, by the clock of its writer
	Changes   uint64     `json:"changes"`              // applied by this node
	Skipped   uint64     `json:"skipped"`              // messages that fit no mapping
	Lost      uint64     `json:"lost"`                 // how often the feed could not tell what had changed
	LastName  string     `json:"last_name,omitempty"`  // the name in the last change
	Reader    string     `json:"reader,omitempty"`     // on standby: the node that reads the feed, and counts its messages
}

// A MemoryStatus is the memory that entries take, and its limit, in bytes.
type MemoryStatus struct {
	Entries int    `json:"entries"`
	Bytes   uint64 `json:"bytes"`
	Limit   uint64 `json:"limit"`
}

// A StoreStatus is the disk tier's state.
type StoreStatus struct {
	State   string `json:"state"`   // ok, slow, full, dead
	Bytes   uint64 `json:"bytes"`   // on disk
	Limit   uint64 `json:"limit"`   // store.max_bytes
	Entries uint64 `json:"entries"` // on disk
	Journal uint64 `json:"journal"` // records kept
	Error   string `json:"error,omitempty"`
}

// A LookupStatus has the number of lookups since the start, by outcome.
type LookupStatus struct {
	Hits     uint64 `json:"hits"`
	Stale    uint64 `json:"stale"`
	Misses   uint64 `json:"misses"`
	Negative uint64 `json:"negative"`
	Errors   uint64 `json:"errors"`
}

// A RegistryStatus is the state of a registry, as this node sees it.
type RegistryStatus struct {
	Name      string      `json:"name"`
	Type      string      `json:"type"`
	Kind      Kind        `json:"kind"`
	State     string      `json:"state"`   // up, degraded (something cannot be read), down, disabled
	Breaker   string      `json:"breaker"` // closed, open, half-open
	Watch     WatchStatus `json:"watch"`
	Services  int         `json:"services"` // entries in memory
	LastOK    *time.Time  `json:"last_ok,omitempty"`
	Unproven  bool        `json:"unproven,omitempty"` // LastOK is from before a change of its settings
	LastError string      `json:"last_error,omitempty"`
	NextTry   *time.Time  `json:"next_try,omitempty"`
	Calls     uint64      `json:"calls"`
	Failures  uint64      `json:"failures"`
	LeftOut   int         `json:"left_out"`        // number of services with a part that cannot be read
	Flaws     Lines       `json:"flaws,omitempty"` // the first of these services, with the reasons

	Warming *WarmingStatus `json:"warming,omitempty"` // nil: the node has a copy of each name that it keeps and can read
	Spare   *SpareStatus   `json:"spare,omitempty"`   // nil: it has no spare copy
}

// A SpareStatus describes the copies that a node keeps only for an outage.
type SpareStatus struct {
	Copies   int   `json:"copies"`
	OldestMS int64 `json:"oldest_ms"` // the greatest age
}

// A WarmingStatus says how far a node is with the names that it keeps.
type WarmingStatus struct {
	Done  int `json:"done"`
	Names int `json:"names"`
}

// A WatchStatus says how many watches on the registry are live, and which node
// has them.
type WatchStatus struct {
	Live  int    `json:"live"`
	Owner string `json:"owner"`
}
