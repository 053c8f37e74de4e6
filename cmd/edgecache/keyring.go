package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry"
)

func keyringCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keyring",
		Short: "Show and change the keys that vouch for the nodes of the cluster",
		Long: "Show and change the keys that vouch for the nodes of the cluster, on all nodes at once and\n" +
			"without a restart. A new key takes three steps:\n" +
			"  install  peers with the key are let in\n" +
			"  use      it seals what is sent\n" +
			"  remove   the old one: peers with nothing else are refused from now on\n\n" +
			"Each node writes its gossip.secret_file. Keys are shown by their fingerprints only. Exit code 4\n" +
			"says that a node did not confirm; repeat the step.",
		Example: "  edgecache keyring install new.key\n" +
			"  edgecache keyring use new.key\n" +
			"  edgecache keyring remove old.key",
		Args: noSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(keyringListCommand(g),
		rotateCommand(g, registry.KeyringInstall, "Let peers with a new key in"),
		rotateCommand(g, registry.KeyringUse, "Use a key that is installed on all nodes"),
		rotateCommand(g, registry.KeyringRemove, "Remove a key that no node uses"))
	return cmd
}

// noSubcommand returns an error for a subcommand that does not exist.
func noSubcommand(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("%q: list, install, use or remove expected", args[0])
	}
	return nil
}

func keyringListCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List the keys of all nodes by their fingerprints",
		Example: "  edgecache keyring list",
		Args:    term.Args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.Ask(func(c *client.Client) error {
				report, err := c.Keyring(cmd.Context())
				if err != nil {
					return err
				}
				return printKeyring(g, report)
			})
		},
	}
}

func rotateCommand(g *cli.Globals, step registry.KeyringStep, short string) *cobra.Command {
	return &cobra.Command{
		Use:     string(step) + " FILE",
		Short:   short,
		Long:    short + ". FILE has the key on one line of 16 characters or more; - is the standard input.",
		Example: "  edgecache keyring " + string(step) + " cluster.key",
		Args:    term.Args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := readKey(cmd.InOrStdin(), args[0])
			if err != nil {
				return err
			}
			return g.Ask(func(c *client.Client) error {
				report, err := c.Rotate(cmd.Context(), step, key)
				if err != nil {
					return err
				}
				if err := printKeyring(g, report); err != nil {
					return err
				}
				return followKey(g, step, key, report)
			})
		},
	}
}

// followKey updates the folders of init, if the command runs beside them.
func followKey(g *cli.Globals, step registry.KeyringStep, key string, after registry.KeyringReport) error {
	dir, err := g.InitDir("")
	if dir == "" || len(after.Members) == 0 {
		return err
	}
	files, err := setup.FollowKey(dir, step, key, func(file string) bool {
		own, _ := gossip.KeysIn(file) // init reports a file that it cannot read
		return slices.ContainsFunc(own, func(k string) bool { return slices.Contains(after.Members[0].Keys, k) })
	})
	report.PrintUpdated(g.Stderr, files)
	return err
}

// readKey reads a key from a file. A key is never an argument, because other
// users of the machine can see those.
func readKey(stdin io.Reader, path string) (string, error) {
	from := "the standard input"
	var text []byte
	var err error
	if path == "-" {
		text, err = io.ReadAll(io.LimitReader(stdin, 64<<10))
	} else {
		from = path
		text, err = os.ReadFile(path)
	}
	if err != nil {
		return "", fmt.Errorf("the key: %w", err)
	}
	key, err := textfile.ParseSecret(textfile.Decode(text))
	if err != nil {
		return "", fmt.Errorf("%s: %w", from, err)
	}
	return key, nil
}

// printKeyring prints the keys of the members. If a member did not confirm the
// step, it also returns an error.
func printKeyring(g *cli.Globals, report registry.KeyringReport) error {
	var unconfirmed error
	if !report.Done {
		var missing []string
		for _, m := range report.Members {
			if !m.Done {
				missing = append(missing, m.Name+": "+m.Error)
			}
		}
		unconfirmed = &cli.ExitError{Code: cli.ExitUnconfirmed, Err: errors.New(term.Clean("not confirmed in time by " + strings.Join(missing, "; ") + "; you can safely run the command again"))}
	}
	if g.Output == "json" {
		return errors.Join(g.PrintJSON(report), unconfirmed)
	}
	if report.Key != "" {
		fmt.Fprintf(g.Stdout, "key %s\n", term.Clean(report.Key))
	}
	t := term.NewTable("NAME", "IN USE", "INSTALLED", "ERROR")
	for _, m := range report.Members {
		inUse, others := "", ""
		if len(m.Keys) > 0 {
			inUse, others = m.Keys[0], strings.Join(m.Keys[1:], " ")
		}
		t.Row(m.Name, inUse, others, m.Error)
	}
	return errors.Join(t.Print(g.Stdout), unconfirmed)
}
