package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/term"
)

// These are the exit codes.
const (
	exitDone        = 0
	exitFailed      = 1
	exitUsage       = 2
	exitNotFound    = 3
	exitUnconfirmed = 4 // an invalidation was not confirmed in time, or a refresh still runs
	exitMissed      = 5 // a load test missed a limit
)

// An exitError ends the program with another code than exitFailed. If err is
// nil, nothing more is printed.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit code %d", e.code)
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

// run runs a command until it ends or ctx does, and returns the exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	out, errs := &term.QuotingWriter{W: stdout}, &term.QuotingWriter{W: stderr}
	defer func() { _ = errors.Join(out.Flush(), errs.Flush()) }() // nobody is left who could be told of an error
	root := rootCommand(&globals{stdout: out, stderr: errs, unquoted: stdout, version: version(), compile: compileInChild})
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return exitDone
	}
	exit, coded := errors.AsType[*exitError](err)
	if !coded {
		exit = &exitError{code: exitFailed, err: err}
	}
	if _, usage := errors.AsType[*term.UsageError](err); usage {
		exit.code = exitUsage
	}
	if exit.err != nil {
		fmt.Fprintln(errs, "edgecache:", exit.err)
	}
	return exit.code
}
