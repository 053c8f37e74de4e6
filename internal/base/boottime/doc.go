// Package boottime reads the clock that continues while the machine sleeps.
// Go's monotonic clock stops then.
package boottime
