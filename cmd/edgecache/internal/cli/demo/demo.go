// Package demo runs three nodes in front of a made-up API and registry, and gives a tour
// of what they do. overview.go is the tour of `make run`, and detail.go the longer
// one.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/scratch"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node"
)

// The first node listens here, unless the ports are taken.
const (
	DefaultListen = "127.0.0.1:7400"
	DefaultAdmin  = "127.0.0.1:7401"
	defaultDNS    = "127.0.0.1:7453"
)

// A Command runs a command of the program, and returns its exit code.
type Command func(ctx context.Context, args []string, stdout, stderr io.Writer) int

// Options say which tour to give, and where.
type Options struct {
	Detail        bool   // give the longer tour
	Exit          bool   // return after the tour, with an error if a step did not show what it claims
	Listen, Admin string // of the first node; "": the default, or any port if that is taken

	Node     node.Options // for all nodes, without a Source
	Command  Command
	Program  string    // the name by which the user runs Command
	Terminal io.Writer // gets the tour, which quotes control characters itself
}

// Run gives the tour, and then keeps the nodes running until ctx ends. It leaves
// nothing behind.
func Run(ctx context.Context, o Options) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	t := newTour(o, cancel)
	if t.first, err = firstAddrs(t.out, o); err != nil {
		return err
	}
	if t.dir, err = scratch.Dir("edgecache-demo-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(t.dir)) }()
	for name, text := range t.files {
		if err := os.WriteFile(filepath.Join(t.dir, name), []byte(text), 0o600); err != nil {
			return err
		}
	}
	if err := t.registry.Start(); err != nil {
		return err
	}
	defer t.registry.Stop()
	t.shared = fmt.Sprintf(t.config, t.registry.URL())
	defer func() { err = errors.Join(err, t.stop()) }()
	if err := t.start(); err != nil {
		return err
	}

	var churning sync.WaitGroup
	churning.Go(func() { t.fleet.churn(ctx, tourService, invalidatedService) })
	defer churning.Wait()
	defer cancel()

	err = t.run(ctx)
	switch {
	case ctx.Err() != nil:
		return nil // the user has pressed Ctrl-C, or nobody reads the output
	case o.Exit || len(t.nodes) == 0:
		return err
	case err != nil: // the nodes may still be useful, so go on
		fmt.Fprintln(o.Node.Log, "edgecache:", err)
	}
	t.farewell()
	t.keepBusy(ctx)
	return nil
}

// newTour returns a tour that calls unread when nobody reads its output any more.
func newTour(o Options, unread func()) *tour {
	script := overview
	if o.Detail {
		script = detail
	}
	terminal := &lockedWriter{w: o.Terminal, failed: unread}
	return &tour{
		script: script(), cluster: &cluster{options: o.Node},
		out: &term.QuotingWriter{W: terminal}, terminal: terminal, bold: term.IsTerminal(o.Terminal),
		command: o.Command, program: o.Program, http: &http.Client{Transport: &http.Transport{}, Timeout: stepLimit},
	}
}

// firstAddrs returns where the first node listens.
func firstAddrs(out io.Writer, o Options) (node.Addrs, error) {
	a := node.Addrs{HTTP: o.Listen, Admin: o.Admin, DNS: anyPort}
	var errs [3]error
	if o.Listen == "" { // a user who chooses this port does not expect the demo on another well-known one
		a.HTTP, errs[0] = freeAddress(out, DefaultListen)
		a.DNS, errs[1] = freeAddress(out, defaultDNS)
	}
	if o.Admin == "" {
		a.Admin, errs[2] = freeAddress(out, DefaultAdmin)
	}
	return a, errors.Join(errs[:]...)
}
