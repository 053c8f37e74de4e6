package main

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctorcmd"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/initcmd"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/loadcmd"
	"github.com/edgecache/edgecache/internal/base/term"
)

func rootCommand(g *cli.Globals) *cobra.Command {
	onlyVersion := false
	root := &cobra.Command{
		Use:   "edgecache",
		Short: "A cache that keeps answering when its upstream is down",
		Long: "edgecache is a cache that keeps answering when its upstream is down: an API, a web site, a package index or a\n" +
			"service registry. You program it with handlers, filters and adapters, in JavaScript or WebAssembly.",
		Example: "  edgecache demo                              # a tour with three nodes\n" +
			"  edgecache serve --config edgecache.yaml     # run a node\n" +
			"  edgecache serve --origin http://api:8080    # cache an HTTP API\n" +
			"  edgecache init edge-1 edge-2 edge-3         # write the files of a secure cluster\n" +
			"  edgecache get web                           # look up a service\n" +
			"  edgecache invalidate web --wait all         # return once all members have applied it\n" +
			"  edgecache plugin new mine --from tenant     # copy a built-in plugin\n" +
			"  edgecache load --rate 2000 --for 10s        # load-test a node",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          term.Args(cli.NoCommand),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if onlyVersion {
				return printVersion(g)
			}
			if cmd.Flags().Changed("config") {
				return term.Usage(cmd, errors.New("a command expected; did you mean serve --config?"))
			}
			return cmd.Help()
		},
	}
	// Cobra's own flag needs a template. With one, the linker has to keep every
	// exported method of all packages.
	root.Flags().BoolVarP(&onlyVersion, "version", "v", false, "version for edgecache")
	// A script may pass --config to any command. Those that use it have a flag of their own.
	root.PersistentFlags().String("config", "", "ignored")
	root.PersistentFlags().Lookup("config").Hidden = true
	root.SetOut(g.Stdout)
	root.SetErr(g.Stderr)
	root.SetFlagErrorFunc(cli.FlagError)
	root.AddCommand(initcmd.Command(g), initcmd.TokenCommand(g))
	root.AddCommand(serveCommand(g), checkCommand(g), doctorcmd.Command(g), pluginCommand(g), versionCommand(g), auditCommand(g), demoCommand(g))
	for _, c := range clientCommands(g) {
		g.ClientFlags(c)
		root.AddCommand(c)
	}
	group(root)
	cli.WidenDurations(root)
	complete(g, root)
	return root
}

// group puts the commands below headings in the help.
func group(root *cobra.Command) {
	for _, g := range []struct{ title, commands string }{
		{"Set up:", "init token"},
		{"Run a node:", "check demo doctor reload serve"},
		{"Look up:", "get list skills tools watch"},
		{"Write:", "delete set"},
		{"Invalidate:", "invalidate refresh"},
		{"Go back in time:", "freeze history unfreeze"},
		{"Manage the cluster:", "forget keyring members"},
		{"Observe and load-test:", "audit busiest load status top"},
		{"Extend with WebAssembly:", "plugin"},
	} {
		root.AddGroup(&cobra.Group{ID: g.title, Title: g.title})
		for _, c := range root.Commands() {
			if slices.Contains(strings.Fields(g.commands), c.Name()) {
				c.GroupID = g.title
			}
		}
	}
}

// clientCommands returns the commands that ask a running node.
func clientCommands(g *cli.Globals) []*cobra.Command {
	return []*cobra.Command{
		getCommand(g), listCommand(g), toolsCommand(g), skillsCommand(g), watchCommand(g), invalidateCommand(g), refreshCommand(g),
		setCommand(g), deleteCommand(g), historyCommand(g), freezeCommand(g), unfreezeCommand(g),
		membersCommand(g), forgetCommand(g), keyringCommand(g), reloadCommand(g), statusCommand(g), topCommand(g), busiestCommand(g), loadcmd.Command(g),
	}
}
