package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

// selectorFlags are the flags that say what an invalidation or a refresh is
// about.
type selectorFlags struct {
	sel client.Selectors
}

func (f *selectorFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringArrayVar(&f.sel.Tags, "tag", nil, "records with this surrogate key; repeatable")
	flags.StringArrayVar(&f.sel.Prefixes, "prefix", nil, "names that begin so or, with / at the start, URLs of a mirror; repeatable")
	flags.StringArrayVar(&f.sel.URLs, "url", nil, "a URL of a mirror, or its path and query, in all variants; repeatable")
	flags.StringVar(&f.sel.Registry, "registry", "", "in that registry alone; without a name, tag or prefix: all of it")
	flags.BoolVar(&f.sel.All, "all", false, "everything")
}

// resolve returns the selectors for the arguments and flags.
func (f *selectorFlags) resolve(cmd *cobra.Command, names []string) (client.Selectors, error) {
	sel := f.sel
	sel.Services = client.Names(names...)
	if len(names) == 0 && len(sel.Tags) == 0 && len(sel.Prefixes) == 0 && len(sel.URLs) == 0 && sel.Registry == "" && !sel.All {
		return sel, term.Usage(cmd, errors.New("a NAME, --tag, --prefix, --registry or --all expected"))
	}
	return sel, nil
}

// warnOfAll warns if --all makes other selectors pointless. advice ends the line.
func warnOfAll(g *cli.Globals, sel client.Selectors, advice string) {
	if !sel.All || len(sel.Services)+len(sel.Tags)+len(sel.Prefixes)+len(sel.URLs) == 0 {
		return
	}
	all := "everything"
	if sel.Registry != "" {
		all += " in " + sel.Registry
	}
	fmt.Fprintln(g.Stderr, term.Clean("warning: --all selects "+all+", whatever else is named"+advice))
}

func invalidateCommand(g *cli.Globals) *cobra.Command {
	var flags selectorFlags
	var mode, wait string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:        "invalidate [NAME…]",
		SuggestFor: []string{"purge", "evict", "flush", "ban"},
		Short:      "Invalidate cached URLs, services or values on all nodes",
		Long: "Invalidate cached entries on all nodes. NAME is a service, or any other name in a registry; --url selects the\n" +
			"responses of a mirror. --mode says what may still be served of them:\n" +
			"  soft    the old answer, stale, while it is fetched\n" +
			"  verify  the old answer only if the registry or origin cannot be reached\n" +
			"  hard    nothing old\n\n" +
			"Exit code 4 says that it was not confirmed in time; it goes on all the same.",
		Example: "  edgecache invalidate web --wait all\n" +
			"  edgecache invalidate --prefix team/ --mode hard\n" +
			"  edgecache invalidate --url /subjects --registry schemas",
		RunE: func(cmd *cobra.Command, args []string) error {
			sel, err := flags.resolve(cmd, args)
			if err != nil {
				return err
			}
			if _, err := registry.ParseMode(mode); err != nil {
				return term.Usage(cmd, fmt.Errorf("--mode: %w", err))
			}
			warnOfAll(g, sel, "; to wait for all members, give --wait all")
			return g.Ask(func(c *client.Client) error {
				done, err := c.Invalidate(cmd.Context(), sel, client.InvalidateOptions{
					Mode: mode, Wait: registry.Level(wait), Timeout: timeout, Count: true,
				})
				if err != nil {
					return err
				}
				defer note(g, hintText(done.Hint))
				unawaited := registry.Level(wait) == registry.LevelLocal && g.Output != "json" && mayHaveOtherMembers(cmd.Context(), c, done)
				return printConfirmation(g, done, unawaited)
			})
		},
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&mode, "mode", "verify", "soft, verify or hard")
	cmd.Flags().StringVar(&wait, "wait", "quorum", "until it is confirmed by: local, quorum, all or fleet")
	cmd.Flags().DurationVar(&timeout, "timeout", 0, "wait at most so long, up to 60s (default 2s, with --wait all 6s, with fleet 6s and the lease; more on a far leaf)")
	return cmd
}

// mayHaveOtherMembers reports whether a confirmation counts only the node itself, although that may be
// one of several members. The invalidation's state counts them all, and its author's token may read that.
func mayHaveOtherMembers(ctx context.Context, c *client.Client, done client.Confirmation) bool {
	if done.Members != 1 || len(done.Pending) > 0 {
		return false
	}
	state, err := c.Invalidation(ctx, done.ID)
	return err != nil || state.Members != 1
}

// whatWouldHelp returns advice for an invalidation that some members did not
// confirm.
func whatWouldHelp(c client.Confirmation) string {
	switch advice := c.WithoutMajority(); {
	case advice != "":
		return advice
	case slices.Contains(c.Pending, registry.PendingLeaves):
		return "leaves that are cut off stay synced for gossip.lease after a majority has confirmed: leave out --timeout to wait so long"
	case c.ElapsedMS >= 5900: // new nodes confirm too, but make no majority
		return "a majority of the members may be missing: edgecache status says so, and what to do"
	}
	return "nodes wait for a member that does not answer up to 4 s after a majority has confirmed: use --timeout 6s or more, " +
		"or remove members that are gone for good with edgecache forget; edgecache status says if a majority is missing"
}

// mostCovered is how many URLs the result names. With --output json it has all.
const mostCovered = 5

func coveredText(list []registry.CoveredURLs) string {
	var texts []string
	for _, c := range list[:min(len(list), mostCovered)] {
		texts = append(texts, c.Host+cmp.Or(c.URL, c.Prefix+"*")+" in "+c.Registry)
	}
	if more := len(list) - mostCovered; more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, ", ")
}

// printConfirmation prints who has confirmed. unawaited says that there may be members which c does not count.
func printConfirmation(g *cli.Globals, c client.Confirmation, unawaited bool) error {
	var unconfirmed error
	if !c.Done {
		unconfirmed = &cli.ExitError{Code: cli.ExitUnconfirmed, Err: errors.New(term.Clean(fmt.Sprintf("%s: not confirmed in time by %s; the invalidation continues; %s",
			c.ID, cmp.Or(strings.Join(c.Pending, ", "), "the cluster"), whatWouldHelp(c))))}
	}
	if g.Output == "json" {
		return errors.Join(g.PrintJSON(c), unconfirmed)
	}
	if c.Done {
		line := fmt.Sprintf("%s confirmed by %d of %s in %s", c.ID, len(c.Confirmed), term.Plural(c.Members, "member"), term.Milliseconds(c.ElapsedMS))
		if slices.Contains(c.Pending, registry.PendingMembers) {
			line = c.ID + " is on this leaf's disk, and goes on to the members"
		} else if unawaited {
			line = fmt.Sprintf("%s confirmed by this node in %s, and goes on to the other members", c.ID, term.Milliseconds(c.ElapsedMS))
		}
		if len(c.Covered) > 0 {
			line += "; covered " + coveredText(c.Covered)
		}
		if c.Matched != nil {
			line += fmt.Sprintf("; matched %d in this node's memory", *c.Matched)
		}
		if len(c.Fenced) > 0 {
			line += "; fenced: " + strings.Join(c.Fenced, ", ")
		}
		if c.WaitedFor != "" {
			line += "; waited for " + c.WaitedFor
		}
		fmt.Fprintln(g.Stdout, term.Clean(line))
	}
	return unconfirmed
}
