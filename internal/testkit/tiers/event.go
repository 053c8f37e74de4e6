package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// A test is a test or a subtest. Without a name, it stands for the whole package.
type test struct{ Package, Test string }

func (t test) String() string { return t.Package + " " + t.Test }

// top returns the test to which a subtest belongs, or t itself.
func (t test) top() test {
	t.Test, _, _ = strings.Cut(t.Test, "/")
	return t
}

// An event is a line of `go test -json`; see `go doc test2json`.
type event struct {
	test
	Action  string
	Output  string
	Elapsed float64 // seconds
}

// isFraming reports whether the output only says that a test begins, pauses or goes on.
func (e event) isFraming() bool { return strings.HasPrefix(e.Output, "=== ") }

// readEvents calls take for each line. A line that is no event counts as output of the
// compiler, so that nothing which the go command says is lost.
func readEvents(r io.Reader, take func(event)) error {
	lines := bufio.NewReader(r)
	for {
		line, err := lines.ReadBytes('\n')
		if len(line) > 0 {
			var e event
			if json.Unmarshal(line, &e) != nil {
				e = event{Action: "build-output", Output: string(line)}
			}
			take(e)
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// readFolders takes the events of all files below the folders. A file's own folder names its tier.
func readFolders(folders []string, take func(e event, tier string)) error {
	read := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".json" {
			return err
		}
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		tier := filepath.Base(filepath.Dir(path))
		return readEvents(file, func(e event) { take(e, tier) })
	}
	for _, folder := range folders {
		if err := filepath.WalkDir(folder, read); err != nil {
			return err
		}
	}
	return nil
}
