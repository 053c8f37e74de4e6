package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/registry"
)

func leavesCommand(g *cli.Globals) *cobra.Command {
	q := registry.FleetQuery{Limit: registry.MostFleetRows}
	cmd := &cobra.Command{
		Use:   "leaves [PART]",
		Short: "List all leaves, or those with PART in their name",
		Long: "List the leaves that are connected, at any depth: first those that are not synced, then those with problems.\n" +
			"The lost and the refused ones follow. A member lists those of the whole cluster, and a leaf those below it.",
		Example: "  edgecache members leaves\n  edgecache members leaves till --parent site-7",
		Args:    term.Args(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			q.Contains = strings.Join(args, "")
			return g.Ask(func(c *client.Client) error {
				fleet, err := allLeaves(cmd.Context(), c, q)
				if err != nil {
					return err
				}
				if g.Output == "json" {
					return g.PrintJSON(fleet)
				}
				if status, err := c.Status(cmd.Context()); err == nil && status.Parent != nil {
					fmt.Fprintln(g.Stderr, "note: this node is a leaf, and knows only the leaves below it; a member lists all")
				}
				return printLeaves(g.Stdout, &fleet, g.Given)
			})
		},
	}
	cmd.Flags().StringVar(&q.Parent, "parent", "", "only the leaves that are connected to the node with this `name`")
	return cmd
}

// allLeaves joins all pages.
func allLeaves(ctx context.Context, c *client.Client, q registry.FleetQuery) (registry.Fleet, error) {
	all, err := c.Fleet(ctx, q)
	for err == nil && all.Next > q.After {
		q.After = all.Next
		var page registry.Fleet
		page, err = c.Fleet(ctx, q)
		all.Leaves, all.Next = append(all.Leaves, page.Leaves...), page.Next
		all.Missing = slices.Compact(slices.Sorted(slices.Values(append(all.Missing, page.Missing...))))
	}
	return all, err
}

// aroundMembers is what `members` shows beside the members.
type aroundMembers struct {
	parent *registry.ParentStatus // nil: the node is no leaf
	fleet  *registry.Fleet        // nil: there are no leaves
}

func askAroundMembers(ctx context.Context, c *client.Client) (a aroundMembers, err error) {
	status, err := c.Status(ctx)
	if a.parent = status.Parent; err != nil || status.Leaves == nil {
		return a, err
	}
	fleet, err := c.Fleet(ctx, registry.FleetQuery{Limit: report.FirstLeaves})
	if t := fleet.Totals; t.Leaves+t.Lost+t.Refused+len(fleet.Awaited) > 0 {
		a.fleet = &fleet
	}
	return a, err
}

func (a aroundMembers) addTo(output map[string]any) map[string]any {
	if a.parent != nil {
		output["parent"] = a.parent
	}
	if a.fleet != nil {
		output["totals"], output["leaves"] = a.fleet.Totals, a.fleet.Leaves
		if len(a.fleet.Lost) > 0 {
			output["lost"] = a.fleet.Lost
		}
		if len(a.fleet.Awaited) > 0 {
			output["awaited"] = a.fleet.Awaited
		}
		if len(a.fleet.Refused) > 0 {
			output["refused"] = a.fleet.Refused
		}
	}
	return output
}

func (a aroundMembers) print(w io.Writer, flags string) error {
	if a.parent != nil {
		fmt.Fprintln(w, "\nThis node is a leaf; a member lists the cluster.")
		printParent(w, a.parent)
	}
	if a.fleet == nil {
		return nil
	}
	fmt.Fprintln(w)
	err := printLeaves(w, a.fleet, flags)
	if t := a.fleet.Totals; a.fleet.Next != "" || max(t.Lost, t.Refused) > report.FirstLeaves {
		fmt.Fprintln(w, "to list all: edgecache members leaves"+flags)
	}
	return err
}

func printLeaves(w io.Writer, f *registry.Fleet, flags string) error {
	if len(f.Leaves) > 0 {
		t := term.NewTable("LEAF", "PARENT", "ADDRESS", "TOKEN", "VERSION", "SYNCED", "ROUND TRIP", "DELAY", "PROBLEM")
		for _, l := range f.Leaves {
			t.Row(l.Name, l.Parent, l.Address, l.Token, releases.Number(l.Version), yesNo(l.Synced),
				term.Milliseconds(l.RoundTripMS), term.Milliseconds(l.DelayMS), strings.Join(l.Problems, "; "))
		}
		if err := t.Print(w); err != nil {
			return err
		}
	}
	line := fmt.Sprintf("leaves: %d connected, %d synced, %d with problems", f.Totals.Leaves, f.Totals.Synced, f.Totals.Problems)
	if f.Totals.Lost > 0 {
		line += fmt.Sprintf(", %d lost", f.Totals.Lost)
	}
	if f.Totals.Refused > 0 {
		line += fmt.Sprintf(", %d refused", f.Totals.Refused)
	}
	for _, version := range slices.Sorted(maps.Keys(f.Totals.Versions)) {
		line += fmt.Sprintf("; %d of version %s", f.Totals.Versions[version], releases.Number(version))
	}
	term.WriteWrapped(w, term.Clean(line))
	if len(f.Missing) > 0 {
		term.WriteWrapped(w, term.Clean("left out, because they do not answer: the leaves of "+strings.Join(f.Missing, ", ")))
	}
	return printAbsent(w, f, flags)
}

func printParent(w io.Writer, p *registry.ParentStatus) {
	since := term.Short(time.Duration(p.SinceMS) * time.Millisecond)
	line := "parent: none for " + since
	if p.Connected {
		line = fmt.Sprintf("parent: %s at %s for %s, token %s, round trip %s", p.Name, p.Address, since, p.Token, term.Milliseconds(p.RoundTripMS))
	}
	if len(p.Chain) > 1 {
		line += ", below " + strings.Join(p.Chain[:len(p.Chain)-1], " and ")
	}
	term.WriteWrapped(w, term.Clean(line))
	if p.Outbox > 0 {
		fmt.Fprintf(w, "outbox: %d not yet confirmed by the members\n", p.Outbox)
	}
}
