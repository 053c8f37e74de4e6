package http

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/http/internal/toolsearch"
)

const (
	defaultHits = 10
	mostQuery   = 64 << 10 // bytes
)

var searchParameters = parameterSet{once: []string{"q", "limit"}, filtered: true}

// searchTools answers GET and POST /v1/tools/search.
func (s *Server) searchTools(c *call) error {
	query, limit, err := c.searchRequest()
	if err != nil {
		return err
	}
	found, err := c.SearchTools(query, limit)
	if err != nil {
		return err
	}
	return c.writeFound(found, found.Coverage)
}

// searchSkills answers GET and POST /v1/skills/search.
func (s *Server) searchSkills(c *call) error {
	query, limit, err := c.searchRequest()
	if err != nil {
		return err
	}
	found, err := c.SearchSkills(query, limit)
	if err != nil {
		return err
	}
	return c.writeFound(found, found.Coverage)
}

// searchRequest reads the parameters or, of a POST, the body.
func (c *call) searchRequest() (query string, limit int, err error) {
	if c.ctx.IsPost() {
		return c.searchBody()
	}
	if err := c.parse(&searchParameters); err != nil {
		return "", 0, err
	}
	if text, ok := c.Query("limit"); ok {
		if limit, err = parseLimit(text); err != nil {
			return "", 0, problem.BadRequest("limit", "limit: %v", err)
		}
	}
	query, _ = c.Query("q")
	return query, limit, nil
}

func (c *call) searchBody() (query string, limit int, err error) {
	if err := c.parse(&batchParameters); err != nil {
		return "", 0, err
	}
	if !isJSON(c.ctx) {
		return "", 0, problem.WrongMediaType.Because("Content-Type %q: application/json expected", c.ctx.Request.Header.ContentType())
	}
	err = decodeObject(c.ctx.PostBody(), "", map[string]fieldDecoder{
		"q":     decodeString(&query),
		"limit": func(raw []byte, _ string) (err error) { limit, err = parseLimit(string(raw)); return err },
	})
	return query, limit, err
}

func (c *call) writeFound(found any, of toolsearch.Coverage) error {
	body, err := json.Marshal(found)
	if err != nil {
		return fmt.Errorf("the answer of a search: %w", err)
	}
	c.setNumber(headerAge, uint64(of.AgeMS/1000))
	c.viewStatus(of.Stale)
	c.setHeader(headerCacheControl, "no-cache")
	c.vary("Accept-Encoding")
	c.compressible(body)
	return nil
}

var _ toolsearch.Searcher = (*call)(nil)

// SearchTools implements [toolsearch.Searcher].
func (c *call) SearchTools(query string, limit int) (toolsearch.Tools, error) {
	found := toolsearch.Tools{Tools: []toolsearch.Tool{}}
	var err error
	found.Coverage, err = c.rank(c.port.server.toolFinder, query, limit, func(server string, e *toolsearch.Entry, s toolsearch.Standing) {
		found.Tools = append(found.Tools, toolsearch.Tool{Server: server, Name: e.Name, Title: e.Title, Description: e.Description, Standing: s})
	})
	return found, err
}

// SearchSkills implements [toolsearch.Searcher].
func (c *call) SearchSkills(query string, limit int) (toolsearch.Skills, error) {
	found := toolsearch.Skills{Skills: []toolsearch.Skill{}}
	var err error
	found.Coverage, err = c.rank(c.port.server.skillFinder, query, limit, func(agent string, e *toolsearch.Entry, s toolsearch.Standing) {
		found.Skills = append(found.Skills, toolsearch.Skill{Agent: agent, ID: e.Name, Name: e.Title, Description: e.Description, Tags: e.Tags, Standing: s})
	})
	return found, err
}

// rank calls add for the best entries, the best first.
func (c *call) rank(f *finder, query string, limit int, add func(name string, e *toolsearch.Entry, s toolsearch.Standing)) (toolsearch.Coverage, error) {
	if err := checkSearch(query, limit); err != nil {
		return toolsearch.Coverage{}, err
	}
	v, err := f.surveyFor(c)
	if err != nil {
		return toolsearch.Coverage{}, retryIfNotReady(err)
	}
	c.noteView(v.stale)
	hits := v.selection.Search(query, cmp.Or(limit, defaultHits))
	since := time.Since(v.began)
	for _, hit := range hits {
		of := &v.records[hit.Document]
		add(of.key.Name, hit.Entry, toolsearch.Standing{Registry: of.key.Registry, Score: hit.Score, AgeMS: (of.age + since).Milliseconds(), Stale: of.stale})
	}
	of := toolsearch.Coverage{AgeMS: (v.age + since).Milliseconds(), Stale: v.stale, Unknown: v.unknown + v.selection.Unknown, Complete: v.complete}
	if len(hits) == 0 {
		of.Unmatched = v.names()
	}
	return of, nil
}

func checkSearch(query string, limit int) error {
	switch {
	case strings.TrimSpace(query) == "":
		return problem.BadRequest("q", "q is missing or empty; give it a name, some words or a sentence")
	case len(query) > mostQuery:
		return problem.BadRequest("q", "q has %d bytes, the most is %d", len(query), mostQuery)
	case limit < 0 || limit > maxLimit:
		return problem.BadRequest("limit", "limit: %d: a number from 1 to %d expected", limit, maxLimit)
	}
	return nil
}
