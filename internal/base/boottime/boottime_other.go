//go:build !linux

package boottime

import "time"

// Now returns false, because this system has no such clock. So ages may lack
// the time that the machine slept, and a node that wakes up may report itself
// as synced for some seconds.
func Now() (t time.Duration, ok bool) { return 0, false }

// Slept returns false, for the same reason.
func Slept() (t time.Duration, ok bool) { return 0, false }
