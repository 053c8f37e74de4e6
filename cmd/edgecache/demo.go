package main

import (
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/demo"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node/config"
)

func demoCommand(g *cli.Globals) *cobra.Command {
	o := demo.Options{Node: g.NodeOptions(config.Source{}), Command: run, Program: os.Args[0], Terminal: g.Unquoted}
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run three nodes in front of a made-up API and registry, and show what they do",
		Long: "Run a cluster of three nodes in front of a made-up API and registry. A short tour shows a mirror, a handler,\n" +
			"an invalidation, an adapter, a filter, answers from disk and a load test. Then all stay up until Ctrl-C.\n" +
			"Nothing is left behind.",
		Example: "  edgecache demo\n" +
			"  edgecache demo --detail --exit",
		Args: term.Args(cli.NoArguments),
		RunE: func(cmd *cobra.Command, _ []string) error {
			for flag, address := range map[string]string{"--listen": o.Listen, "--admin": o.Admin} {
				if _, _, err := net.SplitHostPort(address); address != "" && err != nil {
					return term.Usage(cmd, fmt.Errorf("%s %s: host:port expected, such as 127.0.0.1:8400", flag, address))
				}
			}
			pipe := make(chan os.Signal, 1) // with this, writing to a closed pipe returns an error, and does not kill the process
			signal.Notify(pipe, syscall.SIGPIPE)
			defer signal.Stop(pipe)
			return demo.Run(cmd.Context(), o)
		},
	}
	cmd.Flags().BoolVar(&o.Detail, "detail", false, "give a longer tour: freshness, watches, a network partition, Consul's API and DNS")
	cmd.Flags().BoolVar(&o.Exit, "exit", false, "exit after the tour; exit code 1 if a step did not show what it claims")
	cmd.Flags().StringVar(&o.Listen, "listen", "", "where the first node answers lookups (default "+demo.DefaultListen+", or a free port)")
	cmd.Flags().StringVar(&o.Admin, "admin", "", "the first node's admin port (default "+demo.DefaultAdmin+", or a free port)")
	return cmd
}
