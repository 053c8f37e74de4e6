package registrytest

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// Servers is the environment variable that says which real servers tests use:
// all of them, as `make servers` does, or only those that are installed.
const (
	Servers   = testkit.Servers
	All       = testkit.All
	AsPresent = testkit.AsPresent
)

// Installed returns the directory into which scripts/install-NAME puts a real
// server. Such servers take minutes to install and long to start, so tests with
// them run with `make servers` only. There, each server must be installed.
func Installed(t testing.TB, name string) string {
	t.Helper()
	testkit.Slow(t, name)
	return testkit.Installed(t, name)
}

// Present is Installed for servers that start at once. Quick tests with them run
// wherever the server is installed. In CI, it must be.
func Present(t testing.TB, name string) string {
	t.Helper()
	return testkit.Installed(t, name)
}
