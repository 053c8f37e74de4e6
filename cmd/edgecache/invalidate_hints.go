package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/suggest"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/node/config"
)

// maxComparedNames is among how many cached names the nearest to a mistyped one is sought.
const maxComparedNames = 1000

// note prints a hint, if there is one.
func note(g *cli.Globals, hint string) {
	if hint != "" {
		fmt.Fprintln(g.Stderr, term.Clean("note: "+hint))
	}
}

// hintAtSyntax says what may have been meant by selectors, judged by their text alone.
func hintAtSyntax(sel client.Selectors) string {
	texts := slices.Clone(sel.Prefixes)
	for _, k := range sel.Services {
		if strings.HasPrefix(k.Name, "/") || strings.Contains(k.Name, "://") {
			return "for the response of a mirror, give --url " + config.QuoteForShell(k.Name)
		}
		texts = append(texts, k.Name)
	}
	for _, text := range texts {
		if start, _, wild := strings.Cut(text, "*"); wild && start == "" {
			return "* is no wildcard here; --all selects everything"
		} else if wild {
			return "* is no wildcard here; --prefix " + config.QuoteForShell(start) + " selects the names that begin so"
		}
	}
	return ""
}

// hintAtNoMatch says what may have been meant by selectors that have matched nothing. It judges by the
// first name or URL, and asks only for what the node has cached, and for its list. If that fails, there is no hint.
func hintAtNoMatch(ctx context.Context, c *client.Client, sel client.Selectors) string {
	switch hint := hintAtSyntax(sel); {
	case hint != "":
		return hint
	case len(sel.Services) > 0:
		return hintAtName(ctx, c, sel.Registry, sel.Services[0].Name)
	case len(sel.URLs) > 0:
		return cmp.Or(hintAtURL(ctx, c, sel.Registry, sel.URLs[0]), hintAtHandler(ctx, c, mirrorsOf(ctx, c, sel.Registry), sel.URLs[0]))
	}
	return ""
}

func hintAtName(ctx context.Context, c *client.Client, within, name string) string {
	switch {
	case name == "all":
		return "all is taken as a name; --all selects everything"
	case strings.Contains(name, ","):
		return "names are separated by spaces, not commas"
	}
	first, rest, _ := strings.Cut(name, "/")
	registries, _ := c.Registries(ctx)
	for _, r := range registries {
		if r.Name == name {
			return fmt.Sprintf("%s is a registry; --registry %[1]s selects all of it", name)
		} else if r.Name == first && within == "" {
			return fmt.Sprintf("for a name in the registry %s, give %s --registry %[1]s", first, config.QuoteForShell(rest))
		}
	}
	cached := cachedNames(ctx, c, client.EntriesQuery{Registry: within, Limit: maxComparedNames})
	if near := suggest.Nearest(name, cached); near != "" && near != name && !isListed(ctx, c, within, name) {
		return "did you mean " + config.QuoteForShell(near) + "?"
	}
	return ""
}

// isListed reports whether a name exists, though memory may lack it.
func isListed(ctx context.Context, c *client.Client, within, name string) bool {
	page, _ := c.ListPage(ctx, client.ListQuery{Registry: within, Prefix: name, Limit: 1}) // without a list, the name may be mistyped
	return len(page.Services) > 0 && page.Services[0].Name == name
}

func hintAtURL(ctx context.Context, c *client.Client, within, url string) string {
	if strings.Contains(url, "?") {
		return ""
	}
	prefix := mirror.Encoded(mirror.TargetOf(url)) + "?"
	if len(cachedNames(ctx, c, client.EntriesQuery{Registry: within, Prefix: prefix[1:], Limit: 1})) == 0 {
		return ""
	}
	return "--url takes a URL with its query; --prefix " + config.QuoteForShell(prefix) + " selects this path with any query"
}

// cachedNames returns the names of the first q.Limit entries.
func cachedNames(ctx context.Context, c *client.Client, q client.EntriesQuery) (names []string) {
	for row, err := range c.Entries(ctx, q) {
		if err != nil {
			break
		}
		if names = append(names, row.Name); len(names) == q.Limit {
			break
		}
	}
	return names
}
