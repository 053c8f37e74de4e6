// Package callkind has the first byte of each call between members. All packages share one
// channel for their calls, and a node gives each call to the package that its kind belongs to.
package callkind

// The calls of package rollout begin with a brace. A node of 019b8db8 knows those, ClusterIDs and View.
const (
	Challenge  = 'A'
	Census     = 'C'
	Freezes    = 'F'
	Ledger     = 'H'
	ClusterIDs = 'L'
	Roll       = 'R'
	Tokens     = 'T'
	View       = 'V'
)
