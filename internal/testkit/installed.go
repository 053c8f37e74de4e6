package testkit

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// Servers is the environment variable that turns on the [Slow] tests. With All,
// every server must be installed. With AsPresent, a test whose server is missing
// is skipped.
const (
	Servers   = "EDGECACHE_TEST_SERVERS"
	All       = "all"
	AsPresent = "installed"
)

// Find returns the directory into which a script in scripts/ installs the server
// with this name, or the path of a file below that directory. It is an error if
// the path does not exist.
func Find(name string, file ...string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, "edgecache", name, filepath.Join(file...))
	if _, err := os.Stat(path); err != nil {
		return "", err
	}
	return path, nil
}

// Installed is [Find] for a test. If the server is not there, it calls [Missing].
func Installed(t testing.TB, name string, file ...string) string {
	t.Helper()
	path, err := Find(name, file...)
	if err != nil {
		Missing(t, fmt.Sprintf("%s is not installed (see scripts/install-*): %v", name, err))
	}
	return path
}

// Missing ends a test that lacks a server. It skips the test, except in CI and
// where all servers were asked for: there a skip would hide that nothing was tested.
func Missing(t testing.TB, why string) {
	t.Helper()
	if os.Getenv("CI") != "" || os.Getenv(Servers) == All {
		t.Fatal(why)
	}
	t.Skip(why)
}

// Slow leaves a test to `make servers`, because its server takes minutes to
// install or long to start. The test is skipped unless [Servers] is set.
func Slow(t testing.TB, server string) {
	t.Helper()
	if which := os.Getenv(Servers); which != All && which != AsPresent {
		t.Skipf("`make servers` runs this test with a real %s, and so does %s=%s", server, Servers, AsPresent)
	}
}
