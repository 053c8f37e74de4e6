package main

import (
	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/deploycmd"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/plugincmd"
)

// pluginCommand returns the command `plugin`, with the subcommands that ask a node.
func pluginCommand(g *cli.Globals) *cobra.Command {
	plugin := plugincmd.Command(g.Stdout, g.Stderr, g.Version)
	for _, c := range []*cobra.Command{deploycmd.ListCommand(g), deploycmd.LogsCommand(g), deploycmd.FailuresCommand(g), pluginReloadCommand(g)} {
		g.ClientFlags(c)
		c.ValidArgsFunction = cobra.NoFileCompletions
		plugin.AddCommand(c)
	}
	plugin.AddCommand(deploycmd.Command(g), deploycmd.RollbackCommand(g))
	return plugin
}
