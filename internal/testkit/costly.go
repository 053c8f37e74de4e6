package testkit

import "testing"

// Costly skips a test that needs many seconds of a processor if -short is set, as
// it is in `make test`.
func Costly(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("costly: make race runs it, and so does go test without -short")
	}
}
