package testkit_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAServerThatIsInstalledIsUsedOnlyInIntegration(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("CI", "true")
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(cache, "edgecache", "present"), 0o700); err != nil {
		t.Fatal(err)
	}
	for servers, want := range map[string]string{"": "skip: left to make integration", testkit.AsPresent: "", testkit.All: ""} {
		t.Setenv(testkit.Servers, servers)
		s := observe(t, func(t testing.TB) { testkit.Installed(t, "present") })
		if got, _, _ := strings.Cut(s.end, ": it needs present"); got != want {
			t.Errorf("with %q: %q, want %q", servers, s.end, want)
		}
	}
}

func TestAFurtherVersionIsLeftOutOnlyOnRequest(t *testing.T) {
	const skip = "skip: left to make integration"
	for _, row := range []struct{ servers, versions, want string }{
		{"", "", skip}, {testkit.All, testkit.OneVersion, skip}, {testkit.All, "", ""},
	} {
		t.Setenv(testkit.Servers, row.servers)
		t.Setenv(testkit.Versions, row.versions)
		s := observe(t, func(t testing.TB) { testkit.FurtherVersion(t, "another") })
		if got, _, _ := strings.Cut(s.end, ": it needs another"); got != row.want {
			t.Errorf("with %q and %q: %q, want %q", row.servers, row.versions, s.end, row.want)
		}
	}
}
