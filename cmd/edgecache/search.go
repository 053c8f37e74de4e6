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

const (
	defaultHits = 10
	mostHits    = 1000
)

func skillsCommand(g *cli.Globals) *cobra.Command {
	limit := 0
	cmd := &cobra.Command{
		Use:     "skills WORD…",
		Short:   "List the best skills of agents for a name or a sentence",
		Example: "  edgecache skills book a flight to Lisbon",
		RunE: func(cmd *cobra.Command, args []string) error {
			return rankSkills(g, cmd, strings.Join(args, " "), limit)
		},
	}
	cmd.Flags().IntVar(&limit, "limit", defaultHits, "the most skills to list")
	return cmd
}

func rankTools(g *cli.Globals, cmd *cobra.Command, query string, limit int) error {
	if err := checkSearch(cmd, query, limit); err != nil {
		return err
	}
	return g.Ask(func(c *client.Client) error {
		found, err := c.SearchTools(cmd.Context(), query, limit)
		if err != nil {
			return err
		}
		if g.Output == "json" {
			return g.PrintJSON(found)
		}
		t := term.NewTable("TOOL", "SERVER", "STATE", "AGE", "DESCRIPTION")
		for _, f := range found.Tools {
			t.Row(f.Name, f.Server, stateOfFound(f.Standing), term.Short(f.Age()), firstLine(f.Tool))
		}
		return printFound(g, t, term.Plural(len(found.Tools), "tool"), "server", found.Coverage)
	})
}

func rankSkills(g *cli.Globals, cmd *cobra.Command, query string, limit int) error {
	if err := checkSearch(cmd, query, limit); err != nil {
		return err
	}
	return g.Ask(func(c *client.Client) error {
		found, err := c.SearchSkills(cmd.Context(), query, limit)
		if err != nil {
			return err
		}
		if g.Output == "json" {
			return g.PrintJSON(found)
		}
		t := term.NewTable("SKILL", "AGENT", "STATE", "AGE", "DESCRIPTION")
		for _, f := range found.Skills {
			t.Row(f.ID, f.Agent, stateOfFound(f.Standing), term.Short(f.Age()), firstLine(client.Tool{Title: f.Name, Description: f.Description}))
		}
		return printFound(g, t, term.Plural(len(found.Skills), "skill"), "agent", found.Coverage)
	})
}

func checkSearch(cmd *cobra.Command, query string, limit int) error {
	switch {
	case strings.TrimSpace(query) == "":
		return term.Usage(cmd, errors.New("say what to search for: a name, some words or a sentence"))
	case limit < 1 || limit > mostHits:
		return term.Usage(cmd, fmt.Errorf("--limit: %d: a number from 1 to %d expected", limit, mostHits))
	}
	return nil
}

func stateOfFound(s client.Standing) string {
	if s.Stale {
		return "stale"
	}
	return "fresh"
}

// printFound prints the table, and below it the count and what the search may lack.
func printFound(g *cli.Globals, t *term.Table, note, owner string, of client.Coverage) error {
	if err := t.Print(g.Stdout); err != nil {
		return err
	}
	if of.Stale {
		note += fmt.Sprintf("; some %ss are stale, the oldest is %s old", owner, term.Short(of.Age()))
	}
	if of.Unknown > 0 {
		note += "; " + term.Plural(of.Unknown, owner) + " not searched"
	}
	if !of.Complete {
		note += fmt.Sprintf("; not complete: the node may not know all %ss yet", owner)
	}
	fmt.Fprintln(g.Stderr, note)
	return nil
}
