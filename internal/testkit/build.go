package testkit

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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
	return build(root, path, flags...)
}

// Program is [BuildNode] for one test, and returns the path.
func Program(t testing.TB) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "edgecache")
	if err := BuildNode(path); err != nil {
		t.Fatal(err)
	}
	return path
}

// build builds the node of a source tree with the settings of this repository.
func build(source, path string, flags ...string) error {
	root, err := findRoot()
	if err != nil {
		return err
	}
	args := []string{"build", "-C", filepath.Join(source, "cmd", "edgecache"), "-buildvcs=false", "-ldflags=-s -w", "-o", path}
	// The compiler is faster if it collects garbage seldom.
	return command("env", slices.Concat([]string{"GOGC=400", filepath.Join(root, "scripts", "go")}, args, flags)...)
}

// BuildRelease returns the program of a commit, which it builds once for all clones.
func BuildRelease(commit string) (string, error) {
	return buildRelease(commit, "edgecache", func(source, path string) error { return build(source, path) })
}

func buildRelease(commit, name string, build func(source, path string) error) (string, error) {
	root, err := findRoot()
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, "edgecache", "release-"+commit, name)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return "", err
	}
	source, err := os.MkdirTemp(filepath.Dir(path), "source-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(source)
	archive, built := filepath.Join(source, "release.tar"), filepath.Join(source, "built")
	if err := command("git", "-C", root, "archive", "-o", archive, commit); err != nil {
		return "", fmt.Errorf("reading the release %s, which a shallow clone gets with git fetch --unshallow: %w", commit, err)
	}
	if err := command("tar", "-x", "-f", archive, "-C", source); err != nil {
		return "", err
	}
	if err := build(source, built); err != nil {
		return "", err
	}
	return path, os.Rename(built, path)
}

func command(program string, args ...string) error {
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w\n%s", filepath.Base(program), args, err, out)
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
