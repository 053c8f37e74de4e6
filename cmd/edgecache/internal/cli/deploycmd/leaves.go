package deploycmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/rollout"
	"github.com/edgecache/edgecache/registry"
)

// leafTotals returns the fleet with as few rows as the node allows.
func leafTotals(ctx context.Context, c *client.Client) (registry.Fleet, error) {
	return c.Fleet(ctx, registry.FleetQuery{Limit: 1})
}

// printLeafVersions prints a row for all leaves that say the same of a filter.
func printLeafVersions(ctx context.Context, w io.Writer, c *client.Client) error {
	fleet, err := leafTotals(ctx, c)
	if err != nil {
		return err
	}
	if groups := fleet.Totals.Plugins; len(groups) > 0 {
		fmt.Fprintln(w)
		t := term.NewTable("PLUGIN", "LEAVES", "STATE", "RUNS", "FROM", "SEQUENCE", "ERROR")
		for _, g := range groups {
			t.Row(g.Plugin, report.SomeLeaves(&g), g.State, g.Runs, g.From, strconv.FormatUint(g.Sequence, 10), g.Error)
		}
		if err := t.Print(w); err != nil {
			return err
		}
	}
	for _, line := range unknownLeaves(&fleet) {
		fmt.Fprintln(w, term.Clean(line))
	}
	return nil
}

// unknownLeaves describes the leaves whose filters the fleet's groups leave out.
func unknownLeaves(fleet *registry.Fleet) (lines []string) {
	if len(fleet.Missing) > 0 {
		lines = append(lines, "not known for the leaves below "+strings.Join(fleet.Missing, ", ")+", which did not answer")
	}
	return lines
}

// endRollout is [globals.printEnd], and after a confirmed rollout of a filter also reports the leaves.
func endRollout(g *cli.Globals, ctx context.Context, c *client.Client, r *registry.Rollout) error {
	if r.State != registry.RolloutDone {
		return printEnd(g, r)
	}
	if g.Output != "json" {
		if err := printEnd(g, r); err != nil {
			return err
		}
	}
	fleet, err := awaitLeaves(g, ctx, c, r)
	if err != nil { // The version is confirmed all the same.
		fmt.Fprintln(g.Stderr, term.Clean(fmt.Sprintf("the leaves follow without this command, and edgecache plugin list shows them: %v", err)))
	}
	if g.Output == "json" {
		return g.PrintJSON(struct {
			*registry.Rollout
			Leaves []registry.LeafPluginGroup `json:"leaves,omitempty"`
		}{r, fleet.Totals.Plugins})
	}
	for _, line := range describeLeaves(&fleet, r.Sequence) {
		fmt.Fprintln(g.Stdout, term.Clean(line))
	}
	return nil
}

// awaitLeaves returns the fleet with the groups of one filter, once no leaf is on its way to the
// version or their turn is over. No connected leaf is then ready with the former version.
func awaitLeaves(g *cli.Globals, ctx context.Context, c *client.Client, r *registry.Rollout) (registry.Fleet, error) {
	const pause, tellAfter = 250 * time.Millisecond, 5 * time.Second
	plugins, err := c.Plugins(ctx)
	isAdapter := func(p registry.PluginStatus) bool { return p.Name == r.Plugin && p.Kind == guest.KindAdapter }
	isFilter := func(p registry.PluginStatus) bool { return p.Name == r.Plugin && p.Kind != guest.KindAdapter }
	if err != nil || slices.ContainsFunc(plugins, isAdapter) && !slices.ContainsFunc(plugins, isFilter) {
		return registry.Fleet{}, err
	}
	for began, told := time.Now(), false; ; {
		fleet, err := leafTotals(ctx, c)
		fleet.Totals.Plugins = slices.DeleteFunc(fleet.Totals.Plugins, func(p registry.LeafPluginGroup) bool { return p.Plugin != r.Plugin })
		lagging := countLeaves(&fleet, r.Sequence, registry.LeafLags)
		if err != nil || lagging == 0 || time.Since(began) > rollout.LeafTurn {
			return fleet, err
		}
		if !told && time.Since(began) > tellAfter {
			told = true
			fmt.Fprintf(g.Stderr, "waiting for %d of %d leaves, for up to a minute\n", lagging, fleet.Totals.Leaves)
		}
		if err := retry.Sleep(ctx, pause); err != nil {
			return fleet, err
		}
	}
}

// stateAfter returns the state of some leaves with regard to the rollout of a sequence.
func stateAfter(g *registry.LeafPluginGroup, sequence uint64) string {
	if g.State != registry.LeafOwn && g.Sequence < sequence {
		return registry.LeafLags
	}
	return g.State
}

func countLeaves(fleet *registry.Fleet, sequence uint64, state string) (n int) {
	for _, g := range fleet.Totals.Plugins {
		if stateAfter(&g, sequence) == state {
			n += g.Leaves
		}
	}
	return n
}

// describeLeaves says how many leaves follow a rollout, and why the others do not. The fleet has
// only the groups of its filter.
func describeLeaves(fleet *registry.Fleet, sequence uint64) (lines []string) {
	if fleet.Totals.Leaves == 0 {
		return nil
	}
	lines = append(lines, fmt.Sprintf("leaves that run it: %d of %d", countLeaves(fleet, sequence, registry.LeafFollows), fleet.Totals.Leaves))
	without := fleet.Totals.TellPlugins
	for _, g := range fleet.Totals.Plugins {
		without -= g.Leaves
		switch who := report.SomeLeaves(&g); stateAfter(&g, sequence) {
		case registry.LeafLags:
			lines = append(lines, strings.TrimSuffix("  not yet on "+who+": "+g.Error, ": "))
		case registry.LeafRefuses:
			lines = append(lines, "  refused by "+who+": "+g.Error)
		case registry.LeafOwn:
			lines = append(lines, "  not followed by "+who+", with "+g.Runs+": the filter needs managed: true there, and on the member above")
		}
	}
	if without > 0 {
		lines = append(lines, fmt.Sprintf("  no such filter on %d of them", without))
	}
	for _, line := range unknownLeaves(fleet) {
		lines = append(lines, "  "+line)
	}
	return lines
}
