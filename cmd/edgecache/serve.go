package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins/guest"
)

func serveCommand(g *cli.Globals) *cobra.Command {
	var source config.Source
	c := &cobra.Command{
		Use:        "serve",
		SuggestFor: []string{"run", "start", "agent", "server"},
		Short:      "Run a node",
		Long: "Run a node until SIGTERM or Ctrl-C; a second signal ends it at once. SIGHUP reloads the configuration.\n" +
			"With --origin, the node is a mirror of that HTTP API: clients change their base URL to http://" + config.OriginListen + ".\n" +
			"Every key can be set by --set, or by the environment: http.listen is EDGECACHE_HTTP_LISTEN.",
		Example: "  edgecache serve\n" +
			"  edgecache serve --origin https://api.example --profile api\n" +
			"  edgecache serve --config edgecache.yaml --set node.name=edge-2",
		Args: term.Args(cli.NoArguments),
		RunE: func(cmd *cobra.Command, _ []string) error {
			source.Environ = os.Environ()
			entered, err := source.EnterFolder()
			if err != nil {
				return err
			}
			return serve(cmd.Context(), g, entered)
		},
	}
	cli.ConfigFlags(c, &source)
	return c
}

// serve runs a node until ctx ends.
func serve(ctx context.Context, g *cli.Globals, source config.Source) error {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	limit, o := heedMemoryLimit(), g.NodeOptions(source)
	defer limit.stop()
	defer guest.Pace()()
	o.Budget = limit.setCacheMemory
	err := node.Serve(ctx, o, hangups)
	if errors.Is(err, node.ErrLeftBehind) {
		return &cli.ExitError{Code: cli.ExitLeftBehind, Err: err}
	}
	return err
}
