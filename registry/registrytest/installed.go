package registrytest

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// Servers is the environment variable that says which real servers tests use:
// all of them, as `make integration` does, or only those that are installed.
const (
	Servers   = testkit.Servers
	All       = testkit.All
	AsPresent = testkit.AsPresent
)

// Installed returns the directory into which scripts/install/NAME puts a real
// server. The test is skipped unless [Servers] is set, as it is in `make integration`.
func Installed(t testing.TB, name string) string {
	t.Helper()
	return testkit.Installed(t, name)
}

// Present is [Installed] without regard to [Servers]: it finds a server wherever that
// is installed. In CI, it must be.
func Present(t testing.TB, name string) string {
	t.Helper()
	path, err := testkit.Find(name)
	if err != nil {
		testkit.Missing(t, name+" is not installed (see scripts/install/*): "+err.Error())
	}
	return path
}
