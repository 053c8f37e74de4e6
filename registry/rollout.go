package registry

import (
	"strings"
	"time"
)

// ConfigRollout takes the place of the plugin in a rollout that reloads the configuration of all
// members. No plugin can have this name.
const ConfigRollout = "(configuration)"

// A RolloutRequest asks a node to change the version of a managed plugin on all members, or to reload them.
type RolloutRequest struct {
	Plugin string
	Undo   bool // of a reload: end the one that runs, or return from the last one

	// These three are the new version. The module was uploaded before. Without
	// SHA256 the rollout is a rollback.
	SHA256              string
	Manifest, Signature []byte

	ToFile  bool          // of a rollback: return to the module that each node's file names
	DryRun  bool          // end after the trials
	Force   bool          // switch although a trial refuses the version
	MaxLoss string        // the share of answers or instances that the version may lose in a trial, as in "10%"; "": the default
	After   string        // the id of a dry run whose trials count for this rollout; "": none
	Observe time.Duration // how long the first node is observed; 0: no node is
}

// A Rollout says how far a change of a plugin's version has come.
type Rollout struct {
	ID          string        `json:"id"`
	Plugin      string        `json:"plugin"`
	Coordinator string        `json:"coordinator"` // the node that runs it
	State       string        `json:"state"`
	Error       string        `json:"error,omitempty"`    // why it was refused or undone
	Sequence    uint64        `json:"sequence,omitempty"` // of the version that it has confirmed
	Nodes       []RolloutNode `json:"nodes"`
}

// The states of a rollout. The first two are not final.
const (
	RolloutStaging   = "staging"
	RolloutSwitching = "switching"
	RolloutTried     = "tried"   // a dry run has ended
	RolloutRefused   = "refused" // no node was switched
	RolloutUndone    = "undone"  // the nodes that were switched have gone back
	RolloutDone      = "done"
)

// RollbackAsked begins the error of a rollout that a rollback has undone.
const RollbackAsked = "a rollback was asked"

// Ended reports whether the state is final.
func (r *Rollout) Ended() bool { return r.State != RolloutStaging && r.State != RolloutSwitching }

// A RolloutNode is one member's part in a rollout.
type RolloutNode struct {
	Name    string       `json:"name"`
	State   string       `json:"state"`
	Error   string       `json:"error,omitempty"`
	Running string       `json:"running,omitempty"` // the version before the rollout
	New     string       `json:"new,omitempty"`
	Trial   *PluginTrial `json:"trial,omitempty"`
	Calls   uint64       `json:"calls"`             // of the new version, while it was observed
	Failed  uint64       `json:"failed"`            // of these
	Warning string       `json:"warning,omitempty"` // says that their share is higher than before
	Outage  bool         `json:"outage,omitempty"`  // the former version fails these calls too, or there is none and the failures are not the plugin's

	Compiling string `json:"compiling,omitempty"` // the plugin that the member is compiling, which may be another one

	// These are of a reload. They list keys and entries of the configuration, separated by commas, and never their values.
	Changes string `json:"changes,omitempty"`
	Kept    string `json:"kept,omitempty"` // what has not gone back, or applies despite a refusal, because it may take access away

	FileWarnings int `json:"file_warnings,omitempty"` // of a reload: how many warnings edgecache check has for the member's file

	// EntryLosses has a line for each mirror of which a reload makes entries on the member stale or useless.
	EntryLosses string `json:"entry_losses,omitempty"`
}

// The states of a member in a rollout.
const (
	NodeAway      = "away"      // it catches up when it returns
	NodeUnmanaged = "unmanaged" // its file has no such plugin with managed: true
	NodeWaiting   = "waiting"
	NodeRefused   = "refused"
	NodeStaged    = "staged"
	NodeSwitched  = "switched"
	NodeReturned  = "returned"
	NodeConfirmed = "confirmed"
	NodeLost      = "lost" // it has not acknowledged the end, and finds it out by itself
)

// A PluginTrial says how a new version would answer differently on one node.
type PluginTrial struct {
	Names       int                `json:"names"`                // held names that were compared
	Requests    int                `json:"requests"`             // sampled requests that were compared
	Calls       []string           `json:"calls,omitempty"`      // of an adapter: list, watch, if they were compared
	Unanswered  bool               `json:"unanswered,omitempty"` // of an adapter: names are held, but the running version has answered for none
	Differing   int                `json:"differing"`
	Differences []PluginDifference `json:"differences,omitempty"` // the worst 20
	Fields      []PluginField      `json:"fields,omitempty"`      // in what all differences lie
	Refusal     string             `json:"refusal,omitempty"`     // why the version must not take over
	Fault       string             `json:"fault,omitempty"`       // the Refusal, if no limit of losses would lift it
	Losses      []PluginLoss       `json:"losses,omitzero"`       // nil: the node's release does not measure them
	Warnings    []string           `json:"warnings,omitempty"`    // the worst loss of each plugin, also below the limit
	Notices     []string           `json:"notices,omitempty"`     // of an adapter: those that only the new version has caused
}

// A PluginField says in how many answers a new version changes one field, such as the health of instances.
type PluginField struct {
	Field   string `json:"field"`
	Changed int    `json:"changed"`
	Of      int    `json:"of"`
	Example string `json:"example,omitempty"`
}

// A PluginLoss says how much a new version loses of one thing that the running version answers.
type PluginLoss struct {
	What     string `json:"what"` // for people, such as names or instances
	Lost     int    `json:"lost"`
	Of       int    `json:"of"`
	Usual    bool   `json:"usual,omitempty"`    // such losses are the plugin's job, so only a limit that the caller has set applies
	Presumed bool   `json:"presumed,omitempty"` // the node has seen no request, so it counts only if no other node has
	Examples string `json:"examples,omitempty"`
}

// A PluginDifference is one answer that a new version would change.
type PluginDifference struct {
	Registry string `json:"registry"`
	Service  string `json:"service,omitempty"`
	Request  string `json:"request,omitempty"` // which selectors and attributes the request had, never their values; or list, watch
	Change   string `json:"change"`            // admits, fails, unreached, vanishes, refuses, differs
	Running  string `json:"running"`
	New      string `json:"new"`
}

// A PluginVersion says which version of a plugin one member runs.
type PluginVersion struct {
	Node     string `json:"node"`
	Plugin   string `json:"plugin,omitempty"` // "": the member did not answer
	Runs     string `json:"runs,omitempty"`
	From     string `json:"from,omitempty"`     // file, deploy, or rollout while the version is not confirmed
	Sequence uint64 `json:"sequence,omitempty"` // of the last rollout that the member knows
	Error    string `json:"error,omitempty"`    // why it does not run the wanted version, or did not answer
}

// SameCause reports whether two texts of differences are equal but for the names of their services.
func SameCause(a, serviceA, b, serviceB string) bool {
	return a == b || serviceA != "" && strings.ReplaceAll(a, serviceA, serviceB) == b
}
