package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/seeded"
)

// run runs a `go test -json`, keeps its events in a new file in folder, and prints them
// to out.
func run(out io.Writer, folder string, command []string) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	kept, err := os.CreateTemp(folder, "*.json")
	if err != nil {
		return err
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return errors.Join(err, kept.Close())
	}
	p := &printer{out: out, verbose: slices.Contains(command, "-v"), held: map[string][]event{}}
	err = readEvents(io.TeeReader(events, kept), p.take)
	for pkg := range p.held { // the go command was killed
		p.flush(pkg)
	}
	err = errors.Join(err, events.Close(), cmd.Wait(), kept.Close())
	if err != nil {
		fmt.Fprintf(out, "the samplers and hashes of these tests had the seed %s=%s\n", seeded.Variable, seeded.OfTests())
	}
	return err
}

// A printer turns events back into the usual output of `go test`.
type printer struct {
	out     io.Writer
	verbose bool
	held    map[string][]event // by package: the output of tests that have failed or not ended
}

func (p *printer) take(e event) {
	switch {
	case p.verbose || e.Action == "build-output":
		fmt.Fprint(p.out, e.Output)
	case e.Action == "output":
		if !e.isFraming() {
			p.held[e.Package] = append(p.held[e.Package], e)
		}
	case e.Action == "pass" || e.Action == "skip":
		p.succeed(e.test)
	case e.Action == "fail" && e.Test == "":
		p.flush(e.Package)
	}
}

// succeed drops the output of a test that has not failed. Of a package, it prints the
// closing line.
func (p *printer) succeed(t test) {
	if t.Test != "" {
		p.held[t.Package] = slices.DeleteFunc(p.held[t.Package], func(e event) bool { return e.test == t })
		return
	}
	for _, e := range p.held[t.Package] {
		if strings.HasPrefix(e.Output, "ok  \t") {
			fmt.Fprint(p.out, e.Output)
		}
	}
	delete(p.held, t.Package)
}

// flush prints what is held of a package. That includes the tests which a panic or a
// timeout has kept from ending. Tests run side by side, so each line follows the name of
// its test.
func (p *printer) flush(pkg string) {
	last := ""
	for _, e := range p.held[pkg] {
		if e.Test != last && e.Test != "" {
			fmt.Fprintln(p.out, "=== NAME ", e.Test)
		}
		last = e.Test
		fmt.Fprint(p.out, e.Output)
	}
	delete(p.held, pkg)
}
