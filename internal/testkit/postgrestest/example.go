package postgrestest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func example(t testing.TB, file ...string) string {
	return testkit.InRepository(t, "wasm-examples", "postgres", filepath.Join(file...))
}

// Schema returns the SQL of the example's README, which makes the table and its triggers.
func Schema(t testing.TB) string {
	t.Helper()
	readme, err := os.ReadFile(example(t, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, sql, _ := strings.Cut(string(readme), "```sql\n")
	sql, _, _ = strings.Cut(sql, "```")
	return sql
}

// Module builds the example, and returns its path. All tests and scripts/dist
// use the same flags, so Go's cache leaves only the linking to each.
func Module(t testing.TB) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "postgres.wasm")
	build := exec.Command("go", "build", "-buildvcs=false", "-trimpath", "-buildmode=c-shared", "-ldflags=-s -w -buildid=", "-o", path, ".")
	build.Dir, build.Env = example(t, "adapter"), append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=", "GOGC=400")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	testkit.CopyFile(t, example(t, "adapter", "postgres.yaml"), filepath.Join(filepath.Dir(path), "postgres.yaml"))
	return path
}
