package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

func refreshCommand(g *cli.Globals) *cobra.Command {
	var flags selectorFlags
	var kind string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "refresh [NAME…]",
		Short: "Make the node fetch services anew, and print the report",
		Example: "  edgecache refresh web\n" +
			"  edgecache refresh --registry consul",
		RunE: func(cmd *cobra.Command, args []string) error {
			if kind != "" {
				return g.Ask(func(c *client.Client) error {
					return refreshKind(g, cmd, c, flags.sel, args, registry.Kind(kind), timeout)
				})
			}
			sel, err := flags.resolve(cmd, args)
			if err != nil {
				return err
			}
			warnOfAll(g, sel, "")
			return g.Ask(func(c *client.Client) error {
				report, err := c.Refresh(cmd.Context(), sel, timeout)
				if err != nil {
					return err
				}
				return printReport(g, report, serviceReport)
			})
		},
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&kind, "kind", "", "in the registries of that kind alone: service, agent, mcp, tools or value; for mcp, the servers that the node asks for their tools")
	cmd.Flags().DurationVar(&timeout, "timeout", 0, "wait at most so long (default 30s)")
	return cmd
}

// refreshKind refreshes the registries of a kind, and prints one report. An MCP
// server itself is asked only by a registry of kind tools, so these are refreshed
// for kind mcp if there are any.
func refreshKind(g *cli.Globals, cmd *cobra.Command, c *client.Client, sel client.Selectors, names []string, kind registry.Kind, timeout time.Duration) error {
	if _, err := registry.ParseKind(string(kind)); err != nil {
		return term.Usage(cmd, fmt.Errorf("--%w", err))
	}
	all, err := c.Registries(cmd.Context())
	if err != nil {
		return err
	}
	of := func(kind registry.Kind) (list []string) {
		for _, r := range all {
			if r.Kind == kind && (sel.Registry == "" || sel.Registry == r.Name) {
				list = append(list, r.Name)
			}
		}
		return list
	}
	registries, columns := of(kind), serviceReport
	if asked := of(registry.KindTools); len(asked) > 0 && (kind == registry.KindMCP || kind == registry.KindTools) {
		registries, columns = asked, serverReport
	}
	if len(registries) == 0 {
		return fmt.Errorf("the node has no such registry of kind %s", kind)
	}
	var whole registry.Report
	sel.Services, sel.All = client.Names(names...), false
	for _, sel.Registry = range registries {
		report, err := c.Refresh(cmd.Context(), sel, timeout)
		if err != nil {
			return err
		}
		report.Services = append(whole.Services, report.Services...)
		report.ElapsedMS += whole.ElapsedMS
		report.Running = report.Running || whole.Running
		whole = report
	}
	return printReport(g, whole, columns)
}

// These are the forms of a report's table: for services, and for MCP servers
// that were asked for their tools.
var (
	serviceReport = []string{"NAME", "REGISTRY", "RESULT", "TOOK", "RETRIES", "ERROR"}
	serverReport  = []string{"SERVER", "RESULT", "TRANSPORT", "TIME", "RETRIES", "ERROR"}
)

// printReport prints a report. It returns an error if a service failed, or the
// refresh has not ended.
func printReport(g *cli.Globals, r registry.Report, columns []string) error {
	counts := map[string]int{}
	for _, s := range r.Services {
		counts[s.Result]++
	}
	var outcome error
	switch {
	case r.Running:
		outcome = &cli.ExitError{Code: cli.ExitUnconfirmed, Err: fmt.Errorf("refresh %s is still running and continues on the node", r.ID)}
	case counts["failed"] > 0:
		outcome = fmt.Errorf("refresh: %d of %s failed; what was known of them is kept", counts["failed"], term.Plural(len(r.Services), "name"))
	}
	if g.Output == "json" {
		if r.Services == nil {
			r.Services = []registry.ReportItem{}
		}
		return errors.Join(g.PrintJSON(r), outcome)
	}
	rows := slices.Clone(r.Services)
	slices.SortStableFunc(rows, func(a, b registry.ReportItem) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Registry, b.Registry))
	})
	t := term.NewTable(columns...)
	for _, s := range rows {
		retries := ""
		if s.Retries > 0 {
			retries = strconv.Itoa(s.Retries)
		}
		cells := []string{s.Name, s.Registry, s.Result}
		if columns[0] == serverReport[0] {
			cells = []string{s.Name, s.Result, s.Transport}
		}
		t.Row(append(cells, term.Milliseconds(s.ElapsedMS), retries, cli.Reason(s.Registry, s.Error))...)
	}
	if err := t.Print(g.Stdout); err != nil {
		return err
	}
	summary := term.Plural(len(rows), "name") + " in " + term.Milliseconds(r.ElapsedMS)
	for _, result := range []string{"changed", "unchanged", "absent", "kept", "failed"} {
		if n := counts[result]; n > 0 {
			summary += fmt.Sprintf(", %d %s", n, result)
		}
	}
	fmt.Fprintln(g.Stderr, summary)
	return outcome
}
