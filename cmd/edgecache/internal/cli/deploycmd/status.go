package deploycmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/plugincmd"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

func ListCommand(g *cli.Globals) *cobra.Command {
	builtIn := false
	c := &cobra.Command{
		Use:   "list",
		Short: "List the plugins that a node runs, or those built into this program",
		Long: "List a node's plugins with their share of failed calls, and the versions on all members and leaves.\n" +
			"With --builtin, list those for `plugin: builtin:NAME`. The first language is that of the built-in module.",
		Example: "  edgecache plugin list\n  edgecache plugin list --builtin -o json",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if builtIn {
				return plugincmd.ListBuiltin(g.Stdout, g.Output)
			}
			return g.Ask(func(c *client.Client) error {
				plugins, err := c.Plugins(cmd.Context())
				switch {
				case err != nil:
					return err
				case g.Output == "json":
					return g.PrintJSON(plugins)
				}
				if err := printVersions(g.Stdout, plugins); err != nil {
					return err
				}
				if err := printMemberVersions(cmd.Context(), g.Stdout, c); err != nil {
					return err
				}
				return printLeafVersions(cmd.Context(), g.Stdout, c)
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
		n := p.Running
		share := 100 * float64(n.Failed) / float64(max(n.Calls, n.Failed, 1))
		t.Row(p.Name, p.Kind, p.Plugin, fmt.Sprintf("%.12s", p.SHA256), p.State, strconv.FormatUint(n.Calls, 10),
			fmt.Sprintf("%d (%.1f%%)", n.Failed, share), strconv.FormatUint(n.Unfiltered, 10))
	}
	return t.Print(w)
}

func FailuresCommand(g *cli.Globals) *cobra.Command {
	fixture, service := false, ""
	c := &cobra.Command{
		Use:   "failures NAME [--fixture [FILE]]",
		Short: "Show the last 20 failures of a plugin in a node, or save one as a fixture",
		Long: "Show the last 20 failures of a plugin in a node. A row stands for all of one kind, cause, service and version.\n" +
			"--fixture saves the newest as a fixture with which `plugin test` repeats the call. That needs the scope admin.\n" +
			"A node keeps no random numbers. If an adapter's requests depend on them, use `plugin record`.",
		Example: "  edgecache plugin failures zone\n  edgecache plugin failures zone --service billing --fixture zone/tests/billing.yaml",
		Args:    term.Args(cobra.RangeArgs(1, 2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 && !fixture {
				return term.Usage(cmd, fmt.Errorf("%q: one name expected, or --fixture before a file", args[1]))
			}
			return g.Ask(func(c *client.Client) error {
				if fixture {
					return saveFixture(g, cmd.Context(), c, args[0], service, append(args, "failure.yaml")[1])
				}
				plugins, err := c.Plugins(cmd.Context())
				if err != nil {
					return err
				}
				i := slices.IndexFunc(plugins, func(p registry.PluginStatus) bool { return p.Name == args[0] })
				if i < 0 {
					return &cli.ExitError{Code: cli.ExitNotFound, Err: fmt.Errorf("the node runs no plugin %q; edgecache plugin list shows their names", args[0])}
				}
				failures := slices.DeleteFunc(plugins[i].RecentFailures, func(f registry.PluginFailure) bool { return service != "" && f.Service != service })
				if g.Output == "json" {
					return g.PrintJSON(append([]registry.PluginFailure{}, failures...))
				}
				return printFailures(g.Stdout, failures)
			})
		},
	}
	c.Flags().BoolVar(&fixture, "fixture", false, "save the newest failure to FILE, or to failure.yaml")
	c.Flags().StringVar(&service, "service", "", "only the failures for this service")
	return c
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
