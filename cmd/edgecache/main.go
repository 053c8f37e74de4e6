//go:build !manual

// Command edgecache runs a node, and is also the client for running nodes.
//
// root.go has the commands that there are, and the flags of those that ask a
// running node. Most commands have a file of their own, named after them. The node
// itself is in internal/node, its configuration in internal/config, and the
// commands for plugins are in internal/cli/plugincmd.
//
// target.go decides how a command finds its node, the CA and the token. memory.go
// decides when Go collects garbage. Package setup makes the keys, tokens and
// certificates of init. Package load has the load test, and package doctor the checks
// of that command.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/mirror/upstream"
)

func main() {
	log.SetOutput(upstream.LibraryLog{To: os.Stderr})
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}
