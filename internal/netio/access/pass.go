package access

import (
	"context"

	"github.com/edgecache/edgecache/registry"
)

// A Pass says what the token of a leaf allows.
type Pass struct {
	Token             string // its name
	Anonymous         bool   // the data port has no tokens
	Invalidate, Write bool
	Registries        []string        // those that it may invalidate and write to; nil: all
	Reads             *registry.Reads // nil: everything
	// Allowed ends when any of this changes, when the token expires, and at the latest
	// with the data port.
	Allowed context.Context
	Release func()
	// Audit tells the audit log what a leaf has asked for, and why it was refused.
	Audit func(leaf, what, detail string, err error)
}
