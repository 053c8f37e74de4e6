// Command dist builds what users install: a program for each platform in an
// archive, packages for Debian and for systems with rpm, images for containers,
// lists of the modules in them, and checksums of all. The same commit gives the
// same bytes.
//
// It runs in its own directory: `go run . -out ../../dist`.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// everywhere has the platforms of a release. A node runs on Linux and macOS;
// Windows has the program for its commands that ask a node.
const everywhere = "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64,windows/amd64"

func main() {
	version := flag.String("version", "", "version that the program prints (default: what git describe says, or the development version if there is no tag)")
	out := flag.String("out", "../../dist", "directory to write to; what is in it is removed")
	platforms := flag.String("platforms", everywhere, "GOOS/GOARCH, with commas between them")
	flag.Parse()
	if err := dist(*version, *out, strings.Split(*platforms, ",")); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

// dist builds a release in a directory.
func dist(version, out string, platforms []string) error {
	if err := checkPlatforms(platforms); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "dist")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	r, err := newRelease("../..", work, out, version)
	if err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(out), os.MkdirAll(out, 0o755), r.writeManual(), r.writePlugins()); err != nil {
		return err
	}
	for _, name := range platforms {
		system, arch, _ := strings.Cut(name, "/")
		if err := r.add(platform{system, arch}); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return r.writeSums()
}

func checkPlatforms(names []string) error {
	for _, name := range names {
		if !slices.Contains(strings.Split(everywhere, ","), name) {
			return fmt.Errorf("platform %q: one of %s expected", name, everywhere)
		}
	}
	return nil
}

// add builds everything for one platform.
func (r *release) add(p platform) error {
	b, err := r.build(p)
	if err != nil {
		return err
	}
	steps := []func(*build) error{r.writeArchive, r.writeModules}
	if p.system == "linux" {
		steps = append(steps, r.writeDeb, r.writeRPM, r.writeImage)
	}
	for _, step := range steps {
		if err := step(b); err != nil {
			return err
		}
	}
	return nil
}

// path returns the path of a file of the release that is named after a platform.
func (r *release) path(p platform, suffix string) string {
	return filepath.Join(r.out, fmt.Sprintf("edgecache_%s_%s_%s%s", r.number, p.system, p.arch, suffix))
}
