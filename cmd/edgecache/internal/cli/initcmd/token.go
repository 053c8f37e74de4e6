package initcmd

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node/config"
)

func TokenCommand(g *cli.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "token",
		Short:   "Make, rotate and revoke tokens",
		Example: "  edgecache token new ci --scope invalidate",
		Args:    term.Args(cli.NoCommand),
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	c.AddCommand(newTokenCommand(g))
	for _, asking := range []*cobra.Command{rotateTokenCommand(g), tokenStatusCommand(g), revokeTokenCommand(g)} {
		asking.ValidArgsFunction = cobra.NoFileCompletions
		g.ClientFlags(asking)
		c.AddCommand(asking)
	}
	return c
}

func newTokenCommand(g *cli.Globals) *cobra.Command {
	var t httpd.Token
	var save string
	c := &cobra.Command{
		Use:   "new NAME",
		Short: "Make a token, and print it with its entry for the configuration",
		Long: "Make a token, and print it with its entry for the configuration. The entry has only a hash, so save the token.\n" +
			"Add it to http.tokens or admin.tokens on each node, and reload.",
		Example: "  edgecache token new ci --scope invalidate --registry consul\n" +
			"  edgecache token new team-a --read 'consul/team-a/*' --save team-a.token --config edgecache.yaml",
		Args: term.Args(func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return errors.New("one NAME expected, which the audit log shows for the token")
			}
			if !slices.Contains(cli.Outputs, g.Output) {
				return fmt.Errorf("--output %s: table or json expected", g.Output)
			}
			return nil
		}),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			secret := setup.NewSecret()
			t.Name, t.SHA256 = args[0], setup.Hash(secret)
			if err := checkToken(t); err != nil {
				return term.Usage(cmd, err)
			}
			if err := fitsConfig(g, t); err != nil {
				return err
			}
			if len(t.Read) > 0 && slices.Contains(t.Scopes, "metrics") {
				fmt.Fprintln(g.Stderr, "warning: a token with --read gets 403 for the metrics, which are about all names")
			}
			return printToken(g, t, secret, save)
		},
	}
	flags := c.Flags()
	flags.StringSliceVar(&t.Scopes, "scope", []string{"read"}, "read, write, invalidate, metrics or admin; repeatable")
	flags.StringArrayVar(&t.Read, "read", nil, "rule for what it may read, REGISTRY or REGISTRY/NAME with *; repeatable (default: all)")
	flags.StringSliceVar(&t.Registries, "registry", nil, "registry that it may invalidate and write to; repeatable (default: all)")
	flags.StringVar(&save, "save", "", "write the token to this new file, and do not print it")
	flags.StringVar(&g.Config, "config", "", "check the name and the registries against this configuration")
	flags.StringVarP(&g.Output, "output", "o", "table", "table or json")
	return c
}

// checkToken returns what a node would say of a token, in the words of the flags.
func checkToken(t httpd.Token) error {
	o := httpd.AdminDefaults()
	o.Tokens = []httpd.Token{t}
	if err := o.Validate(); err != nil {
		return errors.New(strings.NewReplacer("tokens[0].name", "NAME", "tokens[0].scopes", "--scope", "tokens[0].registries", "--registry", "tokens[0].", "--").Replace(err.Error()))
	}
	return nil
}

// fitsConfig returns an error if the node of --config would refuse a token. It warns if
// the node would refuse it only from leaves.
func fitsConfig(g *cli.Globals, t httpd.Token) error {
	if g.Config == "" {
		return nil
	}
	cfg, err := config.Source{File: g.Config, Environ: os.Environ()}.Peek()
	if err != nil {
		return err
	}
	if err := cfg.CheckToken(t); err != nil {
		return fmt.Errorf("%s: %w", g.Config, err)
	}
	if takesLeaves := len(cfg.Leaves.Tokens) > 0 || cfg.Clustered() || cfg.Leaves.Listen != ""; takesLeaves && !cfg.Leaves.Admits(t.Name) {
		fmt.Fprintf(g.Stderr, "note: if the token is for leaves, also add %s to leaves.tokens\n", t.Name)
	}
	return nil
}

func printToken(g *cli.Globals, t httpd.Token, secret, save string) error {
	entry := setup.Entry(t.Name, secret, t.Scopes, t.Registries, t.Read)
	said := map[string]string{"name": t.Name, "sha256": t.SHA256, "entry": entry}
	first := "The token is in " + save + "."
	if save == "" {
		said["token"], first = secret, "The token, which is shown only now:\n\n  "+secret
	} else if err := saveNew(save, secret+"\n"); err != nil {
		return fmt.Errorf("--save: %w", err)
	}
	if g.Output == "json" {
		return g.PrintJSON(said)
	}
	list := "http.tokens (for commands: admin.tokens)"
	if slices.ContainsFunc(t.Scopes, func(s string) bool { return s != "read" && s != "write" }) {
		list = "admin.tokens (for leaves and the data port: http.tokens)"
	}
	reload := "reload each"
	if g.Config != "" {
		reload += ", as with edgecache reload --config " + cli.ForShell(g.Config)
	}
	_, err := fmt.Fprintf(g.Stdout, "%s\n\nAdd this to %s on each node, and %s:\n\n    %s\n", first, list, reload, entry)
	return err
}

// saveNew writes a file that does not exist yet, and that only this user may read.
func saveNew(path, text string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
