package http

import (
	"context"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/suggest"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// maxComparedNames is among how many cached names the nearest to a mistyped one is sought.
const maxComparedNames = 1000

// hintAtNoMatch says what may have been meant by selectors that have matched nothing, or returns nil.
// It judges by the first name or URL, and only by what the caller may read.
func (s *Server) hintAtNoMatch(c *call, b *selectorBody) *registry.Hint {
	within, hint := b.Registry, hintAtWildcard(b)
	if len(b.Services) > 0 && within == "" {
		within = b.Services[0].Registry
	}
	switch {
	case hint != nil:
	case len(b.Services) > 0:
		hint = s.hintAtName(c, within, b.Services[0].Name)
	case len(b.URLs) > 0:
		hint = s.hintAtURL(c, within, b.URLs[0])
	}
	if hint != nil && hint.Instead != (registry.Suggestion{}) && hint.Instead.Registry == "" {
		hint.Instead.Registry = within // a suggestion must not leave the registry that the caller has chosen
	}
	return hint
}

func hintAtWildcard(b *selectorBody) *registry.Hint {
	texts := slices.Clone(b.Prefixes)
	for _, k := range b.Services {
		texts = append(texts, k.Name)
	}
	for _, text := range texts {
		if start, _, wild := strings.Cut(text, "*"); wild {
			return &registry.Hint{Text: "* is no wildcard here", Instead: registry.Suggestion{Prefix: start, All: start == ""}}
		}
	}
	return nil
}

func (s *Server) hintAtName(c *call, within, name string) *registry.Hint {
	first, rest, _ := strings.Cut(name, "/")
	switch {
	case isURL(name) && len(s.mirrors()) > 0:
		return &registry.Hint{Text: "the URL is taken as a name", Instead: registry.Suggestion{URL: name}}
	case name == "all":
		return &registry.Hint{Text: "all is taken as a name", Instead: registry.Suggestion{All: true}}
	case strings.Contains(name, ","):
		return &registry.Hint{Text: "a comma does not separate names; give each name by itself"}
	case slices.Contains(c.registryNames(), first) && (rest == "" || within == ""):
		return &registry.Hint{Text: first + " is a registry", Instead: registry.Suggestion{Name: rest, Registry: first}}
	}
	var cached []string
	rows, _ := s.reader.entries(registry.EntriesQuery{Registry: within, Limit: maxComparedNames}, c)
	for _, row := range rows {
		if s.reader.kindOf(row.Registry) != registry.KindResponse {
			cached = append(cached, row.Name)
		}
	}
	if near := suggest.Nearest(name, cached); near != "" && near != name && !s.isListed(c, within, name) {
		return &registry.Hint{Text: "the node holds no such name", Instead: registry.Suggestion{Name: near}}
	}
	return nil
}

// isListed reports whether a name exists, though memory may lack it.
func (s *Server) isListed(c *call, within, name string) bool {
	ctx, cancel := context.WithTimeout(s.base, recordPatience)
	defer cancel()
	page, _ := s.admittedNames(ctx, registry.NamesQuery{Registry: within, Prefix: name, Limit: 1}, c) // without a list, the name may be mistyped
	return len(page.Rows) > 0 && page.Rows[0].Name == name
}

func (s *Server) hintAtURL(c *call, within, url string) *registry.Hint {
	if prefix := mirror.TargetOf(url) + "?"; !strings.Contains(url, "?") {
		if rows, _ := s.entriesOf(c, entriesQuery{EntriesQuery: registry.EntriesQuery{Registry: within, Limit: 1}, ofMirrors: urlPrefixes(prefix)}); len(rows) > 0 {
			return &registry.Hint{Text: "the node holds this path only with a query", Instead: registry.Suggestion{Prefix: prefix}}
		}
	}
	if target := mirror.TargetOf(url); target != url && s.holdsForAnyHost(c, within, target) {
		return &registry.Hint{Text: "the node holds this path only for other hosts", Instead: registry.Suggestion{URL: target}}
	}
	if text := s.hintAtHandlers(c, within, url); text != "" {
		return &registry.Hint{Text: text}
	}
	return nil
}

func (s *Server) holdsForAnyHost(c *call, within, target string) bool {
	of, err := mirror.URLSelector(within, target)
	if err != nil || s.endsInSecret(of) {
		return false
	}
	rows, _ := s.entriesOf(c, entriesQuery{EntriesQuery: registry.EntriesQuery{Registry: within, Limit: 1}, ofMirrors: mirror.Spellings(of.Prefix)})
	return len(rows) > 0
}

// hintAtHandlers is [mirror.HintAtHandlers] for a caller who may list the plugins.
func (s *Server) hintAtHandlers(c *call, within, url string) string {
	if c.reads() != nil {
		return ""
	}
	mirrors := slices.DeleteFunc(s.mirrors(), func(name string) bool { return within != "" && name != within })
	return mirror.HintAtHandlers(s.deps.Plugins(), mirrors, url)
}
