// Command api compares the public packages with those of the last release. It
// fails if a program that was written for that release does not compile any more.
// scripts/api runs it, with the root of the repository as its argument.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const module = "github.com/edgecache/edgecache/"

// release is the commit of the last release.
const release = "11b3e1b5"

// accepted has the deliberate breaks since that release, each as the whole line that this command
// would print. The changelog has their upgrade steps.
var accepted = []string{
	// http.DefaultTransport must be an *http.Transport, which refuses a name with a colon.
	`pdk/go/handler: Inherited: value changed from ":inherited" to "edgecache-inherited"`,
}

// kit has the packages for plugins in Go.
var kit = []string{
	module + "pdk/go",
	module + "pdk/go/adapter",
	module + "pdk/go/adapter/httpclient",
	module + "pdk/go/adapter/socket",
	module + "pdk/go/adapter/stream",
	module + "pdk/go/handler",
}

// targets has the packages that the manual offers. All others promise nothing.
var targets = []target{
	{".", "linux", "amd64", append([]string{module + "client"}, kit...)},
	{".", "wasip1", "wasm", kit}, // as plugins are built
	{"client/grpcresolver", "linux", "amd64", []string{module + "client/grpcresolver"}},
	{"client/micro", "linux", "amd64", []string{module + "client/micro"}},
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: api ROOT")
		os.Exit(2)
	}
	found, err := inspect(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "api:", err)
		os.Exit(1)
	}
	found = slices.DeleteFunc(found, isAccepted)
	if len(found) > 0 {
		slices.Sort(found)
		fmt.Println("Programs that were written for the last release do not compile any more. Restore the names:")
		for _, line := range slices.Compact(found) {
			fmt.Println("\t" + strings.ReplaceAll(line, module, ""))
		}
		os.Exit(1)
	}
}

func isAccepted(line string) bool {
	return slices.Contains(accepted, strings.ReplaceAll(line, module, ""))
}

// inspect returns a line for each break since the release.
func inspect(root string) ([]string, error) {
	work, err := os.MkdirTemp("", "api-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	released := filepath.Join(work, release)
	if err := checkOut(root, release, released); err != nil {
		return nil, err
	}
	var found []string
	for _, t := range targets {
		now, err := load(root, t)
		if err != nil {
			return nil, err
		}
		old, err := load(released, t)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", release, err)
		}
		found = append(found, breaks(t.public, old, now)...)
	}
	return found, nil
}

// checkOut writes the files of a commit into a new directory.
func checkOut(root, commit, dir string) error {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	archive := dir + ".tar"
	if out, err := exec.Command("git", "-C", root, "archive", "-o", archive, commit).CombinedOutput(); err != nil {
		return fmt.Errorf("reading the release %s, which a shallow clone gets with git fetch --unshallow: %w: %s", commit, err, out)
	}
	if out, err := exec.Command("tar", "-x", "-f", archive, "-C", dir).CombinedOutput(); err != nil {
		return fmt.Errorf("unpacking the release %s: %w: %s", commit, err, out)
	}
	return nil
}
