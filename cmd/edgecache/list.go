package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

func listCommand(g *cli.Globals) *cobra.Command {
	var q client.ListQuery
	var kind string
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the names of services, or the URLs of a mirror",
		Example: "  edgecache list --prefix team/",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			q.Kind, q.Limit = registry.Kind(kind), 1000
			return g.Ask(func(c *client.Client) error { return list(g, cmd, c, q) })
		},
	}
	cmd.Flags().StringVar(&q.Prefix, "prefix", "", "names that begin so")
	cmd.Flags().StringVar(&q.Registry, "registry", "", "names of that registry alone")
	cmd.Flags().StringVar(&kind, "kind", "", "only registries of that kind: service, agent, mcp, tools or value")
	return cmd
}

// list gets all pages of names, and prints them as one list.
func list(g *cli.Globals, cmd *cobra.Command, c *client.Client, q client.ListQuery) error {
	var mirrors []string
	if q.Kind == "" {
		mirrors = mirrorsOf(cmd.Context(), c, q.Registry)
	}
	if q.Registry != "" && len(mirrors) > 0 {
		return listURLs(g, cmd.Context(), c, mirrors, q.Prefix)
	}
	all := client.ListPage{Services: []registry.NameRow{}}
	for first := true; first || q.Cursor != ""; first = false {
		page, err := c.ListPage(cmd.Context(), q)
		if err != nil {
			return err
		}
		rows := append(all.Services, page.Services...)
		if !first { // the list is only as complete and as new as its worst page
			page.Complete = page.Complete && all.Complete
			page.Stale = page.Stale || all.Stale
			page.AgeMS = max(page.AgeMS, all.AgeMS)
		}
		all, q.Cursor = page, page.Cursor
		all.Services, all.Cursor = rows, ""
	}
	if g.Output == "json" {
		return g.PrintJSON(all)
	}
	if len(all.Services) == 0 && all.Complete && len(mirrors) > 0 {
		return listURLs(g, cmd.Context(), c, mirrors, q.Prefix)
	}
	t := term.NewTable("NAME", "REGISTRY", "KIND")
	noun := "service"
	for _, row := range all.Services {
		t.Row(row.Name, row.Registry, string(row.Kind))
		if row.Kind != registry.KindService {
			noun = "name"
		}
	}
	if err := t.Print(g.Stdout); err != nil {
		return err
	}
	note := term.Plural(len(all.Services), noun) + ", " + term.Freshness(all.Age(), all.Stale)
	if !all.Complete {
		note += "; not complete: a registry cannot list its names, or has not yet"
	}
	if len(mirrors) > 0 {
		note += "; for the URLs of a mirror, give --registry " + mirrors[0]
	}
	fmt.Fprintln(g.Stderr, note)
	return nil
}
