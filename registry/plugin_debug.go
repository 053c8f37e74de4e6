package registry

import "time"

// A PluginLog is the end of what a plugin has said and done.
type PluginLog struct {
	Lines []PluginLine `json:"lines"`          // the oldest first
	Last  uint64       `json:"last"`           // the number after which to ask next time
	Lost  uint64       `json:"lost,omitempty"` // how many lines that were asked for are no longer kept

	Node  string   `json:"node,omitempty"`  // whose log this is
	Peers []string `json:"peers,omitempty"` // the other members, each of which has a log of its own
}

// PluginNotice is the kind of a line that says what the node leaves out, ignores or overrides in a plugin's output.
const PluginNotice = "notice"

// A PluginLine is one line of a [PluginLog]. Its texts have no control characters, and
// no secret that the node knows.
type PluginLine struct {
	At      time.Time `json:"at"`
	Kind    string    `json:"kind"`              // a level of the plugin's own lines: debug, info, warn, error; or http, socket, dns, answer, notice, failure, trial
	SHA256  string    `json:"sha256"`            // of the module
	Service string    `json:"service,omitempty"` // that was looked up, or for which a filter failed
	Text    string    `json:"text"`              // of a request: what was asked
	Outcome string    `json:"outcome,omitempty"` // of a request: its status, or why there is none
	TookMS  float64   `json:"took_ms,omitempty"` // of a request: the time until the answer began
}

// A PluginFixture is a failed call as a test of the plugin.
type PluginFixture struct {
	Failure PluginFailure `json:"failure"`
	YAML    string        `json:"yaml"` // the file for `edgecache plugin test`
}
