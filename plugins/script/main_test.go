package script_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
)

var (
	discard = slog.New(slog.DiscardHandler)
	modules = guest.NewCache("", guest.Compile, guest.Defaults(), discard) // so that each engine is compiled once
)

func TestMain(m *testing.M) {
	defer modules.Close()
	m.Run()
}

// write writes a script whose manifest is its first line, and returns its path.
func write(t testing.TB, manifest, code string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "mine.js")
	if err := os.WriteFile(path, []byte("/* edgecache {name: mine, "+manifest+"} */\n"+code), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("the error is %v, want one with %q", err, part)
		}
	}
}
