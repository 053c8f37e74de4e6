package registry

import "time"

// CompileTime is how long a node lets the compilation of one module take. It is measured by the
// clock, and leaves room for a busy or throttled machine.
const CompileTime = 5 * time.Minute

// A Compilation is a node's work on a plugin's module. Reloads and rollouts wait for it.
type Compilation struct {
	Plugin string `json:"plugin"` // the name in the module's manifest
	ForMS  int64  `json:"for_ms"` // the time since it began
}

// InTime reports whether there is a compilation that is worth waiting for. c may be nil. After
// [CompileTime] the node should have ended the compilation, so the node itself hangs.
func (c *Compilation) InTime() bool { return c != nil && c.ForMS <= CompileTime.Milliseconds() }
