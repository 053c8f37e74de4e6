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

func historyCommand(g *cli.Globals) *cobra.Command {
	var in string
	cmd := &cobra.Command{
		Use:     "history [NAME]",
		Short:   "Show how a registry's services have changed, by the minute",
		Long:    "Show what this member has seen of a registry, or of one service. It shows the registry's own state, also during a freeze.",
		Example: "  edgecache history --registry consul\n  edgecache history --registry consul web",
		Args:    term.Args(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.Ask(func(c *client.Client) error {
				h, err := c.ServiceHistory(cmd.Context(), in, cmp.Or(args...))
				if err != nil {
					return err
				}
				if g.Output == "json" {
					return g.PrintJSON(h)
				}
				return printHistory(g.Stdout, &h)
			})
		},
	}
	cmd.Flags().StringVar(&in, "registry", "", "the registry (default: the only one with services)")
	return cmd
}

// printHistory leaves out the minutes between others without a change.
func printHistory(w io.Writer, h *registry.ServiceHistory) error {
	table := term.NewTable("MINUTE", "SERVICES CHANGED", "HEALTHY INSTANCES")
	for i, m := range h.Minutes {
		isNow, minute := i == len(h.Minutes)-1, m.At.Local().Format("15:04")
		if isNow {
			minute = "now"
		}
		if isNow || i == 0 || m.Changed > 0 || h.Minutes[i+1].Changed > 0 || m.Healthy != h.Minutes[i-1].Healthy {
			table.Row(minute, strconv.Itoa(m.Changed), strconv.Itoa(m.Healthy))
		}
	}
	if err := table.Print(w); err != nil {
		return err
	}
	fmt.Fprintln(w, term.Clean(fmt.Sprintf("the history of %s begins at %s", registry.FreezeScope{Registry: h.Registry, Service: h.Service}, minuteText(h.Since))))
	if h.Missing > 0 {
		fmt.Fprintf(w, "not counted: %s that the registry lists, of which this member has no record\n", term.Plural(h.Missing, "service"))
	}
	if h.Unconfirmed > 0 {
		fmt.Fprintf(w, "only prefetched, so their last changes may be missing: %s\n", term.Plural(h.Unconfirmed, "service"))
	}
	if h.Estimated > 0 {
		fmt.Fprintf(w, "taken off by a sample of those: about %s\n", term.Plural(h.Estimated, "healthy instance"))
	}
	for _, f := range h.Freezes {
		fmt.Fprintln(w, term.Clean(fmt.Sprintf("%s is frozen as of %s until %s, with %s, by %s", f.FreezeScope, minuteText(f.At), minuteText(f.Until), term.Plural(f.Healthy, "healthy instance"), f.By)))
	}
	return nil
}
