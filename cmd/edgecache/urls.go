package main

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// mirrorsOf returns the names of the node's mirrors, or only the one that is named. A token
// that may not read the status finds none.
func mirrorsOf(ctx context.Context, c *client.Client, named string) (names []string) {
	status, _ := c.Status(ctx)
	for _, m := range status.Mirrors {
		if named == "" || named == m.Name {
			names = append(names, m.Name)
		}
	}
	return names
}

// responsesOf returns the entries of some mirrors.
func responsesOf(ctx context.Context, c *client.Client, mirrors []string, q client.EntriesQuery) ([]registry.EntryRow, error) {
	rows := []registry.EntryRow{}
	for _, q.Registry = range mirrors {
		for row, err := range c.Entries(ctx, q) {
			if err != nil {
				return nil, err
			}
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// listURLs prints the responses whose URLs begin with a prefix.
func listURLs(g *cli.Globals, ctx context.Context, c *client.Client, mirrors []string, prefix string) error {
	prefix = strings.TrimPrefix(mirror.Encoded(mirror.TargetOf(prefix)), "/") // the node would take a prefix with a space for that of a name
	rows, err := responsesOf(ctx, c, mirrors, client.EntriesQuery{Prefix: prefix, Limit: 1000})
	if err != nil {
		return err
	}
	if g.Output == "json" {
		return g.PrintJSON(rows)
	}
	t := term.NewTable("URL", "MIRROR", "STATE", "AGE", "HITS", "VARIANT")
	for _, row := range rows {
		url, variant := mirror.URLOf(row.Name)
		t.Row(url, row.Registry, row.State, spanText(row.AgeMS), strconv.FormatUint(row.Hits, 10), variant)
	}
	if err := t.Print(g.Stdout); err != nil {
		return err
	}
	fmt.Fprintln(g.Stderr, term.Plural(len(rows), "response"))
	return nil
}

// explainURL prints why each variant of a URL is fresh or stale. It asks no origin, because a
// URL may work only once.
func explainURL(g *cli.Globals, ctx context.Context, c *client.Client, mirrors []string, target string) error {
	of, err := mirror.URLSelector("", target)
	if err != nil {
		return fmt.Errorf("%s: %w", mirror.Shown(target), err)
	}
	rows := []registry.EntryRow{}
	for _, prefix := range mirror.Spellings(of.Prefix) { // the parameter url would take a final * for a wildcard
		more, err := responsesOf(ctx, c, mirrors, client.EntriesQuery{Prefix: prefix, Explain: true})
		if err != nil {
			return err
		}
		rows = append(rows, more...)
	}
	if g.Output == "json" {
		return g.PrintJSON(rows)
	}
	var lines []string
	for _, row := range rows {
		url, variant := mirror.URLOf(row.Name)
		lines = append(lines, "", strings.TrimSpace(url+"  "+row.State+", age "+spanText(row.AgeMS)+"  "+variant))
		if row.Account == nil {
			lines = append(lines, row.Registry+": on "+row.Tier)
		} else {
			if b := row.Account.Fresh; b != nil && (b.By == "wish" || b.By == "ttl") { // a leaf does not know which
				b.Source = cmp.Or(b.Source, "the mirror's rule or the origin's headers")
			}
			lines = append(lines, accountLines(row.Account)...)
		}
	}
	plugins, _ := c.Plugins(ctx) // a token that may not list them gets no hint
	if hint := mirror.HintAtHandlers(plugins, mirrors, target); len(rows) == 0 {
		lines = []string{"", mirror.Shown(target) + "  not stored", cmp.Or(hint,
			"Nobody has asked this node for it, it was evicted or invalidated with --mode hard, its body is still arriving, or its requests bypass the cache: edgecache status says why. If a rule drops or sorts parameters, write them as edgecache list does.")}
	} else if hint != "" {
		lines = append(lines, "", hint)
	}
	for _, line := range lines[1:] {
		fmt.Fprintln(g.Stdout, term.Clean(line))
	}
	return nil
}
