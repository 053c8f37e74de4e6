package http

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// status answers GET /v1/status.
func (s *Server) status(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	status := s.deps.Status()
	status.Degraded = orEmpty(status.Degraded)
	return writeJSON(c, fasthttp.StatusOK, status)
}

// registries answers GET /v1/registries.
func (s *Server) registries(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	return writeJSON(c, fasthttp.StatusOK, struct {
		Registries []registry.RegistryStatus `json:"registries"`
	}{orEmpty(s.deps.Registries())})
}

// plugins answers GET /v1/plugins.
func (s *Server) plugins(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	return writeJSON(c, fasthttp.StatusOK, struct {
		Plugins []registry.PluginStatus `json:"plugins"`
	}{orEmpty(s.deps.Plugins())})
}

// entries answers GET /v1/entries with a page of the cached entries, sorted by
// name and then registry.
func (s *Server) entries(c *call) error {
	q, err := s.entriesQuery(c)
	if err != nil {
		return err
	}
	asked := q.Prefix
	q.Prefix = mirror.BeforeOpenSecret(asked)
	rows, more := s.reader.entries(q, c)
	cursor := ""
	if more && len(rows) > 0 {
		last := rows[len(rows)-1]
		cursor = s.cursors.after(registry.Key{Registry: last.Registry, Name: last.Name})
	}
	rows = slices.DeleteFunc(rows, func(row registry.EntryRow) bool { // only mirrors hide parts of names
		return !strings.HasPrefix(row.Name, asked) && s.reader.kindOf(row.Registry) != registry.KindResponse
	})
	explains, _ := c.Query("explain")
	for i := range rows {
		if explains == "true" {
			rows[i].Account = s.accountOf(&rows[i], c)
		}
		if row := &rows[i]; s.reader.kindOf(row.Registry) == registry.KindResponse {
			row.Name = mirror.Shown(row.Name)
		}
	}
	body, err := json.Marshal(struct {
		Entries []registry.EntryRow `json:"entries"`
		Cursor  string              `json:"cursor,omitempty"`
	}{orEmpty(rows), cursor})
	if err != nil {
		return err
	}
	c.setHeader(headerCacheControl, "no-cache")
	c.vary(fasthttp.HeaderAcceptEncoding)
	c.compressible(body)
	return nil
}

var entriesParameters = parameterSet{once: []string{"registry", "prefix", "state", "limit", "cursor", "explain"}}

// entriesQuery reads the parameters. The strings of the query stay valid after
// the call.
func (s *Server) entriesQuery(c *call) (registry.EntriesQuery, error) {
	q := registry.EntriesQuery{Limit: defaultLimit}
	if err := c.parse(&entriesParameters); err != nil {
		return q, err
	}
	for _, p := range c.params {
		var err error
		switch value := strings.Clone(p.value); p.key {
		case "registry":
			q.Registry, err = value, c.knowsRegistry(value)
		case "prefix":
			q.Prefix = value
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
