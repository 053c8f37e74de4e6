//go:build !manual

// Command edgecache runs a node, and is also the client for running nodes.
//
// root.go has the commands that there are. A small command has a file here, and a large one a
// package below internal/cli, which itself has what they share. memory.go decides when Go
// collects garbage.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/compiler"
	"github.com/edgecache/edgecache/mirror/upstream"
)

func main() {
	compiler.ExitIfChild()
	log.SetOutput(upstream.LibraryLog{To: os.Stderr})
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}
