package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
)

func toolsCommand(g *cli.Globals) *cobra.Command {
	q := client.ToolsQuery{Limit: 1000}
	ranked, limit := false, 0
	cmd := &cobra.Command{
		Use:     "tools [WORD…]",
		Short:   "Find the MCP servers that have a tool",
		Example: "  edgecache tools weather forecast\n  edgecache tools --rank will it rain tomorrow",
		RunE: func(cmd *cobra.Command, args []string) error {
			q.Search = strings.Join(args, " ")
			switch {
			case ranked:
				return rankTools(g, cmd, q.Search, limit)
			case cmd.Flags().Changed("limit"):
				return term.Usage(cmd, errors.New("--limit needs --rank; without it, all tools that have the words are listed"))
			}
			return g.Ask(func(c *client.Client) error { return tools(g, cmd, c, q) })
		},
	}
	cmd.Flags().StringVar(&q.Server, "server", "", "only servers whose names match this pattern, as in 'io.github.x/*'")
	cmd.Flags().BoolVar(&ranked, "rank", false, "list the best tools for a name or a sentence, instead of all that have each word")
	cmd.Flags().IntVar(&limit, "limit", defaultHits, "with --rank: the most tools to list")
	cmd.MarkFlagsMutuallyExclusive("rank", "server")
	return cmd
}

// tools gets all pages of a search, and prints them as one table.
func tools(g *cli.Globals, cmd *cobra.Command, c *client.Client, q client.ToolsQuery) error {
	all := client.ToolsPage{Servers: []client.ToolServer{}, Complete: true}
	for first := true; first || q.Cursor != ""; first = false {
		page, err := c.ToolsPage(cmd.Context(), q)
		if err != nil {
			return err
		}
		all.Servers = append(all.Servers, page.Servers...)
		all.Unknown += page.Unknown
		all.Complete = all.Complete && page.Complete
		q.Cursor = page.Cursor
	}
	if g.Output == "json" {
		return g.PrintJSON(all)
	}
	found := 0
	t := term.NewTable("TOOL", "SERVER", "STATE", "AGE", "DESCRIPTION")
	for _, s := range all.Servers {
		age := ""
		if s.State != "unknown" {
			age = term.Short(s.Age())
		}
		if len(s.Tools) == 0 {
			t.Row("", s.Name, s.State, age, reasonForNone(s))
		}
		for _, tool := range s.Tools {
			found++
			t.Row(tool.Name, s.Name, s.State, age, firstLine(tool))
		}
	}
	if err := t.Print(g.Stdout); err != nil {
		return err
	}
	note := term.Plural(found, "tool") + " of " + term.Plural(len(all.Servers), "server")
	if all.Unknown > 0 {
		note += fmt.Sprintf("; %s may have others: not answered yet, or private", term.Plural(all.Unknown, "server"))
	}
	if !all.Complete {
		note += "; not complete: the node may not know all servers yet"
	}
	fmt.Fprintln(g.Stderr, note)
	return nil
}

// reasonForNone says why a server is listed without a tool.
func reasonForNone(s client.ToolServer) string {
	switch {
	case s.Private:
		return "its tools are private; share_private: true shows them"
	case s.State == "unknown":
		return cli.Reason(s.Registry, s.Error)
	}
	return "it has no tools"
}

// firstLine returns the first line of a tool's description, or its title.
func firstLine(t client.Tool) string {
	line, _, _ := strings.Cut(strings.TrimSpace(t.Description), "\n")
	if line == "" {
		line = t.Title
	}
	return term.Clip(line, 100)
}
