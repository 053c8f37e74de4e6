// Package callkind has the first byte of each call between members. All packages share one
// channel for their calls, and a node gives each call to the package that its kind belongs to.
package callkind

// The calls of package rollout begin with a brace.
const (
	Challenge = 'A'
	Roster    = 'C'
	Freezes   = 'F'
	Ledger    = 'H'
	PluginLog = 'P'
	Roll      = 'R'
	Restart   = 'S'
	Tokens    = 'T'
	View      = 'V'
)
