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
	return &cobra.Command{
		Use:   "reload",
		Short: "Make a running node read its configuration again",
		Long: "Make a running node read its configuration again. It reads the file that it was started with, and applies all\n" +
			"of it or nothing. If it refuses the file, the command prints the node's reasons and exits with 1.",
		Example: "  edgecache reload --config /etc/edgecache/edgecache.yaml",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o := g.clientOptions()
			o.Timeout = reloadLimit
			c, err := client.New(o)
			if err != nil {
				return err
			}
			defer c.Close()
			err = c.ReloadConfig(cmd.Context())
			if p, ok := errors.AsType[*client.Problem](err); ok && p.Kind() == "bad-config" {
				return errors.New("the node refuses its configuration; " + p.Detail)
			}
			if err != nil {
				return g.explain(c.Address(), err)
			}
			if g.output == "json" {
				return g.printJSON(map[string]bool{"reloaded": true})
			}
			fmt.Fprintln(g.stdout, "configuration reloaded")
			return nil
		},
	}
}
