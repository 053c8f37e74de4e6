package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
)

const writeExitCodes = "Exit code 4 says that the outcome is unknown, or that not all nodes have confirmed the write.\n" +
	"After any other error, nothing has changed."

func addWriteFlags(cmd *cobra.Command, o *client.WriteOptions) {
	cmd.Flags().StringVar(&o.Registry, "registry", "", "write to that registry (default the first that covers the name)")
	cmd.Flags().StringVar(&o.IfMatch, "if-match", "", "only if the value has this ETag; with *, if there is a value")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case cmd.Flags().Changed("if-match") && o.IfMatch == "": // a variable of the shell may be unset
			return term.Usage(cmd, errors.New("--if-match is empty; an ETag or * expected"))
		case o.IfMatch != "" && o.IfMatch != "*" && o.IfMatch[len(o.IfMatch)-1] != '"': // the shell has taken the quotes
			o.IfMatch = `"` + o.IfMatch + `"`
		}
		return nil
	}
}

func setCommand(g *cli.Globals) *cobra.Command {
	var o client.WriteOptions
	cmd := &cobra.Command{
		Use:   "set NAME VALUE",
		Short: "Write a value to its registry",
		Long: "Write a value to a registry that has `write: true`, and wait until no synced member serves the old one.\n" +
			"With - as VALUE, the value is the standard input, byte for byte.\n\n" + writeExitCodes,
		Example: "  edgecache set user:42 '{\"name\": \"Ann\"}' --ttl 10m\n" +
			"  cat logo.png | edgecache set logo - --if-absent",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return fmt.Errorf("NAME and VALUE expected, found %s; - as VALUE reads the standard input", term.Plural(len(args), "argument"))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			value := []byte(args[1])
			if args[1] == "-" {
				if value, err = io.ReadAll(cmd.InOrStdin()); err != nil {
					return fmt.Errorf("standard input: %w", err)
				}
			}
			return write(g, "set", args[0], func(c *client.Client) (client.Written, error) { return c.Set(cmd.Context(), args[0], value, o) })
		},
	}
	addWriteFlags(cmd, &o)
	cmd.Flags().DurationVar(&o.TTL, "ttl", 0, "the registry deletes the value after so long (default never)")
	cmd.Flags().BoolVar(&o.IfAbsent, "if-absent", false, "only if there is no value")
	return cmd
}

func deleteCommand(g *cli.Globals) *cobra.Command {
	var o client.WriteOptions
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a value from its registry",
		Long: "Delete a value from a registry that has `write: true`, and wait until no synced member serves it.\n" +
			"It is no error if there is no such value.\n\n" + writeExitCodes,
		Example: "  edgecache delete user:42",
		Args:    oneName,
		RunE: func(cmd *cobra.Command, args []string) error {
			return write(g, "deleted", args[0], func(c *client.Client) (client.Written, error) { return c.Delete(cmd.Context(), args[0], o) })
		},
	}
	addWriteFlags(cmd, &o)
	return cmd
}

// write makes a write, and prints its result.
func write(g *cli.Globals, done, name string, send func(*client.Client) (client.Written, error)) error {
	var out client.Written
	var doubt error
	err := g.Ask(func(c *client.Client) (err error) {
		out, err = send(c)
		if errors.Is(err, client.ErrWriteUnknown) || errors.Is(err, client.ErrWriteUnconfirmed) {
			if wrong := cli.WrongPort(c.Address(), err); wrong != nil {
				err = fmt.Errorf("%w: %w", client.ErrWriteUnknown, wrong)
			}
			doubt = &cli.ExitError{Code: cli.ExitUnconfirmed, Err: err} // advice would take the place of these words
			return nil
		}
		return err
	})
	if err := cmp.Or(err, doubt); err != nil {
		return err
	}
	if g.Output == "json" {
		return g.PrintJSON(out)
	}
	line := fmt.Sprintf("%s %s in %s; confirmed by %d of %s", done, name, out.Registry, len(out.Confirmed), term.Plural(out.Members, "member"))
	if out.ETag != "" {
		line += "; ETag " + out.ETag
	}
	fmt.Fprintln(g.Stdout, term.Clean(line))
	return nil
}
