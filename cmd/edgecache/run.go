package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/compiler"
	"github.com/edgecache/edgecache/internal/base/term"
)

// run runs a command until it ends or ctx does, and returns the exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	out, errs := &term.QuotingWriter{W: stdout}, &term.QuotingWriter{W: stderr}
	defer func() { _ = errors.Join(out.Flush(), errs.Flush()) }() // nobody is left who could be told of an error
	root := rootCommand(&cli.Globals{Stdout: out, Stderr: errs, Unquoted: stdout, Version: version(), Compile: compiler.Compile})
	for _, w := range cli.DroppedValues(root, args) {
		fmt.Fprintln(errs, "warning:", w)
	}
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return cli.ExitDone
	}
	exit, coded := errors.AsType[*cli.ExitError](err)
	if !coded {
		exit = &cli.ExitError{Code: cli.ExitFailed, Err: err}
	}
	if _, usage := errors.AsType[*term.UsageError](err); usage {
		exit.Code = cli.ExitUsage
	}
	if exit.Err != nil {
		fmt.Fprintln(errs, "edgecache:", exit.Err)
	}
	return exit.Code
}
