package main

import (
	"crypto/sha256"
	"fmt"
	"go/build"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const modulePath = "github.com/edgecache/edgecache/"

// sums returns a line with the hash and the path of each of our files that goes
// into the module. Tests, and files for other systems, are not among them.
func (e example) sums() (string, error) {
	wasi := build.Default
	wasi.GOOS, wasi.GOARCH, wasi.CgoEnabled = "wasip1", "wasm", false
	var sums strings.Builder
	for dirs, i := []string{filepath.ToSlash(e.dir)}, 0; i < len(dirs); i++ {
		pkg, err := wasi.ImportDir(filepath.Join(e.root, dirs[i]), 0)
		if err != nil {
			return "", err
		}
		for _, name := range pkg.GoFiles {
			text, err := os.ReadFile(filepath.Join(pkg.Dir, name))
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(text), path.Join(dirs[i], name))
		}
		for _, imported := range pkg.Imports {
			if dir, ours := strings.CutPrefix(imported, modulePath); ours && !slices.Contains(dirs, dir) {
				dirs = append(dirs, dir)
			}
		}
	}
	return sums.String(), nil
}

// readStamp returns the version of Go that built the committed module, and the
// sums of the sources that it was built from.
func (e example) readStamp() (version, sums string, err error) {
	text, err := os.ReadFile(e.module + stampSuffix)
	version, sums, _ = strings.Cut(string(text), "\n")
	return version, sums, err
}

// checkStamp returns an error if the module is missing, or older than its
// sources.
func (e example) checkStamp() error {
	_, built, err := e.readStamp()
	if err == nil {
		_, err = os.Stat(e.module + packedSuffix)
	}
	if err != nil {
		return fmt.Errorf("%w: make wasm builds it", err)
	}
	now, err := e.sums()
	if err != nil {
		return err
	}
	if now != built {
		return fmt.Errorf("%s is older than its sources in %s or pdk/go: make wasm builds it again", e.module+packedSuffix, e.dir)
	}
	return nil
}
