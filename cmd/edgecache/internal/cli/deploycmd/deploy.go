// Package deploycmd has those commands below `plugin` that ask a running node, and the reload of a cluster.
package deploycmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/plugincmd"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/registry"
)

func Command(g *cli.Globals) *cobra.Command {
	var remote plugincmd.Remote
	var r registry.RolloutRequest
	yes := false
	c := &cobra.Command{
		Use:   "deploy NAME SOURCE",
		Short: "Try a new version of a managed plugin on all members, and switch them one by one",
		Long: "Try a new version of a managed plugin on all members, and show how their answers would differ. Then switch the\n" +
			"nodes one by one, and go back if answers are lost or failures rise. SOURCE is a signed module: a file, its folder, oci://… or https://….\n" +
			"An outdated module is refused. Interrupting the command does not stop the rollout.",
		Example: "  edgecache plugin deploy zone zone.wasm --dry-run\n  edgecache plugin deploy shop oci://registry.example.com/shop:1.4 --yes --max-loss 10%",
		Args:    term.Args(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkObserve(cmd, r.Observe); err != nil {
				return err
			}
			if _, err := loss.Parse(r.MaxLoss); err != nil && cmd.Flags().Changed("max-loss") {
				return term.Usage(cmd, fmt.Errorf("--max-loss: %w", err))
			}
			source, err := plugincmd.ModuleToShip(g.Stderr, args[1])
			if err != nil {
				return err
			}
			b, err := artifact.Get(cmd.Context(), source, remote.Options(source))
			if err != nil {
				return err
			}
			if len(b.Module) == 0 || len(b.Signature) == 0 {
				return fmt.Errorf("%s is not signed, and nodes take only versions with the signature of a key in their plugins.trust: edgecache plugin sign makes it", artifact.Shown(source))
			}
			r.Plugin, r.Manifest, r.Signature = args[0], b.Manifest, b.Signature
			return g.Ask(func(c *client.Client) (err error) {
				if r.SHA256, err = c.UploadPlugin(cmd.Context(), r.Plugin, b.Module); err != nil {
					return err
				}
				return deploy(g, cmd, c, r, yes)
			})
		},
	}
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "show how the answers would differ, and change nothing")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "switch without asking")
	c.Flags().BoolVar(&r.Force, "force", false, "switch although a trial refuses the version, and go back for no loss")
	c.Flags().StringVar(&r.MaxLoss, "max-loss", "", fmt.Sprintf("refuse a version that loses more than this `share` of answers or instances, as in 10%% (default %d%%, and a filter may drop instances)", loss.Default))
	c.Flags().DurationVar(&r.Observe, "observe", time.Minute, "how long the first node is observed; each further one takes a tenth; 0: never go back because of losses or failures")
	remote.Flags(c)
	g.ClientFlags(c)
	return c
}

func checkObserve(cmd *cobra.Command, d time.Duration) error {
	if d < 0 || d > time.Hour {
		return term.Usage(cmd, fmt.Errorf("--observe: %s: 0 to 1h expected", d))
	}
	return nil
}

// deploy makes a dry run first, so that no rollout holds the plugin while somebody thinks.
func deploy(g *cli.Globals, cmd *cobra.Command, c *client.Client, r registry.RolloutRequest, yes bool) error {
	trial := r
	trial.DryRun = true
	report, err := rollOut(g, cmd.Context(), c, trial)
	if err != nil {
		return err
	}
	if r.DryRun || report.State != registry.RolloutTried {
		return printEnd(g, &report)
	}
	if !yes {
		if err := confirm(g, cmd); err != nil {
			return err
		}
	}
	r.After = report.ID
	if report, err = rollOut(g, cmd.Context(), c, r); err != nil {
		return err
	}
	if err = endRollout(g, cmd.Context(), c, &report); report.State == registry.RolloutDone {
		printWarnings(g.Stderr, &report)
	}
	return err
}

// confirm returns an error unless somebody at a terminal wants the switch.
func confirm(g *cli.Globals, cmd *cobra.Command) error {
	in, ok := cmd.InOrStdin().(*os.File)
	if !ok || !term.IsTerminal(in) || g.Output == "json" {
		return &cli.ExitError{Code: cli.ExitUsage, Err: errors.New("nothing changed, since nobody can be asked: --yes switches the nodes")}
	}
	fmt.Fprint(g.Stderr, "Switch the nodes, one by one? [y/N] ")
	line := make(chan string, 1)
	go func() {
		text, _ := bufio.NewReader(in).ReadString('\n') // without a line, the answer is no
		line <- strings.ToLower(strings.TrimSpace(text))
	}()
	select {
	case answer := <-line:
		if answer == "y" || answer == "yes" {
			return nil
		}
	case <-cmd.Context().Done():
	}
	return errors.New("nothing changed")
}

func RollbackCommand(g *cli.Globals) *cobra.Command {
	var r registry.RolloutRequest
	c := &cobra.Command{
		Use:   "rollback NAME",
		Short: "Return all members to the version of a managed plugin that ran before",
		Long: "Return all members to the version of a managed plugin that ran before the last deploy, without a trial or a pause.\n" +
			"While a rollout of the plugin runs, undo that one.",
		Example:           "  edgecache plugin rollback zone\n  edgecache plugin rollback zone --to-file",
		Args:              term.Args(cobra.ExactArgs(1)),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			r.Plugin = args[0]
			return g.Ask(func(c *client.Client) error {
				report, err := c.StartRollout(cmd.Context(), r)
				if err != nil {
					return err
				}
				if report.Ended() && strings.HasPrefix(report.Error, registry.RollbackAsked) {
					return printResult(g, &report, "the rollout that was under way is undone")
				}
				if report, err = followRollout(g, cmd.Context(), c, r, report); err != nil {
					return err
				}
				return endRollout(g, cmd.Context(), c, &report)
			})
		},
	}
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "show how the answers would differ, and change nothing")
	c.Flags().BoolVar(&r.ToFile, "to-file", false, "return to the module that each node's configuration names")
	g.ClientFlags(c)
	return c
}

// rollOut starts a rollout, and returns its last report.
func rollOut(g *cli.Globals, ctx context.Context, c *client.Client, r registry.RolloutRequest) (registry.Rollout, error) {
	report, err := c.StartRollout(ctx, r)
	if err != nil {
		return report, err
	}
	return followRollout(g, ctx, c, r, report)
}

// mostUnanswered is how many requests in a row may fail before the command gives a rollout up.
const mostUnanswered = 5

// followRollout prints the progress of a rollout until it ends.
func followRollout(g *cli.Globals, ctx context.Context, c *client.Client, r registry.RolloutRequest, report registry.Rollout) (registry.Rollout, error) {
	progress := rolloutProgress{to: g.Stdout, told: map[string]string{}}
	if g.Output == "json" {
		progress.to = io.Discard
	}
	notes, undo, check := g.CompileNotes(), "plugin rollback "+r.Plugin, "plugin list"
	if r.Plugin == registry.ConfigRollout {
		undo, check = "reload --cluster --undo", "reload --cluster --dry-run"
	}
	for polls, failures := 1, 0; !report.Ended(); polls++ {
		progress.print(&report)
		for _, n := range report.Nodes {
			if n.Compiling != "" {
				notes.Tell(n.Name, n.Compiling)
			}
		}
		if retry.Sleep(ctx, retry.Backoff{Min: 20 * time.Millisecond, Max: 500 * time.Millisecond}.After(polls)) != nil {
			return report, &cli.ExitError{Code: cli.ExitUnconfirmed, Err: fmt.Errorf("the rollout goes on without this command: edgecache %s undoes it", undo)}
		}
		now, err := c.Rollout(ctx, r.Plugin)
		if err == nil && now.ID != report.ID {
			err = errors.New("another rollout has begun")
		}
		if err == nil {
			report, failures = now, 0
		} else if failures++; failures == mostUnanswered {
			return report, &cli.ExitError{Code: cli.ExitUnconfirmed, Err: fmt.Errorf("%s no longer reports on the rollout (%v). If it has died, the other nodes "+
				"go back within 15 s, unless the version was confirmed: edgecache %s on one of them shows what runs", report.Coordinator, err, check)}
		}
	}
	if r.Plugin != registry.ConfigRollout && (r.DryRun || r.After != "" && report.State == registry.RolloutRefused) {
		return report, printTrials(progress.to, &report)
	}
	progress.print(&report)
	return report, nil
}
