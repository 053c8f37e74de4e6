package testkit

import (
	"flag"
	"os"
	"strings"
	"testing"
)

// Servers is the environment variable that turns on the [Integration] tests. With All,
// every server must be installed. With AsPresent, a test whose server is missing is
// skipped.
const (
	Servers   = "EDGECACHE_TEST_SERVERS"
	All       = "all"
	AsPresent = "installed"
)

// Versions is the environment variable that limits the [Integration] tests to one version of
// each server, if it is OneVersion.
const (
	Versions   = "EDGECACHE_TEST_VERSIONS"
	OneVersion = "one"
)

// LeftTo begins the message of a test that is skipped because another tier runs it. The
// name of that tier follows.
const LeftTo = "left to make "

// Integrating reports whether tests may use more than Go: real servers, a browser, other
// compilers, and root. `make test` never lets them, even if all of that is there.
func Integrating() bool {
	which := os.Getenv(Servers)
	return which == All || which == AsPresent
}

// Integration leaves a test that needs more than Go to `make integration`.
func Integration(t testing.TB, needs string) {
	t.Helper()
	if !Integrating() {
		t.Skipf(LeftTo+"integration: it needs %s, and runs with %s=%s", needs, Servers, AsPresent)
	}
}

// FurtherVersion is [Integration] for a test of a server's second or third version, or of an
// earlier release of edgecache. Those take long to install, so [Versions] can leave them out.
func FurtherVersion(t testing.TB, needs string) {
	t.Helper()
	Integration(t, needs)
	if os.Getenv(Versions) == OneVersion {
		t.Skipf(LeftTo+"integration: it needs %s, and runs without %s=%s", needs, Versions, OneVersion)
	}
}

// Costly leaves a test that needs more than two seconds to `make integration`. It must be called
// in the test's own function, where scripts/integration looks for it.
func Costly(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip(LeftTo + "integration: it is costly, and runs without -short")
	}
}

// CostlyExcept is for the TestMain of a package in which all but the named tests are
// [Costly]. With -run, that flag decides instead.
func CostlyExcept(tests ...string) {
	flag.Parse()
	if run := flag.Lookup("test.run").Value; testing.Short() && run.String() == "" {
		_ = run.Set("^(" + strings.Join(tests, "|") + ")$") // the flag takes any text
	}
}

// WithoutRace skips a test under the race detector, which would multiply its cost
// and find nothing that smaller tests do not. It is for tests of sizes, limits and
// documents.
func WithoutRace(t testing.TB) {
	t.Helper()
	if Race {
		t.Skip(LeftTo + "test or integration: it is costly with the race detector")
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
