package testkit_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAMissingServerIsSkippedOnlyWhereNobodyCountsOnIt(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	for _, c := range []struct{ ci, servers, want string }{
		{"", testkit.AsPresent, "skip"}, {"", testkit.All, "fatal"}, {"true", testkit.AsPresent, "fatal"},
	} {
		t.Setenv("CI", c.ci)
		t.Setenv(testkit.Servers, c.servers)
		s := observe(t, func(t testing.TB) { testkit.Installed(t, "absent") })
		if !strings.HasPrefix(s.end, c.want+": absent is not installed") {
			t.Errorf("%+v: %q", c, s.end)
		}
	}
}

func TestAServerIsFoundInTheUsersCache(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	want := filepath.Join(cache, "edgecache", "present", "bin")
	if err := os.MkdirAll(want, 0o700); err != nil {
		t.Fatal(err)
	}
	if got, err := testkit.Find("present", "bin"); got != want || err != nil {
		t.Errorf("%q, %v, want %q", got, err, want)
	}
	if got, err := testkit.Find("present", "bin", "program"); err == nil {
		t.Errorf("%q is found in an empty directory", got)
	}
}
