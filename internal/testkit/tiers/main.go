// Tiers runs `go test` for the scripts of the test tiers, and checks that the tiers
// together leave no test out.
//
//	tiers run FOLDER COMMAND…
//	tiers check FOLDER…
//	tiers failures FOLDER…
//	tiers stress FLAG…
//
// run runs a `go test -json`, keeps its events in a new file in FOLDER, and prints what
// `go test` would print without -json.
//
// check reads the events in all files below the folders, and prints the ten slowest tests.
// It fails if a test of the repository in the working directory ran in none of them,
// unless optional.txt lists that test.
//
// failures prints again what has failed in those events.
//
// stress repeats the tests that are new or changed, for scripts/stress.
package main

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
)

//go:embed optional.txt
var optionalText string

func main() {
	var err error
	switch args := os.Args[1:]; {
	case len(args) > 2 && args[0] == "run":
		err = run(os.Stdout, args[1], args[2:])
	case len(args) > 1 && args[0] == "check":
		err = check(os.Stdout, os.DirFS("."), optionalText, args[1:])
	case len(args) > 1 && args[0] == "failures":
		err = failures(os.Stdout, args[1:])
	case len(args) > 0 && args[0] == "stress":
		err = runStress(os.Stdout, args[1:])
	default:
		err = errors.New("usage: tiers run FOLDER COMMAND…, tiers check|failures FOLDER…, or tiers stress FLAG…")
	}
	if err == nil {
		return
	}
	// A command has printed its own errors. If its output was captured, the error must not wrap its exit.
	if _, told := errors.AsType[*exec.ExitError](err); !told {
		fmt.Fprintln(os.Stderr, "tiers:", err)
	}
	os.Exit(1)
}
