package http

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// An entriesQuery asks for the entries whose names begin with one of some prefixes.
type entriesQuery struct {
	registry.EntriesQuery // its Prefix is not used

	ofMirrors, ofOthers []string
}

// entries answers GET /v1/entries with a page of the cached entries, sorted by
// name and then registry.
func (s *Server) entries(c *call) error {
	q, err := s.entriesQuery(c)
	if err != nil {
		return err
	}
	var page struct {
		Entries []registry.EntryRow `json:"entries"`
		Cursor  string              `json:"cursor,omitempty"`
		Hint    string              `json:"hint,omitempty"`
	}
	rows, next := s.entriesOf(c, q)
	if next != (registry.Key{}) {
		page.Cursor = s.cursors.after(next)
	}
	explains, _ := c.Query("explain")
	for i := range rows {
		if explains == "true" {
			rows[i].Account = s.accountOf(&rows[i], c)
		}
		s.addURL(&rows[i])
	}
	if url, ok := c.Query("url"); ok {
		page.Hint = s.hintAtHandlers(c, q.Registry, url)
	}
	page.Entries = orEmpty(rows)
	body, err := json.Marshal(page)
	if err != nil {
		return err
	}
	c.setHeader(headerCacheControl, "no-cache")
	c.vary(fasthttp.HeaderAcceptEncoding)
	c.compressible(body)
	return nil
}

// addURL gives the row of a response its URL, and hides the secrets in its name.
func (s *Server) addURL(row *registry.EntryRow) {
	if s.reader.kindOf(row.Registry) == registry.KindResponse {
		row.URL, row.Variant = mirror.URLOf(row.Name)
		row.Name = mirror.Shown(row.Name)
	}
}

// entriesOf returns a page of entries, and the key after which the next page begins. That is zero for the last page.
func (s *Server) entriesOf(c *call, q entriesQuery) (rows []registry.EntryRow, next registry.Key) {
	switch kind := s.reader.kindOf(q.Registry); {
	case kind == registry.KindResponse:
		q.ofOthers = nil
	case kind != "" || len(s.mirrors()) == 0:
		q.ofMirrors = nil
	}
	prefixes := slices.Concat(q.ofMirrors, q.ofOthers)
	for i, prefix := range prefixes {
		prefixes[i] = mirror.BeforeOpenSecret(prefix) // for all registries, or the cursor would reveal a secret
	}
	slices.Sort(prefixes)
	isUnwanted := func(row registry.EntryRow) bool {
		begins := func(prefix string) bool { return strings.HasPrefix(row.Name, prefix) }
		if s.reader.kindOf(row.Registry) != registry.KindResponse {
			return !slices.ContainsFunc(q.ofOthers, begins)
		}
		return !slices.ContainsFunc(q.ofMirrors, func(prefix string) bool { return begins(mirror.BeforeOpenSecret(prefix)) })
	}
	for i, prefix := range prefixes {
		if i > 0 && strings.HasPrefix(prefix, q.Prefix) { // the last walk has had these names
			continue
		}
		if q.Limit == 0 {
			last := rows[len(rows)-1]
			return rows, registry.Key{Registry: last.Registry, Name: last.Name}
		}
		q.Prefix = prefix
		page, more := s.reader.entries(q.EntriesQuery, c)
		if more && len(page) > 0 {
			last := page[len(page)-1]
			next = registry.Key{Registry: last.Registry, Name: last.Name}
		}
		page = slices.DeleteFunc(page, isUnwanted)
		if rows, q.Limit = append(rows, page...), q.Limit-len(page); more {
			break
		}
	}
	return rows, next
}

// urlPrefixes returns the prefixes of the names whose URLs begin with a text. That may lack its first slash.
func urlPrefixes(text string) []string { return mirror.Spellings(mirror.Encoded(rooted(text))[1:]) }

var entriesParameters = parameterSet{once: []string{"registry", "prefix", "url", "state", "limit", "cursor", "explain"}}

// entriesQuery reads the parameters. The strings of the query stay valid after
// the call.
func (s *Server) entriesQuery(c *call) (entriesQuery, error) {
	q := entriesQuery{registry.EntriesQuery{Limit: defaultLimit}, []string{""}, []string{""}}
	if err := c.parse(&entriesParameters); err != nil {
		return q, err
	}
	for _, p := range c.params {
		var err error
		switch value := strings.Clone(p.value); p.key {
		case "registry":
			q.Registry, err = value, c.knowsRegistry(value)
		case "prefix":
			if q.ofMirrors, q.ofOthers = urlPrefixes(value), []string{value}; strings.ContainsAny(value, "# ") { // only names have these
				q.ofMirrors = q.ofOthers
			}
		case "url":
			var of registry.Selector
			if of, err = mirror.PurgeSelector("", mirror.TargetOf(value)); c.has("prefix") {
				err = errors.New("either url or prefix expected")
			}
			q.ofMirrors, q.ofOthers = mirror.Spellings(of.Prefix), nil
		case "state":
			q.State, err = value, oneOf(value, entryStates)
		case "limit":
			q.Limit, err = parseLimit(value)
		case "cursor":
			q.After, err = s.cursors.parse(value)
		case "explain":
			err = oneOf(value, []string{"true", "false"})
		}
		if err != nil {
			return q, problem.BadRequest(p.key, "%s: %v", p.key, err)
		}
	}
	return q, nil
}
