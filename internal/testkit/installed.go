package testkit

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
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

// Installed is [Find] for a test, which thereby is an [Integration] test. If the server
// is not there, it calls [Missing].
func Installed(t testing.TB, name string, file ...string) string {
	t.Helper()
	Integration(t, name)
	path, err := Find(name, file...)
	if err != nil {
		Missing(t, fmt.Sprintf("%s is not installed (see scripts/install/*): %v", name, err))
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
