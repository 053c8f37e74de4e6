package http

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

const (
	// entrySearchTime bounds the work of a search, and as well its wait for another one.
	entrySearchTime = 5 * time.Second
	// maxOffset bounds the memory of a search, which keeps all entries before its page.
	maxOffset     = 10_000
	maxEntryWords = 8
)

var entrySearchParameters = parameterSet{once: []string{"q", "registry", "state", "health", "sort", "offset", "limit"}}

// searchEntries answers GET /v1/entries/search. Each search passes over all of
// memory, so only one runs at a time.
func (s *Server) searchEntries(c *call) error {
	q, err := c.entrySearch()
	if err != nil {
		return err
	}
	// Filters may hide instances from a caller, and asking them about each entry
	// would cost too much.
	q.Bare = len(s.filters()) > 0 && !c.administers()
	if q.Bare && (q.Health != "" || q.Sort == "health" || q.Sort == "instances") {
		return problem.Forbidden.Because("this node has filters, so a search by health or instances needs a token with the scope admin")
	}
	select {
	case s.searching <- struct{}{}:
		defer func() { <-s.searching }()
	case <-time.After(entrySearchTime):
		c.ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, "1")
		return problem.RateLimited.Because("other searches of the entries are under way; try again")
	}
	ctx, cancel := context.WithTimeout(s.base, entrySearchTime)
	defer cancel()
	found := s.reader.searchEntries(ctx, q, c)
	for i := range found.Entries {
		s.addURL(&found.Entries[i].EntryRow)
	}
	return writeJSON(c, fasthttp.StatusOK, found)
}

func (r reader) searchEntries(ctx context.Context, q registry.EntrySearch, by caller) registry.FoundEntries {
	q.Reads = by.reads()
	return r.control.SearchEntries(ctx, q)
}

func (c *call) entrySearch() (registry.EntrySearch, error) {
	q := registry.EntrySearch{Limit: defaultLimit}
	if err := c.parse(&entrySearchParameters); err != nil {
		return q, err
	}
	for _, p := range c.params {
		var err error
		switch value := strings.Clone(p.value); p.key {
		case "q":
			if q.Words = strings.Fields(value); len(q.Words) > maxEntryWords {
				err = fmt.Errorf("%d words, the most is %d", len(q.Words), maxEntryWords)
			}
		case "registry":
			q.Registry, err = value, c.knowsRegistry(value)
		case "state":
			q.State, err = value, oneOf(value, entryStates)
		case "health":
			q.Health, err = value, oneOf(value, registry.EntryHealths)
		case "sort":
			q.Sort, q.Descending = strings.CutPrefix(value, "-")
			err = oneOf(q.Sort, registry.EntrySorts)
		case "offset":
			if q.Offset, err = strconv.Atoi(value); err != nil || q.Offset < 0 || q.Offset > maxOffset {
				err = fmt.Errorf("%q: a number from 0 to %d expected; narrow the search, or page through /v1/entries", value, maxOffset)
			}
		case "limit":
			q.Limit, err = parseLimit(value)
		}
		if err != nil {
			return q, problem.BadRequest(p.key, "%s: %v", p.key, err)
		}
	}
	return q, nil
}

var entryStates = []string{"fresh", "stale", "negative"}

// knowsRegistry returns an error unless the caller may read something of a registry.
func (c *call) knowsRegistry(name string) error {
	if known := c.registryNames(); !slices.Contains(known, name) {
		return errors.New(unknownRegistry(name, known))
	}
	return nil
}

func oneOf(value string, all []string) error {
	if last := len(all) - 1; !slices.Contains(all, value) {
		return fmt.Errorf("%q: %s or %s expected", value, strings.Join(all[:last], ", "), all[last])
	}
	return nil
}
