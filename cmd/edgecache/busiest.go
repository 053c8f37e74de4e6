package main

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

const maxBusiest = 1000

func busiestCommand(g *cli.Globals) *cobra.Command {
	var in string
	var rows int
	cmd := &cobra.Command{
		Use:     "busiest",
		Short:   "List the clients and keys with the most reads in the last hour",
		Example: "  edgecache busiest --registry consul --rows 20",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if rows < 1 || rows > maxBusiest {
				return term.Usage(cmd, fmt.Errorf("--rows %d: 1 to %d expected", rows, maxBusiest))
			}
			return g.Ask(func(c *client.Client) error {
				busiest, err := c.Busiest(cmd.Context(), in, rows)
				if err != nil {
					return err
				}
				if g.Output == "json" {
					return g.PrintJSON(busiest)
				}
				return printBusiest(g.Stdout, busiest)
			})
		},
	}
	cmd.Flags().StringVar(&in, "registry", "", "only reads of this registry or mirror")
	cmd.Flags().IntVar(&rows, "rows", 10, "clients shown, and keys shown")
	return cmd
}

func printBusiest(w io.Writer, b registry.Busiest) error {
	estimate := ""
	if !b.Exact {
		estimate = ", estimated from a sample"
	}
	fmt.Fprintf(w, "%s in the last hour%s\n", term.Plural(int(b.Reads), "read"), estimate)
	if b.Reads == 0 {
		return nil
	}
	row := func(n registry.ReadCounts, more ...string) []string {
		return append([]string{strconv.FormatUint(n.Reads, 10), shareText(n.Cached, n.Reads), strconv.FormatUint(n.Errors, 10)}, more...)
	}
	clients := term.NewTable("READS", "CACHED", "ERRORS", "CLIENT", "VIA", "TOKEN")
	for _, c := range b.Clients {
		clients.Row(row(c.ReadCounts, c.Address, c.Way, c.Token)...)
	}
	keys := term.NewTable("READS", "CACHED", "ERRORS", "REGISTRY", "KEY")
	for _, k := range b.Keys {
		keys.Row(row(k.ReadCounts, k.Registry, cmp.Or(k.Name, "(lists)"))...)
	}
	fmt.Fprintln(w)
	err := clients.Print(w)
	fmt.Fprintln(w)
	return cmp.Or(err, keys.Print(w))
}
