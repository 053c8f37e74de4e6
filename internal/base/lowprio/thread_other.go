//go:build !linux

package lowprio

// Begin has an effect only on Linux.
func Begin() (end func()) { return func() {} }
