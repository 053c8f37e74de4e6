// Package doctorcmd is the command `doctor`. Package doctor checks the machine.
package doctorcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/node/config"
)

func Command(g *cli.Globals) *cobra.Command {
	var source config.Source
	var minCoverage percentage
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Find what keeps a node from working, and say how to fix it",
		Long: "Find what keeps a node from working, and say how to fix it, before its first start or while it runs.\n" +
			"This changes nothing, and asks only addresses that the configuration names. The exit code is 1 if something is wrong.",
		Example: "  edgecache doctor --config edgecache.yaml",
		Args:    term.Args(cli.NoArguments),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := g.ReadFlags(cmd); err != nil {
				return err
			}
			if g.CA != "" {
				if _, err := textfile.ReadAuthorities(g.CA); err != nil {
					return fmt.Errorf("--ca: %w", err)
				}
			}
			source.Environ = os.Environ()
			return printFindings(g, examine(cmd.Context(), g, source, minCoverage))
		},
	}
	cli.ConfigFlags(c, &source)
	c.Flags().Var(&minCoverage, "min-coverage", "fail if less of the recent reads would have been answered in an outage")
	c.Flags().StringVar(&g.TokenFile, "token-file", "", "file with a bearer token for the running node (else EDGECACHE_TOKEN)")
	c.Flags().StringVar(&g.CA, "ca", "", "PEM file of the authorities that sign the running node's certificate")
	c.Flags().StringVarP(&g.Output, "output", "o", "table", "table or json")
	return c
}

// lookLimit is how long one check may take. They run side by side.
const lookLimit = 5 * time.Second

// examine runs all checks. If the configuration has a mistake, there is nothing
// else to look at.
func examine(ctx context.Context, g *cli.Globals, source config.Source, minCoverage percentage) []doctor.Report {
	notes := &doctor.Notes{}
	p := newPatient(notes, g.TrialOptions(source))
	if p != nil {
		defer p.close()
		p.askNode(ctx, g)
		p.lookForEdits(notes)
	}
	configuration := notes.Report()
	configuration.Subject = "configuration"
	if p == nil {
		return []doctor.Report{configuration}
	}
	// The checks run side by side, and asking a node may set the token, so each has its own globals.
	return append([]doctor.Report{configuration}, doctor.Run(ctx, []doctor.Check{
		{Subject: "node", Look: p.lookAtNode},
		{Subject: "secrets", Look: p.lookAtSecrets},
		{Subject: "certificates", Look: p.lookAtCertificates},
		{Subject: "ports", Look: p.lookAtPorts, SlowIfBusy: true},
		{Subject: "disk", Look: p.lookAtDisk},
		{Subject: "fast paths", Look: p.lookAtFastPaths},
		{Subject: "limits", Look: p.lookAtLimits, SlowIfBusy: true},
		{Subject: "registries", Look: p.lookAtRegistries},
		{Subject: "mirrors", Look: func(ctx context.Context, n *doctor.Notes) { p.lookAtMirrors(ctx, new(*g), n) }},
		{Subject: "coverage", Look: func(ctx context.Context, n *doctor.Notes) { p.lookAtCoverage(ctx, new(*g), n, minCoverage) }},
		{Subject: "clock", Look: p.lookAtClock},
		{Subject: "peers", Look: p.lookAtPeers},
		{Subject: "parents", Look: p.lookAtParents, Limit: parentsLimit},
		{Subject: "leaves", Look: func(ctx context.Context, n *doctor.Notes) { p.lookAtLeaves(ctx, new(*g), n) }, Limit: leavesLimit},
		{Subject: "plugins", Look: p.lookAtPlugins},
		{Subject: "feeds", Look: p.lookAtFeeds},
	}, lookLimit)...)
}

// Findings are the JSON output of `doctor`.
type Findings struct {
	Well   bool            `json:"well"` // nothing is wrong
	Checks []doctor.Report `json:"checks"`
}

// printFindings prints one line for each subject that is well, and two for each
// finding: what it is, and how to fix it. It returns an error if something is
// wrong.
func printFindings(g *cli.Globals, reports []doctor.Report) error {
	wrong, doubts := 0, 0
	for _, r := range reports {
		for _, f := range r.Findings {
			if f.Wrong {
				wrong++
			} else {
				doubts++
			}
		}
	}
	if g.Output == "json" {
		if err := g.PrintJSON(Findings{wrong == 0, reports}); err != nil {
			return err
		}
	} else {
		for _, r := range reports {
			printReport(g.Stdout, r)
		}
		fmt.Fprintln(g.Stdout, "\n"+verdict(wrong, doubts))
	}
	if wrong > 0 {
		return &cli.ExitError{Code: cli.ExitFailed}
	}
	return nil
}

func verdict(wrong, doubts int) string {
	toMend, warnings := term.Plural(wrong, "thing")+" to fix", term.Plural(doubts, "warning")
	switch {
	case wrong > 0 && doubts > 0:
		return toMend + ", " + warnings
	case wrong > 0:
		return toMend
	case doubts > 0:
		return warnings
	}
	return "nothing is wrong"
}

func printReport(w io.Writer, r doctor.Report) {
	if len(r.Findings) == 0 && r.Seen != "" {
		printMarked(w, "ok", r.Subject+": "+r.Seen)
	}
	for i, f := range r.Findings {
		mark := "WARN"
		if f.Wrong {
			mark = "WRONG"
		}
		printMarked(w, mark, r.Subject+": "+f.What)
		if i == len(r.Findings)-1 || r.Findings[i+1].Mend != f.Mend {
			printMarked(w, "", "→ "+f.Mend)
		}
	}
}

// printMarked prints a text behind a mark. On a terminal, a long text is wrapped.
func printMarked(w io.Writer, mark, text string) {
	const indent = 7
	columns, _ := term.Size(w)
	for i, line := range term.Wrap(term.Clean(text), max(columns-indent, 0)) {
		if i > 0 {
			mark = ""
		}
		fmt.Fprintln(w, mark+strings.Repeat(" ", indent-len(mark))+line)
	}
}
