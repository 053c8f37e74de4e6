package main

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/term"
	"github.com/edgecache/edgecache/registry"
)

func membersCommand(g *globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "members",
		Short:   "List the nodes of the cluster, or expel one",
		Example: "  edgecache members --address 10.0.0.1:7401",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.ask(func(c *client.Client) error {
				members, err := c.Members(cmd.Context())
				if err != nil {
					return err
				}
				if g.output == "json" {
					return g.printJSON(map[string]any{"members": members})
				}
				t := term.NewTable("NAME", "STATE", "ADDRESS", "ZONE", "VERSION", "SYNCED", "LAG", "DELAY", "ID", "PROBLEM")
				for _, m := range members {
					synced, lag, delay := progress(&m)
					t.Row(m.Name, m.State, m.Address, m.Zone, m.Version, synced, lag, delay, m.ID, m.Problem)
				}
				return t.Print(g.stdout)
			})
		},
	}
	cmd.AddCommand(expelCommand(g))
	return cmd
}

// progress describes how far a member has come with the invalidations. Nobody
// waits for one that is out, so what it lacks says nothing about the cluster.
func progress(m *registry.MemberStatus) (synced, lag, delay string) {
	if m.State == "left" || m.State == "expelled" {
		return "-", "-", "-"
	}
	return yesNo(m.Synced), strconv.FormatUint(m.Lag, 10), term.Milliseconds(m.DelayMS)
}

func expelCommand(g *globals) *cobra.Command {
	return &cobra.Command{
		Use:   "expel NODE",
		Short: "Throw a node out of the cluster, alive or not",
		Long: "Throw a node out of the cluster, alive or not, by its name or id. The others talk to it no more\n" +
			"and do not wait for it, and it is told no new key. Nobody new is let in with a key that it\n" +
			"knows: so give the cluster another, and remove the old one:\n" +
			"  edgecache members expel NODE\n" +
			"  edgecache keyring install FILE\n" +
			"  edgecache keyring use FILE\n" +
			"  edgecache keyring remove OLD\n" +
			"  edgecache keyring list",
		Example: "  edgecache members expel edge-3",
		Args:    term.Args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.ask(func(c *client.Client) error {
				if err := c.Expel(cmd.Context(), args[0]); err != nil {
					return err
				}
				if g.output == "json" {
					return g.printJSON(map[string]string{"expelled": args[0]})
				}
				fmt.Fprintln(g.stdout, term.Clean(args[0])+" is expelled; if there is a gossip.secret_file, change its key: see edgecache keyring --help")
				return nil
			})
		},
	}
}

func forgetCommand(g *globals) *cobra.Command {
	return &cobra.Command{
		Use:   "forget NODE",
		Short: "Remove a dead node from the cluster, or make a node leave",
		Long: "Remove a dead node from the cluster, by its name or id: nobody waits for it any more, and it does not\n" +
			"count in majorities. It must be gone for good: if it comes back, it enters anew.\n" +
			"The node that is asked itself drains, leaves the cluster and ends. One that lives on and does not\n" +
			"want to go is expelled, see edgecache members expel.",
		Example: "  edgecache forget edge-3",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.ask(func(c *client.Client) error { return c.Forget(cmd.Context(), args[0]) })
		},
	}
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
