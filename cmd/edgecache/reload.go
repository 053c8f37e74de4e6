package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
)

// reloadLimit is longer than a node works on a reload, which may compile plugins.
const reloadLimit = 70 * time.Second

func reloadCommand(g *globals) *cobra.Command {
	force := false
	c := &cobra.Command{
		Use:   "reload",
		Short: "Make a running node read its configuration again",
		Long: "Make a running node read its configuration again. It reads the file that it was started with, and applies all\n" +
			"of it or nothing. If it refuses the file, the command prints the node's reasons and exits with 1.",
		Example: "  edgecache reload --config /etc/edgecache/edgecache.yaml",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.reload("its configuration", true, "configuration reloaded", func(c *client.Client) error {
				if force {
					return c.ForceReloadConfig(cmd.Context())
				}
				return c.ReloadConfig(cmd.Context())
			})
		},
	}
	c.Flags().BoolVar(&force, "force", false, "let new versions of plugins take over without a trial")
	return c
}

func pluginReloadCommand(g *globals) *cobra.Command {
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
			return g.reload("the module", name, "plugin "+name+" reloaded", func(c *client.Client) error {
				if force {
					return c.ForceReloadPlugin(cmd.Context(), name)
				}
				return c.ReloadPlugin(cmd.Context(), name)
			})
		},
	}
	c.Flags().BoolVar(&force, "force", false, "let the new version take over without a trial")
	return c
}

// reload asks a node to load something again. It prints reloaded in JSON, and otherwise text.
func (g *globals) reload(what string, reloaded any, text string, ask func(*client.Client) error) error {
	o := g.clientOptions()
	o.Timeout = reloadLimit
	c, err := client.New(o)
	if err != nil {
		return err
	}
	defer c.Close()
	err = ask(c)
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Kind() == "bad-config" {
		return fmt.Errorf("the node refuses %s; %s", what, p.Detail)
	}
	if err != nil {
		return g.explain(c.Address(), err)
	}
	if g.output == "json" {
		return g.printJSON(map[string]any{"reloaded": reloaded})
	}
	_, err = fmt.Fprintln(g.stdout, text)
	return err
}
