package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/deploycmd"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

func reloadCommand(g *cli.Globals) *cobra.Command {
	var cluster bool
	var r registry.RolloutRequest
	c := &cobra.Command{
		Use:   "reload",
		Short: "Make a running node read its configuration again",
		Long: "Make a running node read its configuration again, and apply all of it or nothing.\n" +
			"The command waits while plugins compile, and exits with 1 if the node refuses the file.\n" +
			"With --cluster, all members try their own files first. Then they switch one by one, and go back if one\n" +
			"refuses, or if its plugins fail more often. Interrupting the command does not stop that.",
		Example: "  edgecache reload --config /etc/edgecache/edgecache.yaml\n  edgecache reload --cluster --dry-run",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !cluster && (r.DryRun || r.Undo || cmd.Flags().Changed("observe")) {
				return term.Usage(cmd, errors.New("--dry-run, --observe and --undo need --cluster"))
			}
			return warnOfUnanswering(cmd.Context(), g, func() error {
				if cluster {
					return deploycmd.ReloadCluster(g, cmd, r)
				}
				return reloadNode(cmd.Context(), g, r.Force)
			})
		},
	}
	c.Flags().BoolVar(&r.Force, "force", false, "let new versions of plugins take over, whatever a trial would say")
	c.Flags().BoolVar(&cluster, "cluster", false, "reload all members, one by one")
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "with --cluster: check and try the files, and change nothing")
	c.Flags().DurationVar(&r.Observe, "observe", time.Minute, "with --cluster: how long the first member is observed if a plugin changes; each further one takes a tenth")
	c.Flags().BoolVar(&r.Undo, "undo", false, "with --cluster: undo the reload that runs, or the last one")
	return c
}

func reloadNode(ctx context.Context, g *cli.Globals, force bool) error {
	return reload(ctx, g, "its configuration", true, func(ctx context.Context, c *client.Client) (string, error) {
		report, err := c.Reload(ctx, client.ReloadOptions{Force: force})
		for _, warning := range report.Warnings {
			fmt.Fprintln(g.Stderr, term.Clean("warning: "+warning))
		}
		return "configuration reloaded", err
	})
}

func pluginReloadCommand(g *cli.Globals) *cobra.Command {
	force := false
	c := &cobra.Command{
		Use:   "reload NAME",
		Short: "Make one node load the module of a filter or an adapter again",
		Long: "Make one node load the module of a filter or an adapter again. The node tries the new version first. If it\n" +
			"refuses the version, the old one goes on, and the command prints the node's reasons and exits with 1.",
		Example: "  edgecache plugin reload zone",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			return reload(cmd.Context(), g, "the module", name, func(ctx context.Context, c *client.Client) (string, error) {
				reload := c.ReloadPlugin
				if force {
					reload = c.ForceReloadPlugin
				}
				if err := reload(ctx, name); err != nil {
					return "", err
				}
				return afterPluginReload(ctx, c, name), nil
			})
		},
	}
	c.Flags().BoolVar(&force, "force", false, "let the new version take over without a trial")
	return c
}

// afterPluginReload says what a reload has done. It has succeeded, even if the node tells no more.
func afterPluginReload(ctx context.Context, c *client.Client, name string) string {
	status, _ := c.Status(ctx)
	versions, _ := c.PluginVersions(ctx)
	for _, v := range versions {
		if v.Node == status.Node && v.Plugin == name && v.From != "file" {
			return term.Clean(fmt.Sprintf("plugin %s goes on with the deployed version %s, and ignores the module of the configuration: "+
				"edgecache plugin rollback %[1]s --to-file returns to that", name, v.Runs))
		}
	}
	return "plugin " + name + " reloaded"
}

// reload asks a node to load something again. It prints reloaded in JSON, and otherwise the text that ask returns.
func reload(ctx context.Context, g *cli.Globals, what string, reloaded any, ask func(context.Context, *client.Client) (string, error)) error {
	c, err := g.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	notes := g.CompileNotes()
	text, err := ask(client.OnCompile(ctx, func(now registry.Compilation) { notes.Tell("the node", now.Plugin) }), c)
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Kind() == "bad-config" {
		return fmt.Errorf("the node refuses %s; %s", what, p.Detail)
	}
	if unanswered(err) {
		return fmt.Errorf("%s has not finished the reload in time, and does not say that it is compiling. The reload may still take effect: "+
			"the node's log tells, and edgecache status shows whether the node answers", c.Address())
	}
	if err != nil {
		return g.Explain(c.Address(), err)
	}
	plugins, _ := c.Plugins(ctx) // the reload has succeeded, and the node's log has the warnings too
	for _, p := range plugins {
		if p.Warning != "" {
			fmt.Fprintln(g.Stderr, term.Clean("warning: "+p.Kind+" "+p.Name+": "+p.Warning))
		}
	}
	if g.Output == "json" {
		return g.PrintJSON(map[string]any{"reloaded": reloaded})
	}
	_, err = fmt.Fprintln(g.Stdout, text)
	return err
}

// unanswered reports whether the time for a request has run out after a connection was made.
func unanswered(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return errors.Is(err, context.DeadlineExceeded) && (!ok || op.Op != "dial")
}
