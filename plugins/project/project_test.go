package project

import (
	"os"
	"path/filepath"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// enter makes a new folder with these files the working directory.
func enter(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEachWayToNameAProjectFindsItsFile(t *testing.T) {
	enter(t, map[string]string{"wrangler.toml": "name = 'a'\nmain = 'src/a.ts'", "wrangler.prod.json": `{"name": "b", "main": "src/a.ts"}`,
		"src/a.ts": "", "src/a.bundle.js": "", "src/other.ts": ""})
	for path, name := range map[string]string{".": "a", "wrangler.toml": "a", "src/a.ts": "a", "src/a.bundle.js": "a", "wrangler.prod.json": "b", "src/other.ts": ""} {
		if p, err := Read(path, ""); err != nil || p.Name != name {
			t.Errorf("%s: %+v, %v, want %q", path, p, err, name)
		}
	}
	for _, path := range []string{"", "src", "src/a.bundle.js", "https://a.test/a.ts"} {
		if Is(path) {
			t.Errorf("%q counts as a project", path)
		}
	}
}
