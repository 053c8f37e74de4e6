package deploycmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

// ReloadCluster runs `edgecache reload --cluster`.
func ReloadCluster(g *cli.Globals, cmd *cobra.Command, r registry.RolloutRequest) error {
	if err := checkObserve(cmd, r.Observe); err != nil {
		return err
	}
	r.Plugin = registry.ConfigRollout
	return g.Ask(func(c *client.Client) error {
		report, err := c.StartRollout(cmd.Context(), r)
		if err != nil {
			return err
		}
		cancelled := report.Ended() && strings.HasPrefix(report.Error, registry.RollbackAsked)
		if report.Ended() && !cancelled { // only the report that is asked for has the node's own reasons
			report, err = c.Rollout(cmd.Context(), r.Plugin)
		}
		if err == nil {
			report, err = followRollout(g, cmd.Context(), c, r, report)
		}
		switch {
		case err != nil:
			return err
		case cancelled:
			return printResult(g, &report, "the reload that was under way is undone")
		case report.State == registry.RolloutDone:
			defer printWarnings(g.Stderr, &report)
			if !r.Undo && !slices.ContainsFunc(report.Nodes, func(n registry.RolloutNode) bool { return n.Changes != "" }) {
				versions, _ := c.PluginVersions(cmd.Context()) // the reload has succeeded, even if the node tells no more
				printOverrides(g.Stderr, versions)
			}
			return endReload(g, &report, r.Undo)
		case !r.Undo && withdrawals(&report) != "":
			return printFailure(g, &report, errors.New(withdrawals(&report)+", and nothing else changed: "+cleanLines(report.Error)))
		}
		return printEnd(g, &report)
	})
}

// printOverrides names the deployed plugins, which explain why an edit of a module's file has changed nothing.
func printOverrides(w io.Writer, versions []registry.PluginVersion) {
	told := map[string]bool{}
	for _, v := range versions {
		if v.From == "deploy" && !told[v.Plugin] {
			told[v.Plugin] = true
			fmt.Fprintln(w, term.Clean(fmt.Sprintf("note: the deployed version of %s overrides the module of the files; edgecache plugin rollback %[1]s --to-file ends that", v.Plugin)))
		}
	}
}

// withdrawals says which access has ended although a reload is refused, or is "".
func withdrawals(r *registry.Rollout) string {
	var members, keys []string
	for _, n := range r.Nodes {
		if n.Kept != "" {
			members = append(members, n.Name)
			keys = append(keys, strings.Split(n.Kept, ", ")...)
		}
	}
	if r.State != registry.RolloutRefused || members == nil {
		return ""
	}
	slices.Sort(keys)
	return term.Clean("the reload is refused; the access that the files take away in " + strings.Join(slices.Compact(keys), " and ") + " has ended all the same on " + strings.Join(members, ", "))
}

// endReload prints a confirmed reload, and returns an error if it has left members out.
func endReload(g *cli.Globals, r *registry.Rollout, undo bool) error {
	var missed, unchanged, changedTo []string
	for _, n := range r.Nodes {
		if n.State != registry.NodeConfirmed {
			missed = append(missed, n.Name)
		} else if n.Changes != "" {
			changedTo = append(changedTo, n.New)
		}
	}
	for _, n := range r.Nodes {
		if n.State == registry.NodeConfirmed && n.Changes == "" && changedTo != nil && !slices.Contains(changedTo, n.New) {
			unchanged = append(unchanged, n.Name)
		}
	}
	members := term.Plural(len(r.Nodes)-len(missed), "member")
	text := "configuration reloaded on " + members
	if undo {
		text = undoneText(r, members)
	} else if unchanged != nil {
		fmt.Fprintln(g.Stderr, term.Clean("warning: the configuration has not changed on "+strings.Join(unchanged, ", ")+", and differs from the others; if the edit is still on its way, run this command again"))
	}
	if err := printResult(g, r, text); err != nil || missed == nil {
		return err
	}
	return &cli.ExitError{Code: cli.ExitUnconfirmed, Err: errors.New(term.Clean("not confirmed by " + strings.Join(missed, ", ") + ": a start or edgecache reload applies the file there"))}
}

// undoneText ends the output of --undo.
func undoneText(r *registry.Rollout, members string) string {
	var kept []string
	for _, n := range r.Nodes {
		if n.Kept != "" {
			kept = append(kept, strings.Split(n.Kept, ", ")...)
		}
	}
	if kept == nil {
		return "the last reload is undone on " + members + "; put the former files back too, because a restart takes the file"
	}
	slices.Sort(kept)
	return "the last reload is not undone for " + strings.Join(slices.Compact(kept), ", ") + "; to go back there too, put the former files back and reload"
}

// printReload prints the table once all members have tried their files, and then their steps.
func (p *rolloutProgress) printReload(r *registry.Rollout) {
	if !p.staged && r.State != registry.RolloutStaging {
		p.staged = true
		printFiles(p.to, r)
	}
	for _, n := range r.Nodes { // a member may have been confirmed between two reports
		if hasSwitched := n.State == registry.NodeSwitched && !r.Ended() || n.State == registry.NodeConfirmed; hasSwitched && n.Changes != "" && p.told[n.Name] == "" {
			n.State = registry.NodeSwitched
			p.tell(&n, "switched to "+n.New)
		}
	}
	for _, n := range r.Nodes {
		switch {
		case n.State == registry.NodeSwitched && r.Ended():
			fmt.Fprintln(p.to, term.Clean(n.Name+": "+n.Error))
		case n.Kept != "" && outcome(&n) != "":
			p.tell(&n, "keeps the new "+n.Kept+", because going back never restores access; any other change has gone back")
		default:
			p.tell(&n, strings.TrimSuffix(outcome(&n), "; 0 of 0 calls failed"))
		}
	}
}

// printFiles prints what each member has found out about its file.
func printFiles(w io.Writer, r *registry.Rollout) {
	if !slices.ContainsFunc(r.Nodes, func(n registry.RolloutNode) bool { return n.Running != "" }) {
		return // no member has staged anything, and the rollout's error says why
	}
	t := term.NewTable("NODE", "RUNS", "NEW", "CHANGES", "TRIED ON", "RESULT")
	for _, n := range r.Nodes {
		hash := func(version string) string { return cmp.Or(strings.TrimPrefix(version, "configuration "), "-") }
		t.Row(n.Name, hash(n.Running), hash(n.New), cmp.Or(n.Changes, "-"), triedOn(n.Trial), fileResult(n))
	}
	_ = t.Print(w) // the command's last line reports an output that fails
	fmt.Fprintln(w, "the hashes in RUNS and NEW are salted anew for each reload, so compare them only within this table")
	if printDifferences(w, r) {
		fmt.Fprintln(w, "\nthe other members keep their differences to themselves, because these may quote settings")
	}
	fmt.Fprintln(w)
	for _, n := range r.Nodes {
		if n.FileWarnings > 0 {
			fmt.Fprintln(w, term.Clean("warning: the file of "+n.Name+" has "+term.Plural(n.FileWarnings, "warning")+"; run edgecache check there"))
		}
		for loss := range strings.Lines(n.EntryLosses) {
			fmt.Fprintln(w, term.Clean("warning: "+n.Name+": "+strings.TrimSpace(loss)))
		}
	}
	printWarnings(w, r)
}

func fileResult(n registry.RolloutNode) string {
	if n.State != registry.NodeRefused { // a later error is printed with its step
		n.Error = ""
	}
	switch {
	case n.State == registry.NodeAway:
		return "away: takes its file when it starts"
	case n.Error != "", n.Trial != nil, n.New == "":
		return trialResult(&n)
	case n.Changes == "":
		return "no change"
	}
	return "checked"
}
