package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/plugincmd"
	"github.com/edgecache/edgecache/internal/term"
	"github.com/edgecache/edgecache/registry"
)

// pluginCommand returns the command `plugin`, with the subcommands that ask a node.
func pluginCommand(g *globals) *cobra.Command {
	plugin := plugincmd.Command(g.stdout, g.stderr)
	for _, c := range []*cobra.Command{pluginListCommand(g), pluginFailuresCommand(g)} {
		g.clientFlags(c)
		c.ValidArgsFunction = cobra.NoFileCompletions
		plugin.AddCommand(c)
	}
	return plugin
}

func pluginListCommand(g *globals) *cobra.Command {
	builtIn := false
	c := &cobra.Command{
		Use:   "list",
		Short: "List the plugins that a node runs, or those built into this program",
		Long: "List the plugins that a node runs, with the share of calls that have failed since its start. With --builtin, list\n" +
			"those that a configuration can run with `plugin: builtin:NAME`. Their first language is that of the built-in module.",
		Example: "  edgecache plugin list\n  edgecache plugin list --builtin -o json",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if builtIn {
				return plugincmd.ListBuiltin(g.stdout, g.output)
			}
			return g.ask(func(c *client.Client) error {
				plugins, err := c.Plugins(cmd.Context())
				switch {
				case err != nil:
					return err
				case g.output == "json":
					return g.printJSON(plugins)
				}
				return printVersions(g.stdout, plugins)
			})
		},
	}
	c.Flags().BoolVar(&builtIn, "builtin", false, "list the built-in plugins, and ask no node")
	return c
}

func printVersions(w io.Writer, plugins []registry.PluginStatus) error {
	if len(plugins) == 0 {
		_, err := fmt.Fprintln(w, "the node runs no plugin; edgecache plugin list --builtin lists those that are ready to use")
		return err
	}
	t := term.NewTable("PLUGIN", "KIND", "RUNS", "SHA256", "STATE", "CALLS", "FAILED", "UNFILTERED")
	for _, p := range plugins {
		failures := failuresOf(&p)
		share := 100 * float64(failures) / float64(max(p.Calls, failures, 1)) // some failures come before the guest is called
		t.Row(p.Name, p.Kind, p.Plugin, fmt.Sprintf("%.12s", p.SHA256), p.State, strconv.FormatUint(p.Calls, 10),
			fmt.Sprintf("%d (%.1f%%)", failures, share), strconv.FormatUint(p.Unfiltered, 10))
	}
	return t.Print(w)
}

func failuresOf(p *registry.PluginStatus) (n uint64) {
	for _, ofKind := range p.Failures {
		n += ofKind
	}
	return n
}

func pluginFailuresCommand(g *globals) *cobra.Command {
	return &cobra.Command{
		Use:     "failures NAME",
		Short:   "Show the last 20 failures of a plugin in a node",
		Long:    "Show the last 20 failures of a plugin in a node. A row stands for all of one kind, service and version.",
		Example: "  edgecache plugin failures zone",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.ask(func(c *client.Client) error {
				plugins, err := c.Plugins(cmd.Context())
				if err != nil {
					return err
				}
				i := slices.IndexFunc(plugins, func(p registry.PluginStatus) bool { return p.Name == args[0] })
				switch {
				case i < 0:
					return &exitError{code: exitNotFound, err: fmt.Errorf("the node runs no plugin %q; edgecache plugin list shows their names", args[0])}
				case g.output == "json":
					return g.printJSON(append([]registry.PluginFailure{}, plugins[i].RecentFailures...))
				}
				return printFailures(g.stdout, plugins[i].RecentFailures)
			})
		},
	}
}

func printFailures(w io.Writer, failures []registry.PluginFailure) error {
	if len(failures) == 0 {
		_, err := fmt.Fprintln(w, "no call has failed")
		return err
	}
	t := term.NewTable("LAST", "COUNT", "SERVICE", "VERSION", "SHA256", "KIND", "ERROR")
	for _, f := range failures {
		t.Row(f.At.Format(time.RFC3339), strconv.FormatUint(f.Count, 10), cmp.Or(f.Service, "-"), f.Plugin, fmt.Sprintf("%.12s", f.SHA256), f.Kind, f.Error)
	}
	return t.Print(w)
}
