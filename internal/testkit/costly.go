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

// WithoutRace skips a test under the race detector, which would multiply its cost
// and find nothing that smaller tests do not. It is for tests of sizes, limits and
// documents that `make test` runs, so never for one that is [Costly].
func WithoutRace(t testing.TB) {
	t.Helper()
	if Race {
		t.Skip("costly with the race detector: make test runs it")
	}
}

// Rounds returns how many rounds a random test makes: n, or a quarter of them under
// the race detector.
func Rounds(n int) int {
	if Race {
		return n / 4
	}
	return n
}
