package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/registry"
)

func membersCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "members",
		Short:   "List the members and the leaves, expel a member, or join a cluster",
		Example: "  edgecache members --address 10.0.0.1:7401",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.Ask(func(c *client.Client) error {
				members, err := c.Members(cmd.Context())
				if err != nil {
					return err
				}
				around, err := askAroundMembers(cmd.Context(), c)
				if err != nil {
					return err
				}
				if g.Output == "json" {
					return g.PrintJSON(around.addTo(map[string]any{"members": members}))
				}
				if len(members) == 0 {
					return printWaiting(g, cmd.Context(), c)
				}
				t := term.NewTable("NAME", "STATE", "ADDRESS", "ZONE", "VERSION", "SYNCED", "LAG", "DELAY", "ID", "PROBLEM")
				for _, m := range members {
					synced, lag, delay := progress(&m)
					t.Row(m.Name, m.State, m.Address, m.Zone, releases.Number(m.Version), synced, lag, delay, m.ID, problemOf(&m))
				}
				if err := t.Print(g.Stdout); err != nil {
					return err
				}
				if err := around.print(g.Stdout, g.Given); err != nil {
					return err
				}
				return printOutsider(g, cmd.Context(), c, members)
			})
		},
	}
	cmd.AddCommand(leavesCommand(g), expelCommand(g), joinCommand(g))
	return cmd
}

func problemOf(m *registry.MemberStatus) string {
	problems := m.Certificates.List()
	if m.Problem != "" {
		problems = append([]string{m.Problem}, problems...)
	}
	return strings.Join(problems, "; ")
}

// printWaiting says why a node knows no members, not even itself.
func printWaiting(g *cli.Globals, ctx context.Context, c *client.Client) error {
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if s.Node == "" {
		return cli.NotAdminPort(c.Address(), "it does not answer with the status of a node")
	}
	fmt.Fprintln(g.Stdout, term.Clean(s.Node)+" is not a member yet")
	fault.SetFlags(&s, g.Given)
	printDegraded(g.Stdout, s)
	return nil
}

// printOutsider says why the node is not among the members that it has listed, if it
// is not.
func printOutsider(g *cli.Globals, ctx context.Context, c *client.Client, members []registry.MemberStatus) error {
	s, err := c.Status(ctx)
	if err != nil || s.Synced || s.Unsynced == nil || slices.ContainsFunc(members, func(m registry.MemberStatus) bool { return m.Name == s.Node && m.State == "alive" }) {
		return nil // the list was the answer
	}
	fmt.Fprintln(g.Stdout, "\n"+term.Clean(s.Node)+" is not a member now")
	fault.SetFlags(&s, g.Given)
	printDegraded(g.Stdout, s)
	return nil
}

// progress describes how far a member has come with the invalidations. Nobody
// waits for one that is out, so what it lacks says nothing about the cluster.
func progress(m *registry.MemberStatus) (synced, lag, delay string) {
	if m.State == "left" || m.State == "expelled" {
		return "-", "-", "-"
	}
	return yesNo(m.Synced), strconv.FormatUint(m.Lag, 10), term.Milliseconds(m.DelayMS)
}

func expelCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "expel NODE",
		Short: "Throw a node out of the cluster, alive or not",
		Long: "Throw a node out of the cluster, alive or not, by its name or ID.\n" +
			"No new node can join with a key that it knows, so change the cluster's key:\n" +
			"  edgecache members expel NODE\n" +
			"  edgecache keyring install FILE\n" +
			"  edgecache keyring use FILE\n" +
			"  edgecache keyring remove OLD\n" +
			"  edgecache keyring list",
		Example: "  edgecache members expel edge-3",
		Args:    term.Args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.Ask(func(c *client.Client) error {
				if err := c.Expel(cmd.Context(), args[0]); err != nil {
					return err
				}
				if g.Output == "json" {
					return g.PrintJSON(map[string]string{"expelled": args[0]})
				}
				fmt.Fprintln(g.Stdout, term.Clean(args[0])+" is expelled; if there is a gossip.secret_file, change its key: see edgecache keyring --help")
				return nil
			})
		},
	}
}

func joinCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "join HOST:PORT",
		Short: "Make one cluster of this node's and another",
		Long: "Make one cluster of this node's and another. HOST:PORT is the gossip.peer_listen of a member of the\n" +
			"other cluster, which needs the same key, CA and label. All members of both then count towards\n" +
			"one majority, dead ones too, and get each other's invalidations. No command undoes that.\n" +
			"A new node needs no command: it joins through gossip.join.",
		Example: "  edgecache members join edge-1:7402",
		Args:    term.Args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.Ask(func(c *client.Client) error {
				if err := c.Join(cmd.Context(), args[0]); err != nil {
					return err
				}
				if g.Output == "json" {
					return g.PrintJSON(map[string]string{"joined": args[0]})
				}
				fmt.Fprintln(g.Stdout, "this node and "+term.Clean(args[0])+" are synced members of one cluster")
				return nil
			})
		},
	}
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
