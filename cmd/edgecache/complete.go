package main

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node/config"
)

const (
	completionLimit = time.Second // after that, the shell offers no names
	completionNames = 200
)

// complete lets the shell complete the values of flags, and names that it asks
// the node for.
func complete(g *cli.Globals, root *cobra.Command) {
	for flag, values := range cli.FlagValues {
		command, name, _ := strings.Cut(flag, " --")
		completeFlag(find(root, command), name, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
	}
	for _, command := range []string{"watch", "invalidate", "refresh"} {
		find(root, command).ValidArgsFunction = names(g, serviceNames)
	}
	find(root, "get").ValidArgsFunction = first(names(g, serviceNames))
	find(root, "set").ValidArgsFunction = first(names(g, serviceNames))
	find(root, "delete").ValidArgsFunction = first(names(g, serviceNames))
	find(root, "forget").ValidArgsFunction = names(g, memberNames)
	for _, command := range []string{"list", "members", "reload", "status", "top", "busiest", "load"} {
		find(root, command).ValidArgsFunction = cobra.NoFileCompletions
	}
	for _, command := range root.Commands() {
		if command.Flags().Lookup("registry") != nil {
			completeFlag(command, "registry", names(g, registryNames))
		}
		if command.Flag("output") != nil {
			completeFlag(command, "output", cobra.FixedCompletions(cli.Outputs, cobra.ShellCompDirectiveNoFileComp))
		}
		if command.Flags().Lookup("set") != nil {
			completeFlag(command, "set", settings)
		}
	}
}

// find returns a command of this program.
func find(root *cobra.Command, path string) *cobra.Command {
	command, _, err := root.Find(strings.Fields(path))
	if err != nil {
		panic(err) // flagValues, or a list in complete, names a command that does not exist
	}
	return command
}

func completeFlag(command *cobra.Command, name string, f cobra.CompletionFunc) {
	if err := command.RegisterFlagCompletionFunc(name, f); err != nil {
		panic(err) // flagValues, or a list in complete, names a flag that does not exist
	}
}

// first completes only the first argument.
func first(f cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return f(cmd, args, begun)
	}
}

// names completes with the names that ask gets from the node. After an error it
// completes nothing, because a shell cannot show errors here.
func names(g *cli.Globals, ask func(context.Context, *cobra.Command, *client.Client, string) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
		const nothingElse = cobra.ShellCompDirectiveNoFileComp
		if g.Resolve(cmd) != nil || g.TellsToken(g.Address) { // only a command that was entered may send the token unencrypted, after a warning
			return nil, nothingElse
		}
		c, err := g.Connect()
		if err != nil {
			return nil, nothingElse
		}
		defer c.Close()
		ctx, cancel := context.WithTimeout(cmd.Context(), completionLimit)
		defer cancel()
		names, err := ask(ctx, cmd, c, begun)
		if err != nil {
			return nil, nothingElse
		}
		return slices.DeleteFunc(names, func(name string) bool {
			return !strings.HasPrefix(name, begun) || slices.Contains(args, name) || term.Clean(name) != name
		}), nothingElse
	}
}

func serviceNames(ctx context.Context, cmd *cobra.Command, c *client.Client, begun string) ([]string, error) {
	registry, _ := cmd.Flags().GetString("registry") // "": all registries, or the command has no such flag
	page, err := c.ListPage(ctx, client.ListQuery{Prefix: begun, Registry: registry, Limit: completionNames})
	var names []string
	for _, row := range page.Services {
		names = append(names, row.Name)
	}
	return slices.Compact(names), err
}

func registryNames(ctx context.Context, _ *cobra.Command, c *client.Client, _ string) ([]string, error) {
	registries, err := c.Registries(ctx)
	var names []string
	for _, r := range registries {
		names = append(names, r.Name)
	}
	return names, err
}

func memberNames(ctx context.Context, _ *cobra.Command, c *client.Client, _ string) ([]string, error) {
	members, err := c.Members(ctx)
	var names []string
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names, err
}

// settings completes the value of --set with the keys of the configuration that
// --config names.
func settings(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	file, _ := cmd.Flags().GetString("config") // "": no file
	cfg, _, err := config.Source{File: file, Environ: os.Environ()}.Load()
	if err != nil {
		cfg = config.Defaults()
	}
	var keys []string
	for _, key := range cfg.Keys() {
		if strings.HasPrefix(key, begun) {
			keys = append(keys, key+"=")
		}
	}
	return keys, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}
