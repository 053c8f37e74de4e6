package testkit

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Bundle bundles a script with the npm packages of scripts/install/script-libraries, which are in
// the directory libraries. It returns the path of the result.
func Bundle(t testing.TB, libraries, script string) string {
	t.Helper()
	packages, out := filepath.Join(libraries, "node_modules"), filepath.Join(t.TempDir(), filepath.Base(script))
	esbuild := exec.CommandContext(t.Context(), filepath.Join(packages, ".bin", "esbuild"), "--bundle", "--format=esm", "--outfile="+out, script)
	esbuild.Env = append(os.Environ(), "NODE_PATH="+packages)
	if said, err := esbuild.CombinedOutput(); err != nil {
		t.Fatalf("esbuild: %v\n%s", err, said)
	}
	return out
}
