//go:build !linux

package testkit

// hold does nothing, because here a bound socket would lock out the test's own server.
func hold(int) (release func() error, err error) { return func() error { return nil }, nil }
