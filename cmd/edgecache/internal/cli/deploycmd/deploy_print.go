package deploycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

// printTrials prints what each node has found out about a new version.
func printTrials(w io.Writer, r *registry.Rollout) error {
	if !slices.ContainsFunc(r.Nodes, func(n registry.RolloutNode) bool {
		return n.State == registry.NodeStaged || n.State == registry.NodeAway
	}) &&
		!slices.ContainsFunc(r.Nodes, func(n registry.RolloutNode) bool { return n.Error != "" && !strings.Contains(r.Error, n.Error) }) {
		return nil // the rollout's error says all
	}
	t := term.NewTable("NODE", "RUNS", "NEW", "TRIED ON", "RESULT")
	for _, n := range r.Nodes {
		t.Row(n.Name, cmp.Or(n.Running, "-"), cmp.Or(n.New, "-"), triedOn(n.Trial), trialResult(&n))
	}
	if err := t.Print(w); err != nil {
		return err
	}
	if printDifferences(w, r) {
		fmt.Fprintln(w, "\neach node reports only its 20 worst differences")
	}
	_, err := fmt.Fprintln(w)
	printWarnings(w, r)
	return err
}

// printWarnings prints each changed field, each notice and each loss of the trials once. The error of a refusal has its loss already.
func printWarnings(w io.Writer, r *registry.Rollout) {
	var lines []string
	nodes := map[string][]string{}
	add := func(kind string, of func(*registry.PluginTrial) []string) {
		for _, n := range r.Nodes {
			for _, text := range of(cmp.Or(n.Trial, &registry.PluginTrial{})) {
				line := kind + ": " + text
				if nodes[line] == nil {
					lines = append(lines, line)
				}
				nodes[line] = append(nodes[line], n.Name)
			}
		}
	}
	add("changed", fieldsOf)
	add("notice", func(t *registry.PluginTrial) []string { return t.Notices })
	if r.State != registry.RolloutRefused {
		add("warning", func(t *registry.PluginTrial) []string { return t.Warnings })
	}
	for _, line := range lines {
		fmt.Fprintln(w, term.Clean(line+" (on "+strings.Join(nodes[line], ", ")+")"))
	}
}

func fieldsOf(t *registry.PluginTrial) (lines []string) {
	for _, f := range t.Fields {
		line := fmt.Sprintf("%s in %d of %s", f.Field, f.Changed, term.Plural(f.Of, "answer"))
		if f.Example != "" {
			line += ", as in " + f.Example
		}
		lines = append(lines, line)
	}
	return lines
}

// mostChanged bounds the printed examples of answers that merely differ, since a new version may change all
// of them. Failures, losses and changes of access are always printed.
const mostChanged = 5

// printDifferences prints those of all trials, and reports whether the nodes have found more.
func printDifferences(w io.Writer, r *registry.Rollout) (hidden bool) {
	var differences []registry.PluginDifference
	nodes := map[registry.PluginDifference][]string{}
	for _, n := range r.Nodes {
		if n.Trial == nil {
			continue
		}
		hidden = hidden || n.Trial.Differing > len(n.Trial.Differences)
		for _, d := range n.Trial.Differences {
			if nodes[d] == nil {
				differences = append(differences, d)
			}
			if !slices.Contains(nodes[d], n.Name) {
				nodes[d] = append(nodes[d], n.Name)
			}
		}
	}
	changed := 0
	for len(differences) > 0 {
		d := differences[0]
		if d.Change == "differs" {
			if changed++; changed > mostChanged {
				differences = differences[1:]
				continue
			}
		}
		what := cmp.Or(d.Service, "the "+d.Request)
		switch {
		case d.Service == "" || d.Request == "":
		case d.Request == "list" || d.Request == "watch":
			what += ", in the " + d.Request + ","
		default:
			what += ", in a request with " + d.Request + ","
		}
		fmt.Fprintf(w, "\n%s\n  now: %s\n  new: %s\n", term.Clean(what+" "+changeWords(d.Change)+" on "+strings.Join(nodes[d], ", ")), term.Clean(d.Running), term.Clean(d.New))
		var others []string
		differences = slices.DeleteFunc(differences[1:], func(other registry.PluginDifference) bool {
			if alike(d, other) && other.Service != d.Service {
				others = append(others, other.Service)
			}
			return alike(d, other) && other.Service != d.Service
		})
		if slices.Sort(others); len(others) > 0 {
			fmt.Fprintln(w, term.Clean("  likewise: "+strings.Join(slices.Compact(others), ", ")))
		}
	}
	if changed > mostChanged {
		fmt.Fprintf(w, "\nand %s; --dry-run --output json lists them\n", term.Plural(changed-mostChanged, "more changed answer"))
	}
	return hidden
}

// alike reports whether two differences have one cause. For a failure or a loss, the former answer is no part of that.
func alike(a, b registry.PluginDifference) bool {
	return a.Change == b.Change && a.Request == b.Request && registry.SameCause(a.New, a.Service, b.New, b.Service) &&
		(a.Running == b.Running || a.Change == "fails" || a.Change == "unreached" || a.Change == "vanishes")
}

func changeWords(change string) string {
	switch change {
	case "unreached":
		return "gets no answer from the registry"
	case "vanishes":
		return "is lost to clients"
	case "admits":
		return "is newly admitted"
	case "refuses":
		return "is newly refused"
	}
	return change
}

func triedOn(t *registry.PluginTrial) string {
	if t == nil {
		return "-"
	}
	parts := []string{term.Plural(t.Names, "name")}
	if t.Requests > 0 {
		parts = append(parts, term.Plural(t.Requests, "request"))
	}
	return strings.Join(append(parts, t.Calls...), ", ")
}

func trialResult(n *registry.RolloutNode) string {
	switch t := n.Trial; {
	case n.State == registry.NodeAway:
		return "away: catches up when it returns"
	case n.State == registry.NodeUnmanaged:
		return "not managed there: stays as it is"
	case n.Error != "":
		return "refused: " + n.Error
	case t == nil:
		return "-"
	case t.Refusal != "":
		return "refused, " + term.Plural(t.Differing, "difference")
	case slices.ContainsFunc(t.Differences, func(d registry.PluginDifference) bool { return d.Change == "admits" }):
		return term.Plural(t.Differing, "difference") + "; warning: it admits requests that are refused now"
	case t.Differing > 0:
		return term.Plural(t.Differing, "difference")
	case t.Unanswered:
		return "no name compared, since the running version answers for none: is the registry down?"
	case t.Names+t.Requests+len(t.Calls) == 0:
		return "starts; nothing to compare"
	}
	return "same answers"
}

// A rolloutProgress prints a line when a node reaches a new state.
type rolloutProgress struct {
	to   io.Writer
	told map[string]string // the last state of each node

	staged bool // the table of a reload is printed
}

func (p *rolloutProgress) print(r *registry.Rollout) {
	if r.Plugin == registry.ConfigRollout {
		p.printReload(r)
		return
	}
	for _, n := range r.Nodes { // a node may have gone on between two reports
		if p.told[n.Name] == "" && slices.Contains([]string{registry.NodeSwitched, registry.NodeConfirmed, registry.NodeReturned}, n.State) {
			p.told[n.Name] = registry.NodeSwitched
			fmt.Fprintln(p.to, term.Clean(n.Name+" switched to "+n.New))
		}
	}
	for _, n := range r.Nodes {
		p.tell(&n, outcome(&n))
	}
}

// tell prints a text, which may be "", once for each state of a node.
func (p *rolloutProgress) tell(n *registry.RolloutNode, text string) {
	if text != "" && p.told[n.Name] != n.State {
		p.told[n.Name] = n.State
		fmt.Fprintln(p.to, term.Clean(n.Name+" "+text))
	}
}

// outcome says how a rollout has ended for a node that has switched, or is "".
func outcome(n *registry.RolloutNode) string {
	switch counts := fmt.Sprintf("%d of %s failed", n.Failed, term.Plural(int(n.Calls), "call")); {
	case n.State == registry.NodeConfirmed && n.Outage: // also set for a new plugin, and if a wrong setting fails both versions
		return "confirmed; " + counts + ", but no former version does better; edgecache status on that node says why"
	case n.State == registry.NodeConfirmed && n.Warning != "":
		return "confirmed, but it fails more than before: " + n.Warning
	case n.State == registry.NodeConfirmed:
		return "confirmed; " + counts
	case n.State == registry.NodeReturned:
		return "went back to " + n.Running + "; " + counts
	case n.State == registry.NodeLost:
		return "has not acknowledged the end, and follows by itself: " + n.Error
	}
	return ""
}

// printEnd prints how a rollout has ended, and returns an error if it has failed.
func printEnd(g *cli.Globals, r *registry.Rollout) error {
	switch r.State {
	case registry.RolloutTried:
		return printResult(g, r, "dry run: nothing changed")
	case registry.RolloutDone:
		return printResult(g, r, fmt.Sprintf("%s runs %s (sequence %d)", r.Plugin, newVersions(r), r.Sequence))
	case registry.RolloutUndone:
		return printFailure(g, r, errors.New("the rollout was undone: "+cleanLines(r.Error)))
	}
	return printFailure(g, r, errors.New("nothing changed: "+cleanLines(r.Error)))
}

// printFailure returns the failure of a rollout, and prints its report if the output is JSON.
func printFailure(g *cli.Globals, r *registry.Rollout, failure error) error {
	if g.Output == "json" {
		return errors.Join(g.PrintJSON(r), failure)
	}
	return failure
}

// cleanLines is [term.Clean] for an error of several lines, such as the mistakes of a file.
func cleanLines(text string) string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = term.Clean(lines[i])
	}
	return strings.Join(lines, "\n")
}

// newVersions names the version after a rollout. After a return to their files, nodes may have several.
func newVersions(r *registry.Rollout) string {
	var versions []string
	nodes := map[string][]string{}
	for _, n := range r.Nodes {
		if n.New != "" && nodes[n.New] == nil {
			versions = append(versions, n.New)
		}
		nodes[n.New] = append(nodes[n.New], n.Name)
	}
	if len(versions) > 1 {
		for i, v := range versions {
			versions[i] = v + " on " + strings.Join(nodes[v], ", ")
		}
	}
	return strings.Join(versions, "; ")
}

func printResult(g *cli.Globals, r *registry.Rollout, text string) error {
	if g.Output == "json" {
		return g.PrintJSON(r)
	}
	_, err := fmt.Fprintln(g.Stdout, term.Clean(text))
	return err
}

// printMemberVersions prints what each member runs, if that says more than the node's own list.
func printMemberVersions(ctx context.Context, w io.Writer, c *client.Client) error {
	versions, err := c.PluginVersions(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(versions, func(v registry.PluginVersion) bool {
		return v.Node != versions[0].Node || v.Sequence > 0 || v.From == "rollout"
	}) || !slices.ContainsFunc(versions, func(v registry.PluginVersion) bool { return v.Plugin != "" }) {
		return nil
	}
	fmt.Fprintln(w)
	return printByPlugin(w, versions)
}

// printByPlugin prints the versions of each plugin. A member that did not answer has a row under each.
func printByPlugin(w io.Writer, versions []registry.PluginVersion) error {
	var plugins []string
	for _, v := range versions {
		if v.Plugin != "" {
			plugins = append(plugins, v.Plugin)
		}
	}
	slices.Sort(plugins)
	t := term.NewTable("PLUGIN", "NODE", "RUNS", "FROM", "SEQUENCE", "ERROR")
	for _, plugin := range slices.Compact(plugins) {
		for _, v := range versions {
			switch v.Plugin {
			case plugin:
				t.Row(plugin, v.Node, v.Runs, v.From, strconv.FormatUint(v.Sequence, 10), v.Error)
			case "":
				t.Row(plugin, v.Node, "unknown", "-", "-", v.Error)
			}
		}
	}
	return t.Print(w)
}
