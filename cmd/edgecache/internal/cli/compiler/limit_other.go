//go:build !linux

package compiler

import "time"

// limitSelf does nothing, because this system has no such limits. The parent
// process limits the time.
func limitSelf(uint64, time.Duration, func()) error { return nil }
