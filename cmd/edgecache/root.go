package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/term"
	"github.com/edgecache/edgecache/plugins/guest"
)

// globals are what all commands share: where they write, and how the client
// commands reach a node. The fields below the writers are set before a client
// command runs.
type globals struct {
	stdout, stderr io.Writer // control characters are quoted here, so that no text can control the terminal
	unquoted       io.Writer // stdout without quoting, for the program's own escape sequences, and for bytes that must not be changed

	version string         // of the program
	compile guest.Compiler // for the plugins of a node that runs in this program

	address string // the URL of the admin port, without a slash at the end
	token   string // the bearer token; "": none
	ca      string // a PEM file with the authorities that signed the node's certificate; "": those of the system
	output  string // table or json

	tls *tls.Config // how a node is recognised that the configuration describes; nil: by ca and the host of address

	tokenFrom string // where token comes from, for errors
	tokenFile string
	config    string // the node's configuration file; "": none
	given     string // the flags by which the user has named the node, for a command that is advised
}

const (
	defaultHost    = "127.0.0.1:7401"
	defaultAddress = "http://" + defaultHost
)

func rootCommand(g *globals) *cobra.Command {
	printVersion := false
	root := &cobra.Command{
		Use:   "edgecache",
		Short: "A WebAssembly-extensible edge cache for registry lookups",
		Long: "edgecache caches lookups of services, MCP servers and agents, and HTTP APIs. It answers while their source is down.\n" +
			"Its nodes form a gossip cluster, keep their entries on disk, and run WASM plugins as adapters and filters.",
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
		Args:          term.Args(noCommand),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if printVersion {
				return g.printVersion()
			}
			if cmd.Flags().Changed("config") {
				return term.Usage(cmd, errors.New("a command expected; did you mean serve --config?"))
			}
			return cmd.Help()
		},
	}
	// Cobra's own flag needs a template. With one, the linker has to keep every
	// exported method of all packages.
	root.Flags().BoolVarP(&printVersion, "version", "v", false, "version for edgecache")
	// A script may pass --config to any command. Those that use it have a flag of their own.
	root.PersistentFlags().String("config", "", "ignored")
	root.PersistentFlags().Lookup("config").Hidden = true
	root.SetOut(g.stdout)
	root.SetErr(g.stderr)
	root.SetFlagErrorFunc(flagError)
	root.AddCommand(initCommand(g), tokenCommand(g))
	root.AddCommand(serveCommand(g), checkCommand(g), doctorCommand(g), pluginCommand(g), compileCommand(), versionCommand(g), auditCommand(g), demoCommand(g))
	for _, c := range clientCommands(g) {
		g.clientFlags(c)
		root.AddCommand(c)
	}
	group(root)
	g.complete(root)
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

// clientFlags adds the flags of the commands that ask a running node.
func (g *globals) clientFlags(c *cobra.Command) {
	flags := c.PersistentFlags()
	flags.StringVar(&g.config, "config", "", "the node's configuration file, for its address, CA and token")
	flags.StringVar(&g.address, "address", "", "admin port of the node, a URL or host:port (EDGECACHE_ADDR, else "+defaultAddress+")")
	flags.StringVar(&g.tokenFile, "token-file", "", "file with the bearer token (else EDGECACHE_TOKEN)")
	flags.StringVar(&g.ca, "ca", "", "PEM file of the authorities that sign the node's certificate")
	flags.StringVarP(&g.output, "output", "o", "table", "table or json")
	c.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		g.given = givenFlags(cmd, "config", "address", "token-file", "ca")
		if err := g.resolve(cmd); err != nil {
			return err
		}
		g.warnOfToken(g.address, "admin.tls")
		return nil
	}
	if c.Args != nil {
		c.Args = term.Args(c.Args)
	}
}

// warnOfToken warns if others could read the token on its way. key is what
// protects it in the node's configuration.
func (g *globals) warnOfToken(address, key string) {
	if g.tellsToken(address) {
		fmt.Fprintf(g.stderr, "warning: the token goes to %s unencrypted; https:// would protect it, if the node has %s\n", address, key)
	}
}

// clientCommands returns the commands that ask a running node.
func clientCommands(g *globals) []*cobra.Command {
	return []*cobra.Command{
		getCommand(g), listCommand(g), toolsCommand(g), skillsCommand(g), watchCommand(g), invalidateCommand(g), refreshCommand(g),
		setCommand(g), deleteCommand(g),
		membersCommand(g), forgetCommand(g), keyringCommand(g), reloadCommand(g), statusCommand(g), topCommand(g), busiestCommand(g), loadCommand(g),
	}
}
