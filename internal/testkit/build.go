package testkit

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// builtNode is the environment variable in which `make test` names the program that it
// has built, so that no test links it again.
const builtNode = "EDGECACHE_TEST_NODE"

// BuildNode builds edgecache to path as it is shipped, with these further flags of
// `go build`. Without flags it needs only what `make build` has compiled. It leaves out
// the debug information, which takes most of the linker's time, and does not ask git,
// which refuses a checkout of another user.
func BuildNode(path string, flags ...string) error {
	if built := os.Getenv(builtNode); built != "" && len(flags) == 0 {
		return os.Symlink(built, path)
	}
	root, err := findRoot()
	if err != nil {
		return err
	}
	args := append([]string{"build", "-C", filepath.Join(root, "cmd", "edgecache"), "-buildvcs=false", "-ldflags=-s -w", "-o", path}, flags...)
	if out, err := exec.Command(filepath.Join(root, "scripts", "go"), args...).CombinedOutput(); err != nil {
		return fmt.Errorf("go %s: %w\n%s", args, err, out)
	}
	return nil
}

// InRepository returns the absolute path of a file of the repository.
func InRepository(t testing.TB, file ...string) string {
	t.Helper()
	root, err := findRoot()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(root, filepath.Join(file...))
}

// findRoot looks for the program above the working directory, since a test may
// belong to another module of the repository.
func findRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "cmd", "edgecache")); err == nil {
			return dir, nil
		}
	}
	return "", errors.New("no cmd/edgecache above the working directory: run the test in its package")
}

// KeepNoCompiledPlugins keeps the commands for plugins from writing to the cache directory of
// the user who runs the tests. TestMain calls it.
func KeepNoCompiledPlugins() {
	if err := os.Setenv("EDGECACHE_PLUGIN_CACHE", "off"); err != nil {
		panic(err)
	}
}
