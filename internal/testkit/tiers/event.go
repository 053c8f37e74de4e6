package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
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
