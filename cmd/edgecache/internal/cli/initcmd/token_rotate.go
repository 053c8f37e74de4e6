package initcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry"
)

// tokenFlags are the flags of the commands that change a token on all members.
type tokenFlags struct {
	step          registry.TokenStep
	dir, save, to string
	finish        bool
}

func rotateTokenCommand(g *cli.Globals) *cobra.Command {
	f := &tokenFlags{step: registry.TokenStep{Action: registry.TokenRotate}}
	c := &cobra.Command{
		Use:   "rotate NAME",
		Short: "Replace a token on all members, and on the leaves that use it",
		Long: "Replace a token on all members, and on the parents of sites whose folders have it. Both tokens are valid\n" +
			"until --finish, which also updates the folders of init. The rights stay the same. Both steps may be repeated.\n" +
			"Each leaf with the old token gets the new one, and so does a thief, so revoke a stolen token instead.",
		Example: "  edgecache token rotate leaf\n  edgecache token status leaf\n  edgecache token rotate leaf --finish",
		Args: func(cmd *cobra.Command, args []string) error {
			if f.step.Force && !f.finish {
				return errors.New("--force goes with --finish")
			}
			if f.to != "" && f.finish {
				return errors.New("--to begins a rotation, so it takes no --finish")
			}
			return oneToken(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if f.finish {
				f.step.Action = registry.TokenFinish
			}
			if f.to != "" {
				if f.step.Token, err = textfile.ReadSecret(f.to); err != nil {
					return fmt.Errorf("--to: %w", err)
				}
			}
			return changeToken(g, cmd, args[0], f)
		},
	}
	flags := c.Flags()
	flags.BoolVar(&f.finish, "finish", false, "end the old token, unless connected leaves need it")
	flags.BoolVar(&f.step.Force, "force", false, "with --finish: even if they do")
	flags.StringVar(&f.save, "save", "", "also write the new token to this new file")
	flags.StringVar(&f.to, "to", "", "take the new token from this file")
	dirFlag(c, &f.dir)
	return c
}

func tokenStatusCommand(g *cli.Globals) *cobra.Command {
	f := &tokenFlags{}
	c := &cobra.Command{
		Use:     "status NAME",
		Short:   "Show which leaves still need the old token of a rotation",
		Example: "  edgecache token status leaf",
		Args:    oneToken,
		RunE:    func(cmd *cobra.Command, args []string) error { return changeToken(g, cmd, args[0], f) },
	}
	dirFlag(c, &f.dir)
	return c
}

func revokeTokenCommand(g *cli.Globals) *cobra.Command {
	f := &tokenFlags{step: registry.TokenStep{Action: registry.TokenRevoke}}
	c := &cobra.Command{
		Use:   "revoke NAME",
		Short: "End a token on all members, for good",
		Long: "Revoke a token and its successors for good, on all members, and on the parents of sites whose folders have it.\n" +
			"Members that are down learn that when they return.",
		Example: "  edgecache token revoke ci",
		Args:    oneToken,
		RunE:    func(cmd *cobra.Command, args []string) error { return changeToken(g, cmd, args[0], f) },
	}
	dirFlag(c, &f.dir)
	return c
}

func oneToken(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return errors.New("the NAME of one token in http.tokens or admin.tokens expected, such as leaf")
	}
	return registry.CheckLabel(args[0])
}

func dirFlag(c *cobra.Command, dir *string) {
	c.Flags().StringVar(dir, "dir", "", "directory with the folders of init (default: that of --config, else "+cli.DefaultDir+")")
}

func changeToken(g *cli.Globals, cmd *cobra.Command, name string, f *tokenFlags) error {
	ctx, same := cmd.Context(), name+cli.GivenFlags(cmd, "config", "address", "token-file", "ca", "dir")
	dir, err := g.InitDir(f.dir)
	if err != nil {
		return err
	}
	return g.Ask(func(c *client.Client) error {
		h, err := findHolders(ctx, c, dir)
		if err != nil {
			return err
		}
		if err := f.recallSuccessor(ctx, c, h, name); err != nil {
			return err
		}
		if f.finish && !f.step.Force {
			if err := h.checkFinish(ctx, c, name, same); err != nil {
				return err
			}
		}
		report, err := c.ChangeToken(ctx, name, f.step)
		if err != nil {
			return err
		}
		parents := h.follow(ctx, &report, f.step)
		var files []string
		var unwritten error
		if f.step.Action != "" {
			files, unwritten = keepToken(report, dir, h.inStep(parents), f.save)
		}
		file := cmp.Or(f.to, f.save, h.fileWith(report.SHA256))
		if file == "" && f.step.Action == registry.TokenRotate {
			fmt.Fprintln(g.Stderr, "note: no file has the new token, which new leaves and other clients need; repeat the command with --save FILE")
		}
		behind := h.behind(parents, &report, file)
		failure := errors.Join(unwritten, unconfirmedToken(&report), behind)
		addParents(&report, parents)
		report.Token, report.SHA256, report.Former = "", "", nil
		if g.Output == "json" {
			err = g.PrintJSON(report)
		} else if err = printTokenReport(g.Stdout, &report, f.step.Action, files); behind == nil {
			printNextTokenStep(g.Stdout, &report, f.step.Action, same)
		}
		if f.step.Action == "" && report.State == registry.TokenRotating {
			warnOfLostLeaves(g, ctx, c, name)
		}
		ends := f.finish || f.step.Action == registry.TokenRevoke
		if ends && (dir == "" || !report.ForLeaves) {
			fmt.Fprintln(g.Stderr, "note: if you have put the token into the configuration of other parents or leaves, send the same commands to each")
		}
		if dir != "" && f.step.Action != "" {
			warnOfDeadTokens(g, dir, &report)
		}
		return errors.Join(err, failure)
	})
}

// recallSuccessor gives the members a successor that they have forgotten, from the operator's files.
// If a file needs the secret and none has it, the node's error comes before the old token ends.
func (f *tokenFlags) recallSuccessor(ctx context.Context, c *client.Client, h holders, name string) error {
	if rotates := f.finish || f.step.Action == registry.TokenRotate; !rotates || f.to != "" {
		return nil
	}
	status, err := c.ChangeToken(ctx, name, registry.TokenStep{})
	if err != nil || !status.Forgotten {
		return err
	}
	if f.save == "" && !slices.ContainsFunc(status.Former, func(hash string) bool { return h.fileWith(hash) != "" }) {
		return nil
	}
	again := registry.TokenStep{Action: registry.TokenRotate}
	for _, file := range []string{f.save, h.fileWith(status.SHA256)} {
		if secret, err := textfile.ReadSecret(file); err == nil && setup.Hash(secret) == status.SHA256 {
			again.Token = secret
		}
	}
	_, err = c.ChangeToken(ctx, name, again)
	return err
}

func warnOfDeadTokens(g *cli.Globals, dir string, r *registry.TokenReport) {
	dead := strings.Join(setup.DeadLeafTokens(dir), ", ")
	switch {
	case dead == "" || !r.ForLeaves:
	case r.State == registry.TokenRevoked:
		fmt.Fprintln(g.Stderr, "warning: to let the remaining leaves in again,", setup.NewLeafToken("their token_file, and over "+dead))
	case r.State == registry.TokenValid:
		fmt.Fprintf(g.Stderr, "warning: no configuration in %s has the token in %s; copy the present one over each\n", dir, dead)
	}
}

// warnOfLostLeaves names the leaves that may have missed a rotation.
func warnOfLostLeaves(g *cli.Globals, ctx context.Context, c *client.Client, token string) {
	fleet, _ := c.Fleet(ctx, registry.FleetQuery{Limit: report.FirstLeaves}) // the report stands without them
	for _, l := range fleet.Lost {
		if l.Token == token {
			fmt.Fprintln(g.Stderr, term.Clean(fmt.Sprintf("warning: leaf %s, last below %s, is lost since %s; if it has missed the rotation, --finish locks it out",
				l.Name, l.Parent, l.LastSeen.Local().Format(time.DateTime))))
		}
	}
}

// keepToken returns the files that it has written.
func keepToken(report registry.TokenReport, dir string, configs []string, save string) (files []string, err error) {
	if dir != "" {
		files, err = setup.FollowToken(dir, report, configs)
	}
	if saved, _ := textfile.ReadSecret(save); save == "" || saved != "" && setup.Hash(saved) == report.SHA256 {
		return files, err
	}
	if report.Token == "" {
		return files, errors.Join(err, errors.New("--save: the members know the secret only during a rotation; begin another"))
	}
	if failure := saveNew(save, report.Token+"\n"); failure != nil {
		return files, errors.Join(err, fmt.Errorf("--save: %w", failure))
	}
	return append(files, save), err
}

func unconfirmedToken(report *registry.TokenReport) error {
	var missing []string
	for _, m := range report.Members {
		if m.Error != "" {
			missing = append(missing, m.Name+": "+m.Error)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return &cli.ExitError{Code: cli.ExitUnconfirmed, Err: errors.New(term.Clean("not confirmed by " + strings.Join(missing, "; ") + "; a member that is away follows when it is back"))}
}

func printTokenReport(w io.Writer, r *registry.TokenReport, action string, files []string) error {
	state := map[string]string{
		registry.TokenValid:    "only its newest secret is valid",
		registry.TokenRotating: "the old and the new secret are valid",
		registry.TokenRevoked:  "revoked",
	}[r.State]
	var nodes []string
	for _, m := range r.Members {
		if m.Error == "" {
			nodes = append(nodes, m.Name)
		}
	}
	fmt.Fprintln(w, term.Clean("token "+r.Name+": "+state+" on "+strings.Join(nodes, ", ")))
	report.PrintUpdated(w, files)
	if !r.ForLeaves || r.State == registry.TokenRevoked || action == registry.TokenRotate { // the leaves are only just getting it
		return nil
	}
	fmt.Fprintf(w, "connected leaves: %d with the newest token, %d without\n", r.Moved, r.Waiting)
	if len(r.Leaves) == 0 {
		return nil
	}
	t := term.NewTable("LEAF", "PARENT", "ADDRESS", "WHY")
	for _, l := range r.Leaves {
		t.Row(l.Name, l.Parent, l.Address, l.Needs)
	}
	return t.Print(w)
}

// printNextTokenStep gets the name of the token and the flags in same.
func printNextTokenStep(w io.Writer, r *registry.TokenReport, action, same string) {
	switch {
	case r.State != registry.TokenRotating:
	case !r.ForLeaves:
		fmt.Fprintf(w, "next, once its users have the new one: edgecache token rotate %s --finish\n", same)
	case action == registry.TokenRotate:
		fmt.Fprintf(w, "next: edgecache token status %s\n", same)
	case r.Waiting == 0:
		fmt.Fprintf(w, "next, once the leaves that are off have connected too: edgecache token rotate %s --finish\n", same)
	}
}
