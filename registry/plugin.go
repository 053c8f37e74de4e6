package registry

import (
	"errors"
	"time"
)

// ErrMinKeep is returned by a filter that has done its work, but would have
// left fewer instances than the operator wants to keep. The selection then
// stays as it was. ErrMinKeepFinal means the same, and that no later filter may
// run.
var (
	ErrMinKeep      = errors.New("fewer than min_keep would be left")
	ErrMinKeepFinal = errors.New("fewer than min_keep would be left, finally")
)

// A PluginStatus is the state of a plugin on this node.
type PluginStatus struct {
	Name       string            `json:"name"`   // in the configuration
	Kind       string            `json:"kind"`   // filter, handler, adapter
	Plugin     string            `json:"plugin"` // name and version of its manifest; a built-in plugin has the name builtin:NAME
	SHA256     string            `json:"sha256"`
	ABI        string            `json:"abi"`
	Generation int               `json:"generation"`
	State      string            `json:"state"`           // of the running module: ok, or failing if calls have lately failed
	Error      string            `json:"error,omitempty"` // why an older module runs, and not the one at the configured path
	Breaker    string            `json:"breaker"`         // closed, open, half-open; of a filter the worst of its breakers
	Calls      uint64            `json:"calls"`           // of guests
	Memoized   uint64            `json:"memoized"`        // requests that got a remembered verdict, or a kept result of a handler
	Skipped    uint64            `json:"skipped"`         // requests while the breaker was open
	Failures   map[string]uint64 `json:"failures"`        // by kind

	Running PluginCounts `json:"running"` // of the generation that runs; the other counts include earlier ones

	LastFailure    string          `json:"last_failure,omitempty"`    // kind, reason, service and version of the last failed call
	RecentFailures []PluginFailure `json:"recent_failures,omitempty"` // the newest first

	Warning string `json:"warning,omitempty"` // what the version loses, and whom a handler newly admits or refuses, by the trial of the last reload

	// The fields below are of handlers only. They have globs, and an empty list matches all.
	Registries []string `json:"registries,omitempty"` // the mirrors that it answers
	Services   []string `json:"services,omitempty"`   // their paths

	// The fields below are of filters only.
	Unfiltered uint64   `json:"unfiltered,omitempty"` // answers that went out without the filter
	OpenFor    []string `json:"open_for,omitempty"`   // the only services for which Breaker is not closed; empty: it is about all

	Recycled   uint64  `json:"recycled"`    // instances that were replaced because their memory had grown
	LogDropped uint64  `json:"log_dropped"` // log lines that were dropped because there were too many
	LatencyUS  float64 `json:"latency_us"`  // mean time of some of the guest's calls; 0: none yet
	Instances  int64   `json:"instances"`
	Memory     uint64  `json:"memory"` // most memory of an instance, in bytes

	// The fields below are of adapters, and the first two also of handlers.
	Requests uint64 `json:"requests,omitempty"` // HTTP requests
	Denied   uint64 `json:"denied,omitempty"`   // HTTP requests that the operator does not allow, and that were not made
	Kept     uint64 `json:"kept,omitempty"`     // bytes of its key-value data on this node
}

// PluginCounts count the calls of one generation of a plugin.
type PluginCounts struct {
	Calls  uint64 `json:"calls"`
	Failed uint64 `json:"failed"` // some failures come before the guest is called, so this may exceed Calls
	Own    uint64 `json:"own"`    // those of Failed for which the plugin is to blame, and not an outage of its registry

	Unfiltered uint64 `json:"unfiltered,omitempty"` // answers that went out without the filter
	Pending    uint64 `json:"pending,omitempty"`    // calls of a filter that are slow or have failed, and are not counted yet
}

// A PluginFailure stands for the failures of one kind and cause that one version of a plugin
// has had for one service.
type PluginFailure struct {
	At       time.Time `json:"at"` // of the last one
	Count    uint64    `json:"count"`
	Kind     string    `json:"kind"`
	Registry string    `json:"registry"`
	Service  string    `json:"service,omitempty"` // "": the call was about no single service
	Plugin   string    `json:"plugin"`            // as in PluginStatus
	SHA256   string    `json:"sha256"`
	Error    string    `json:"error"` // of the last one
}

// Problem returns a text for operators, or "" if all is well. It says why calls
// fail, and why an older module runs than the one at the configured path.
func (s *PluginStatus) Problem() string {
	problem := ""
	if s.State != PluginOK {
		problem = s.LastFailure
	}
	if s.Error == "" {
		return problem
	}
	if problem != "" {
		problem += "; "
	}
	return problem + "an older module runs: " + s.Error
}

// These are the states of a plugin.
const (
	PluginOK      = "ok"
	PluginFailing = "failing"
)
