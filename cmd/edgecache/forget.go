package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

func forgetCommand(g *cli.Globals) *cobra.Command {
	var failed bool
	cmd := &cobra.Command{
		Use:   "forget NODE... | --failed",
		Short: "Remove dead nodes or lost leaves, or make a node leave",
		Long: "Remove members that are gone for good, by name or ID, so that they no longer count towards the majority.\n" +
			"If you name the node that you ask, name it last: it hands its responses over, leaves the cluster and ends.\n" +
			"The command waits for that, and exits with 6 if responses are left behind.\n" +
			"The name of a lost leaf dismisses it, with the leaves behind it. For a hostile node, use edgecache members expel.",
		Example: "  edgecache forget edge-3 edge-4\n  edgecache forget --failed",
		Args: func(_ *cobra.Command, args []string) error {
			if failed == (len(args) > 0) {
				return errors.New("either names of nodes or --failed expected")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.Ask(func(c *client.Client) error {
				if failed {
					return forgetFailed(g, cmd.Context(), c)
				}
				return forgetNamed(g, cmd.Context(), c, args)
			})
		},
	}
	cmd.Flags().BoolVar(&failed, "failed", false, "remove all members whose state is failed")
	return cmd
}

func forgetNamed(g *cli.Globals, ctx context.Context, c *client.Client, names []string) error {
	asked, _ := c.Status(ctx) // it only chooses the words
	done := []string{}
	err := forgetEach(g, names, func(name string) error {
		if err := c.Forget(ctx, name); err != nil {
			return err
		}
		outcome := "is forgotten"
		if name == asked.Node {
			outcome = "drains, and then leaves the cluster"
		}
		if done = append(done, name); g.Output != "json" {
			fmt.Fprintln(g.Stdout, term.Clean(name), outcome)
		}
		return nil
	})
	if len(done) > 0 && asked.Copies != nil {
		err = errors.Join(err, followHandOver(g, ctx, c, slices.Contains(done, asked.Node)))
	}
	if g.Output == "json" && len(done) > 0 {
		return errors.Join(err, g.PrintJSON(map[string][]string{"forgotten": done}))
	}
	return err
}

// forgetEach goes on after a member that the node refuses to forget, and ends if
// the node does not answer. It returns the last error, and prints those before.
func forgetEach(g *cli.Globals, members []string, forget func(member string) error) (last error) {
	for _, member := range members {
		err := forget(member)
		if err == nil {
			continue
		}
		if last != nil {
			fmt.Fprintln(g.Stderr, "edgecache:", term.Clean(last.Error()))
		}
		last = err
		if p, ok := errors.AsType[*client.Problem](err); !ok || p.Kind() != "not-found" && p.Kind() != "bad-request" {
			break
		}
	}
	return last
}

// forgetFailed forgets the failed members by their ids, since their successors
// may have their names.
func forgetFailed(g *cli.Globals, ctx context.Context, c *client.Client) error {
	s, err := c.Status(ctx)
	if err == nil && s.Parent != nil {
		return errors.New("this node is a leaf, and does not know which members have failed: ask a member")
	}
	unsynced := err == nil && !s.Synced
	members, err := c.Members(ctx)
	if err == nil && unsynced && slices.ContainsFunc(members, isSuspect) {
		fmt.Fprintf(g.Stderr, "waiting up to %s for the suspect members to answer or to fail\n", suspectFor)
		members, err = settledMembers(ctx, c)
	}
	if err != nil {
		return err
	}
	var ids []string
	names := map[string]string{}
	for _, m := range members {
		switch m.State {
		case "failed":
			ids, names[m.ID] = append(ids, m.ID), m.Name
		case "suspect":
			fmt.Fprintf(g.Stderr, "%s is only suspect, and stays: it may be alive\n", term.Clean(m.Name))
		}
	}
	done := []string{}
	err = forgetEach(g, ids, func(id string) error {
		err := c.Forget(ctx, id)
		if p, ok := errors.AsType[*client.Problem](err); err != nil && (!ok || p.Kind() != "not-found") { // else its successor was faster
			return err
		}
		if done = append(done, id); g.Output != "json" {
			fmt.Fprintf(g.Stdout, "%s (%s) is forgotten\n", term.Clean(names[id]), term.Clean(id))
		}
		return nil
	})
	if unsynced && len(done) > 0 {
		fmt.Fprintln(g.Stderr, "invalidations that only these members had are lost: repeat them, or invalidate everything (see edgecache invalidate --help)")
	}
	if err == nil && unsynced && slices.ContainsFunc(members, isSuspect) {
		err = errors.New("some members are still suspect: repair the network to them, or stop them and run this again")
	}
	if g.Output == "json" {
		return errors.Join(err, g.PrintJSON(map[string][]string{"forgotten": done}))
	}
	if len(ids) == 0 {
		fmt.Fprintln(g.Stdout, "no member has failed")
	}
	return err
}

// suspectFor is longer than memberlist takes to declare a member dead, also if no other
// member confirms that.
const suspectFor = 90 * time.Second

func isSuspect(m registry.MemberStatus) bool { return m.State == "suspect" }

// settledMembers returns the members once none is suspect, or after suspectFor. An unsynced
// node advises forgetting as soon as members are silent, which is before they have failed.
func settledMembers(ctx context.Context, c *client.Client) ([]registry.MemberStatus, error) {
	for began := time.Now(); ; {
		if err := retry.Sleep(ctx, time.Second/4); err != nil {
			return nil, err
		}
		members, err := c.Members(ctx)
		if err != nil || !slices.ContainsFunc(members, isSuspect) || time.Since(began) > suspectFor {
			return members, err
		}
	}
}
