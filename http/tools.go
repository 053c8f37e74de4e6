package http

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/http/internal/toolsearch"
	"github.com/edgecache/edgecache/registry"
)

var toolParameters = parameterSet{once: []string{"search", "server", "limit", "cursor"}, filtered: true}

// atOnce is the time limit of the lookups for a list. They answer from memory,
// and what is stale or missing there is fetched in the background.
const atOnce = time.Nanosecond

// A toolSearch is a request for tools, and the answer as far as it is written.
type toolSearch struct {
	stale  bool          // one of the servers in the answer is
	age    time.Duration // of the oldest of them
	words  []string      // in lower case; a tool must have all of them
	server string        // a pattern of names; "": all
	names  registry.NamesQuery
	limit  int // of servers

	query   registry.Query
	result  registry.Result
	body    []byte
	found   []int
	servers int // written
	unknown int // servers that may have tools which the node does not know
	page    registry.NamesPage
	last    string // the last name that was looked at
	more    bool   // servers may follow after last
	vary    string // request headers that filters read
}

// tools answers GET /v1/tools.
func (s *Server) tools(c *call) error {
	t, err := c.toolSearch()
	if err != nil {
		return err
	}
	t.body = append(c.buffer(), `{"servers":[`...)
	for next := true; next; {
		page, err := s.reader.names(s.base, t.names, c)
		if err != nil {
			return retryIfNotReady(err)
		}
		page.Age = max(page.Age, t.page.Age)
		page.Stale = page.Stale || t.page.Stale
		t.page = page
		s.awaitParent(c, t)
		if err := s.searchPage(c, t); err != nil {
			return err
		}
		t.names.After = t.last
		next = page.More && !t.more
	}
	t.page.Age = max(t.page.Age, t.age)
	c.listHeaders(&t.page)
	c.viewStatus(t.page.Stale || t.stale)
	if t.vary != "" {
		c.vary(t.vary)
	}
	c.compressible(t.end())
	return nil
}

// toolSearch reads the parameters.
func (c *call) toolSearch() (*toolSearch, error) {
	t := &toolSearch{limit: defaultLimit, names: registry.NamesQuery{Kind: registry.KindTools, Limit: maxLimit}}
	if err := c.parse(&toolParameters); err != nil {
		return nil, err
	}
	cursor := ""
	for _, p := range c.params {
		var err error
		switch p.key {
		case "search":
			t.words = toolsearch.Words(p.value)
		case "server":
			t.server = toolsearch.Glob(p.value)
		case "limit":
			t.limit, err = parseLimit(p.value)
		case "cursor":
			cursor = p.value
		default:
			continue // a filter reads it
		}
		switch {
		case err != nil:
			return nil, problem.BadRequest(p.key, "%s: %v", p.key, err)
		case strings.TrimSpace(p.value) == "":
			return nil, problem.BadRequest(p.key, "%s is empty; leave it out or give it a value", p.key)
		}
	}
	if cursor != "" {
		after, err := parseCursor(cursor, t.scope())
		if err != nil {
			return nil, problem.BadRequest("cursor", "cursor: %q is not of this search; give the cursor of the page before, with the same search and server", cursor)
		}
		t.names.After = after
	}
	return t, nil
}

// scope returns the query that a cursor of this search belongs to. No list of
// names has one like it, because no registry's name has a slash.
func (t *toolSearch) scope() *registry.NamesQuery {
	return &registry.NamesQuery{Registry: "tools/" + t.server, Prefix: strings.Join(t.words, " "), Kind: registry.KindTools}
}

// awaitParent gives a leaf a moment to get the lists of a page. A member keeps them warm,
// but a leaf may be new, or keep nothing warm.
func (s *Server) awaitParent(c *call, t *toolSearch) {
	if !s.deps.Control.IsLeaf() {
		return
	}
	var missing []registry.Key
	for _, row := range t.page.Rows {
		if t.server != "" && !registry.Match(t.server, row.Name) {
			continue
		}
		t.query = registry.Query{Registry: row.Registry, Name: row.Name, MaxAge: -1, Timeout: atOnce, Select: registry.DefaultSelect, Aside: true}
		if errors.Is(s.reader.answer(s.base, &t.query, c, &t.result), registry.ErrRegistryTimeout) {
			missing = append(missing, registry.Key{Registry: row.Registry, Name: row.Name})
		}
	}
	s.toolFinder.await(c, missing)
}

// searchPage writes the servers on a page of names, until the limit is reached.
func (s *Server) searchPage(c *call, t *toolSearch) error {
	for i := range t.page.Rows {
		row := &t.page.Rows[i]
		if t.servers == t.limit {
			t.more = true
			return nil
		}
		t.last = row.Name
		if t.server != "" && !registry.Match(t.server, row.Name) {
			continue
		}
		t.query = registry.Query{Registry: row.Registry, Name: row.Name, MaxAge: -1, Timeout: atOnce, Select: registry.DefaultSelect, Aside: true}
		err := s.reader.answer(s.base, &t.query, c, &t.result)
		t.vary = cmp.Or(t.result.Vary, t.vary)
		switch {
		case errors.Is(err, registry.ErrUnsynced):
			return err
		case errors.Is(err, registry.ErrNotFound), errors.Is(err, registry.ErrDenied), errors.Is(err, registry.ErrFilterFailed):
		case s.hides(c, row.Name):
		case err != nil:
			t.addUnknown(row, err)
		default:
			c.tellUnfiltered(t.result.Unfiltered())
			t.add(row, s.toolIndexOf(t.result.Record))
		}
	}
	return nil
}

// toolIndexOf returns the index of a record of kind tools. It is made once, and
// kept with the record.
func (s *Server) toolIndexOf(rec *registry.Record) *toolsearch.Index {
	if index, ok := rec.Derived(&s.toolIndex).(*toolsearch.Index); ok {
		return index
	}
	return rec.Derive(&s.toolIndex, toolsearch.NewIndex(rec.Document)).(*toolsearch.Index)
}

// hides reports whether a filter hides the MCP server itself. Filters may cover
// the registry that lists the server, and not the one that has its tools. A
// server of which that is not known yet is hidden.
func (s *Server) hides(c *call, name string) bool {
	if len(s.filters()) == 0 {
		return false
	}
	var out registry.Result
	q := registry.Query{Kind: registry.KindMCP, Name: name, MaxAge: -1, Timeout: atOnce, Select: registry.DefaultSelect, Aside: true}
	err := s.reader.judge(s.base, &q, c, &out)
	c.tellUnfiltered(out.Unfiltered())
	return err != nil && !errors.Is(err, registry.ErrNotFound)
}

// add writes a server with the tools that match. In a search, it leaves out a
// server without any.
func (t *toolSearch) add(row *registry.NameRow, index *toolsearch.Index) {
	if index.Private {
		t.unknown++
	}
	t.found = index.Find(t.found[:0], t.words)
	if len(t.found) == 0 && len(t.words) > 0 {
		return
	}
	state := "fresh"
	if t.result.Stale {
		state, t.stale = "stale", true
	}
	t.age = max(t.age, t.result.Age)
	t.begin(row, state)
	t.body = strconv.AppendInt(append(t.body, `,"age_ms":`...), max(t.result.Age.Milliseconds(), 0), 10)
	t.body = append(t.body, index.Server...)
	if index.Private {
		t.body = append(t.body, `,"private":true}`...)
		return
	}
	t.body = append(t.body, `,"tools":[`...)
	for i, at := range t.found {
		if i > 0 {
			t.body = append(t.body, ',')
		}
		t.body = append(t.body, index.Tools[at]...)
	}
	t.body = append(t.body, "]}"...)
}

// addUnknown writes a server that has not answered yet, with the reason. A
// search only counts it.
func (t *toolSearch) addUnknown(row *registry.NameRow, err error) {
	t.unknown++
	if len(t.words) > 0 {
		return
	}
	t.begin(row, "unknown")
	if l, ok := errors.AsType[*registry.LookupError](err); ok && len(l.Registries) > 0 && l.Registries[0].Err != nil {
		t.body = toolsearch.AppendField(t.body, "error", l.Registries[0].Err.Error())
	}
	t.body = append(t.body, '}')
}

func (t *toolSearch) begin(row *registry.NameRow, state string) {
	if t.servers++; t.servers > 1 {
		t.body = append(t.body, ',')
	}
	t.body = registry.AppendString(append(t.body, `{"name":`...), row.Name)
	t.body = toolsearch.AppendField(t.body, "registry", row.Registry)
	t.body = toolsearch.AppendField(t.body, "state", state)
}

// end completes the answer.
func (t *toolSearch) end() []byte {
	b := strconv.AppendInt(append(t.body, `],"unknown":`...), int64(t.unknown), 10)
	b = strconv.AppendBool(append(b, `,"complete":`...), t.page.Complete)
	if t.more {
		b = append(appendCursor(append(b, `,"cursor":"`...), t.scope(), t.last), '"')
	}
	return append(b, '}')
}
