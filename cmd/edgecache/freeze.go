package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/node/freeze"
	"github.com/edgecache/edgecache/registry"
)

// addFreezeFlags adds the flags of both commands.
func addFreezeFlags(cmd *cobra.Command, r *registry.FreezeRequest) {
	flags := cmd.Flags()
	flags.StringVar(&r.Registry, "registry", "", "the registry (default: the only one with services)")
	flags.StringVar(&r.Prefix, "prefix", "", "only the names that begin so")
	flags.StringVar((*string)(&r.Wait), "wait", "all", "until it is confirmed by: local, quorum, all or fleet")
	flags.BoolVar(&r.DryRun, "dry-run", false, "only print what would change")
}

func freezeCommand(g *cli.Globals) *cobra.Command {
	var r registry.FreezeRequest
	var at string
	cmd := &cobra.Command{
		Use:        "freeze [NAME]",
		SuggestFor: []string{"pin", "restore", "rewind"},
		Short:      "Serve a registry's services as they were, on all nodes",
		Long: "Serve services as they were at a full minute, whatever their registry says meanwhile. New services still work.\n" +
			"edgecache history shows when the registry went wrong, and when it is right again.\n\n" +
			"Exit code 4 says that it was not confirmed in time; it goes on all the same.",
		Example: "  edgecache freeze --registry consul --at 10m\n" +
			"  edgecache freeze --registry consul --prefix shop- --at 12:02 --for 4h --dry-run\n" +
			"  edgecache freeze --registry consul --extend",
		Args: term.Args(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if r.For <= 0 {
				return term.Usage(cmd, fmt.Errorf("--for %s: a time such as 30m expected", r.For))
			}
			if !cmd.Flags().Changed("for") {
				r.For = 0 // the member fits it to stale_if_error
			}
			if r.Service = cmp.Or(args...); cmd.Flags().Changed("at") {
				if r.At, err = parseAt(at, time.Now()); err != nil {
					return term.Usage(cmd, err)
				}
			}
			return g.Ask(func(c *client.Client) error {
				report, err := c.Freeze(cmd.Context(), r)
				if problem, ok := errors.AsType[*client.Problem](err); ok && at != "" {
					note(g, "--at "+at+" means "+r.At.Format(dayLayout)+", which is "+r.At.UTC().Format(freeze.MinuteLayout))
					return problem
				} else if err != nil {
					return err
				}
				return printFreeze(g, &report, r.DryRun)
			})
		},
	}
	addFreezeFlags(cmd, &r)
	cmd.Flags().StringVar(&at, "at", "", "as of when: a time ago (10m), a time of day (12:02) or a full time (2027-01-04T12:02Z) (default: as they are served now)")
	cmd.Flags().DurationVar(&r.For, "for", registry.DefaultFreeze, "until it ends by itself; the default shrinks to fit stale_if_error")
	cmd.Flags().DurationVar(&r.Timeout, "timeout", 0, "wait at most so long, up to 5m (default 30s, with --wait fleet 5m)")
	cmd.Flags().BoolVar(&r.Extend, "extend", false, "keep what is frozen now for a further time")
	cmd.Flags().BoolVar(&r.Force, "force", false, "let it outlast stale_if_error")
	return cmd
}

func unfreezeCommand(g *cli.Globals) *cobra.Command {
	var r registry.FreezeRequest
	cmd := &cobra.Command{
		Use:        "unfreeze [NAME]",
		SuggestFor: []string{"thaw", "unpin"},
		Short:      "End a freeze, and serve what the registry says",
		Example:    "  edgecache unfreeze --registry consul --dry-run\n  edgecache unfreeze --registry consul\n  edgecache unfreeze --registry consul web",
		Args:       term.Args(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			r.Service = cmp.Or(args...)
			return g.Ask(func(c *client.Client) (err error) {
				var report registry.FreezeReport
				if r.DryRun {
					report, err = c.PreviewUnfreeze(cmd.Context(), r.FreezeScope)
				} else {
					report, err = c.Unfreeze(cmd.Context(), r.FreezeScope, r.Wait)
				}
				if err != nil {
					return err
				}
				report.Note = fault.WithFlags(report.Note, g.Given)
				return printFreeze(g, &report, r.DryRun)
			})
		},
	}
	addFreezeFlags(cmd, &r)
	return cmd
}

const dayLayout = "2006-01-02 15:04 MST"

// parseAt returns the full minute that a text means. Without a zone, that of now counts, and a time of day is the last such.
func parseAt(text string, now time.Time) (time.Time, error) {
	if ago, err := time.ParseDuration(strings.TrimSuffix(strings.TrimPrefix(text, "-"), " ago")); err == nil {
		return now.Add(-ago).Truncate(time.Minute), nil
	}
	clock, zone := text, now.Location()
	for _, suffix := range []string{"Z", " UTC"} {
		if rest, ok := strings.CutSuffix(text, suffix); ok {
			clock, zone = rest, time.UTC
		}
	}
	for _, seconds := range []string{"", ":05"} {
		if at, err := time.ParseInLocation("15:04"+seconds, clock, zone); err == nil {
			year, month, day := now.In(zone).Date()
			if time.Date(year, month, day, at.Hour(), at.Minute(), 0, 0, zone).After(now) {
				day--
			}
			return time.Date(year, month, day, at.Hour(), at.Minute(), 0, 0, zone).In(now.Location()), nil
		}
		for _, layout := range []string{"2006-01-02T15:04" + seconds, "2006-01-02 15:04" + seconds} {
			for _, offset := range []string{"", "Z07:00"} {
				if at, err := time.ParseInLocation(layout+offset, clock, zone); err == nil {
					return at.Truncate(time.Minute).In(now.Location()), nil
				}
			}
		}
	}
	return time.Time{}, fmt.Errorf("--at %q: a time ago such as 10m, a time of day such as 12:02, or a full time such as %s expected", text, now.UTC().Format(freeze.MinuteLayout))
}

// minuteText names a minute in the local zone, and its day unless that is today.
func minuteText(t time.Time) string {
	if t = t.Local(); t.Format(time.DateOnly) != time.Now().Format(time.DateOnly) {
		return t.Format(dayLayout)
	}
	return t.Format("15:04 MST")
}

// endText adds the seconds that are left of a short freeze.
func endText(until time.Time) string {
	if left := time.Until(until); left < 2*time.Minute {
		return minuteText(until) + " (in " + term.Duration(max(left, 0).Round(time.Second)) + ")"
	}
	return minuteText(until)
}

func printFreeze(g *cli.Globals, r *registry.FreezeReport, isDryRun bool) error {
	var unconfirmed error
	if !r.Done {
		unconfirmed = &cli.ExitError{Code: cli.ExitUnconfirmed, Err: errors.New(term.Clean(
			"not confirmed in time by " + cmp.Or(strings.Join(r.Pending, ", "), "a majority") + "; the command continues, and edgecache status on a node shows whether it follows"))}
	}
	if g.Output == "json" {
		return errors.Join(g.PrintJSON(r), unconfirmed)
	}
	line, changed := "unfrozen", term.Plural(r.Changed, "service")+" changed"
	if isDryRun {
		line, changed = "would be unfrozen", term.Plural(r.Changed, "service")+" would change"
	}
	if f := r.Freeze; f != nil {
		line = fmt.Sprintf("%s frozen as of %s until %s", f.FreezeScope, minuteText(f.At), endText(f.Until))
		changed = fmt.Sprintf("%d of %s went back; the oldest record has the age %s", r.Changed, term.Plural(f.Services+r.Unfitting, "service"), term.Duration(time.Since(f.Oldest).Round(time.Second)))
	}
	if r.Note = strings.TrimSpace(gapsOf(r) + r.Note); isDryRun {
		fmt.Fprintln(g.Stdout, term.Clean(strings.NewReplacer(" frozen as of", " would be frozen as of", "went back", "would go back").Replace(line+"; "+changed)))
		for line := range strings.Lines(r.Note) {
			fmt.Fprintln(g.Stdout, term.Clean(strings.TrimSpace(line)))
		}
		return printChanges(g.Stdout, r)
	}
	line += fmt.Sprintf(", on %d of %s", len(r.Confirmed), term.Plural(r.Members, "member"))
	if r.Leaves > 0 {
		line += fmt.Sprintf(" and %d of %d leaves", r.LeavesDone, r.Leaves)
	}
	if line += "; " + changed; len(r.Fenced) > 0 {
		line += "; fenced: " + strings.Join(r.Fenced, ", ")
	}
	for line := range strings.Lines(line + "\n" + r.Note) {
		fmt.Fprintln(g.Stdout, term.Clean(strings.TrimSpace(line)))
	}
	return unconfirmed
}

// gapsOf returns a line for each thing that the counts of a report do not cover.
func gapsOf(r *registry.FreezeReport) (lines string) {
	if r.Unfitting > 0 {
		lines += "not frozen: " + term.Plural(r.Unfitting, "service") + ", because cache.memory has no room for them; raise it, and repeat the command\n"
	}
	if r.Unknown > 0 {
		lines += "perhaps also changed: " + term.Plural(r.Unknown, "service") + ", of which this member has no current record\n"
	}
	if r.Missing > 0 {
		lines += "not frozen: " + term.Plural(r.Missing, "service") + " that the registry lists, of which no member had a record then\n"
	}
	if len(r.Unheard) > 0 {
		lines += "the snapshot lacks the history of " + strings.Join(r.Unheard, ", ") + "\n"
	}
	return lines
}

func printChanges(w io.Writer, r *registry.FreezeReport) error {
	if len(r.Changes) == 0 {
		return nil
	}
	table := term.NewTable("SERVICE", "HEALTHY NOW", "HEALTHY THEN")
	healthy := func(count int) string {
		if count < 0 {
			return "none"
		}
		return strconv.Itoa(count)
	}
	for _, c := range r.Changes {
		table.Row(c.Name, healthy(c.Before), healthy(c.After))
	}
	if more := r.Changed - len(r.Changes); more > 0 {
		table.Row(fmt.Sprintf("and %d more", more), "", "")
	}
	return table.Print(w)
}
