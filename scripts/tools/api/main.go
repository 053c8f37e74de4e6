// Command api compares the packages that other programs can import with those
// of each release. It fails if a program that was written for a release does
// not compile any more, or if a package became importable by accident.
// scripts/api runs it, with the root of the repository as its argument.
package main

import (
	_ "embed"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const module = "github.com/edgecache/edgecache/"

// releases are the commits that programs may be written for.
var releases = []string{"918ffa7", "08b8249", "019b8db8", "4cdbddcb", "42eff92a", "d343d4fe", "e2d6a81c"}

var targets = []target{
	{".", "./...", "linux", "amd64"},
	{".", "./pdk/go/...", "wasip1", "wasm"}, // as plugins are built
	{"client/grpcresolver", "./...", "linux", "amd64"},
	{"client/micro", "./...", "linux", "amd64"},
}

// accepted has the findings that are no error.
//
//go:embed accepted.txt
var accepted string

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
	if report := judge(found, accepted); report != "" {
		fmt.Print(report)
		os.Exit(1)
	}
}

// inspect returns a line for each break since a release, and for each
// importable package that no release has.
func inspect(root string) ([]string, error) {
	work, err := os.MkdirTemp("", "api-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	for _, release := range releases {
		if err := checkOut(root, release, filepath.Join(work, release)); err != nil {
			return nil, err
		}
	}
	var found []string
	for _, t := range targets {
		now, err := load(root, t)
		if err != nil {
			return nil, err
		}
		added := maps.Clone(now)
		for _, release := range releases {
			old, err := load(filepath.Join(work, release), t)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", release, err)
			}
			for _, change := range breaks(old, now) {
				found = append(found, release+" "+change)
			}
			for path := range old {
				delete(added, path)
			}
		}
		for path := range added {
			found = append(found, "new "+path)
		}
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

// judge returns the report about the findings that are not accepted, and about
// the accepted ones that were not found. It is empty if all is well.
func judge(found []string, accepted string) string {
	listed := map[string]bool{}
	for line := range strings.Lines(accepted) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			listed[line] = true
		}
	}
	unused := maps.Clone(listed)
	var broken, added []string
	for _, line := range found {
		line = strings.ReplaceAll(line, module, "")
		delete(unused, line)
		switch {
		case listed[line]:
		case strings.HasPrefix(line, "new "):
			added = append(added, line)
		default:
			broken = append(broken, line)
		}
	}
	const file = "scripts/tools/api/accepted.txt"
	return section("Programs that were written for these releases do not compile any more. Restore the names:", broken) +
		section("Other programs can import these packages. Move them below internal/, or list them in "+file+" if they are meant for users:", added) +
		section("These lines of "+file+" do not apply any more. Delete them:", slices.Collect(maps.Keys(unused)))
}

func section(title string, lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	slices.Sort(lines)
	return title + "\n\t" + strings.Join(slices.Compact(lines), "\n\t") + "\n"
}
