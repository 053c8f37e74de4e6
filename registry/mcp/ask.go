package mcp

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"runtime"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
	"github.com/edgecache/edgecache/registry/serverjson"
)

// apis are the paths of the API's versions. Some registries have only the older
// one.
var apis = []string{"/v0.1", "/v0"}

// An answer is a list of entries that the registry gave.
type answer struct {
	elements []serverjson.Element
	next     string // cursor of the next page; "" after the last
	body     []byte
	proof
	broken      []error  // why entries of the list were left out
	brokenNames []string // the name in each of these, or ""
}

// A proof says how new an answer, or the copy, is.
type proof struct {
	registry.Evidence
	date time.Time // the registry's own time at Asked
}

// and returns the proof for what was made of two answers.
func (p proof) and(other proof) proof {
	if p.date.IsZero() || other.date.Before(p.date) {
		p.date = other.date
	}
	return proof{p.And(other.Evidence), p.date}
}

// get asks for a list below the path of the API. It returns an error that
// matches [registry.ErrNotFound] if the registry has nothing there.
func (s *Source) get(ctx context.Context, name, path string, query url.Values) (*answer, error) {
	header := http.Header{"Accept": {"application/json"}}
	if registry.IsReadThrough(ctx) {
		header.Set("Cache-Control", "no-cache")
	}
	known := s.api.Load()
	var err error
	for _, api := range apis {
		if known != nil && *known != api {
			continue
		}
		var resp *fetch.Response
		resp, err = s.client.Get(ctx, fetch.Request{Path: api + path, Query: query, Header: header, Timeout: s.o.PageTimeout, Name: name,
			Exists: known != nil && name == ""})
		if errors.Is(err, registry.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		a, err := parse(resp.Body)
		if err != nil {
			if !strings.Contains(resp.MediaType, "json") {
				err = fmt.Errorf("%w; it is %q", err, resp.MediaType)
			}
			return nil, s.fail(fmt.Errorf("%s%s%s: %w", resp.Address, api, path, err))
		}
		s.api.Store(&api)
		a.proof = proof{resp.Evidence, resp.Evidence.Asked}
		if date, err := http.ParseTime(resp.Header.Get("Date")); err == nil {
			a.date = date.Add(-resp.Evidence.Age())
		}
		return a, nil
	}
	return nil, err
}

// A list is the list of entries in an answer.
type list struct {
	given   bool // the answer has one; some registries write an empty one as null
	entries []json.RawMessage
}

func (l *list) UnmarshalJSON(data []byte) error {
	l.given = true
	return json.Unmarshal(data, &l.entries)
}

// parse reads a list of entries. It leaves out entries that cannot be read.
func parse(body []byte) (*answer, error) {
	var page struct {
		Servers  list `json:"servers"`
		Metadata struct {
			NextCursor string `json:"nextCursor"`
			OldCursor  string `json:"next_cursor"` // its name until September 2025
		} `json:"metadata"`
	}
	if err := json.Unmarshal(body, &page); err != nil {
		return nil, fmt.Errorf("a list of MCP servers expected: %w", err)
	}
	if !page.Servers.given {
		return nil, errors.New(`a list of MCP servers expected, as in {"servers": […]}`)
	}
	a := &answer{next: cmp.Or(page.Metadata.NextCursor, page.Metadata.OldCursor), body: body}
	for i, raw := range page.Servers.entries {
		e, err := serverjson.Parse(raw)
		if err != nil {
			a.broken = append(a.broken, fmt.Errorf("servers[%d]: %w", i, err))
			a.brokenNames = append(a.brokenNames, nameIn(raw))
			continue
		}
		a.elements = append(a.elements, e)
		runtime.Gosched() // lookups must not wait until a whole page is read
	}
	if len(a.elements) == 0 && len(a.broken) > 0 && isFlat(page.Servers.entries[0]) {
		return nil, errors.New(`entries as in {"server": {"name": …}} expected; these have the flat form that the API gave up in September 2025`)
	}
	return a, nil
}

func isFlat(entry json.RawMessage) bool {
	var e struct {
		Name   string
		Server json.RawMessage
	}
	return json.Unmarshal(entry, &e) == nil && e.Name != "" && e.Server == nil
}

// fail wraps err as a failure of this registry.
func (s *Source) fail(err error) error {
	return &registry.UpstreamError{Registry: s.o.Name, Timeout: errors.Is(err, context.DeadlineExceeded),
		Harmless: errors.Is(err, context.Canceled), Err: err}
}
