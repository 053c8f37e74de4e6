package http

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

// A caller is who asks, for filters and for the rules of its token.
type caller interface {
	registry.ZoneAttrs
	registry.ListedAttrs
	// reads returns what the caller may read; nil: all.
	reads() *registry.Reads
}

// A reader is the only way from a request to what the node holds. It tells the
// engine what the caller may read, so that no handler and no face can forget it.
type reader struct {
	answerer  *registry.Answerer
	control   Control
	filterSet *atomic.Pointer[filterSet] // only holders of Server.mu change it
	observes  bool                       // it reports each call of a filter, so it asks each only once
}

func newReader(answerer *registry.Answerer, control Control) reader {
	r := reader{answerer: answerer, control: control, filterSet: new(atomic.Pointer[filterSet])}
	r.filterSet.Store(&filterSet{replaced: make(chan struct{})})
	r.renewFilters(false) // records on the disk may have been served with other filters
	return r
}

// answer answers a lookup. A name that a filter hides is absent.
func (r reader) answer(ctx context.Context, q *registry.Query, by caller, out *registry.Result) error {
	err := r.judge(ctx, q, by, out)
	if err == nil || !r.denies(q.Registry) {
		return err
	}
	if r.keepsSecret(err, by, out.Original()) {
		err = r.absence(q, out)
	}
	if errors.Is(err, registry.ErrNotFound) { // a change of the filters may have hidden it, and all absences must look alike
		out.Index = max(out.Index, r.filterSet.Load().index(), contentBits+1)
	}
	return err
}

// judge is answer for those who may know that a filter hides a name.
func (r reader) judge(ctx context.Context, q *registry.Query, by caller, out *registry.Result) error {
	q.Reads = readsOf(q.Kind, by)
	filters := r.filterSet.Load() // first, or the verdict of an old filter could get the new index
	err := r.answerer.Answer(ctx, q, by, out)
	if out.Selection.Unsteady && !r.observes {
		r.noteVerdict(filters, q, by, out, err)
	}
	filters.raise(&out.Answer)
	if err != nil {
		return readableError(err, by.reads())
	}
	if out.Kind == registry.KindTools && len(r.filters()) > 0 {
		return r.judgeServer(ctx, q, by, out)
	}
	return nil
}

// judgeServer returns the filters' refusal of the MCP server whose tools are in out. The
// tools lack what filters judge a server by, such as its status and its packages.
func (r reader) judgeServer(ctx context.Context, tools *registry.Query, by caller, out *registry.Result) error {
	var server registry.Result
	q := registry.Query{
		Kind: registry.KindMCP, Name: out.Record.Key.Name, MaxAge: -1, Timeout: tools.Timeout, OnlyCached: tools.OnlyCached,
		Select: registry.DefaultSelect, Aside: true,
	}
	err := r.judge(ctx, &q, by, &server)
	out.Selection.Unsteady = out.Selection.Unsteady || server.Selection.Unsteady
	out.Private = out.Private || server.Private
	if server.Vary != "" && server.Vary != out.Vary {
		out.Vary = strings.TrimPrefix(out.Vary+", "+server.Vary, ", ")
	}
	if errors.Is(err, registry.ErrNotFound) || errors.Is(err, registry.ErrNoRegistry) || !errors.Is(err, registry.ErrFilterFailed) && !r.denies("") {
		return nil
	}
	return err // also if the server cannot be had, since a filter might deny it
}

// document returns a document as the caller may see it. picks are as for [registry.Answerer.RewrittenWith].
func (r reader) document(by caller, rec *registry.Record, version int, picks ...int32) (document []byte, mediaType string, unfiltered []string, err error) {
	document, mediaType, unfiltered, err = r.answerer.RewrittenWith(by, rec, version, picks)
	if err != nil {
		return nil, "", nil, readableError(err, by.reads())
	}
	return document, mediaType, unfiltered, nil
}

// names returns a page of names that no filter has judged, for callers that look each
// name up. Others need [reader.admittedNames].
func (r reader) names(ctx context.Context, q registry.NamesQuery, by caller) (registry.NamesPage, error) {
	q.Reads = by.reads()
	return r.answerer.Engine.Names(ctx, &q)
}

func (r reader) subscribe(to registry.Subscribe, by caller) registry.Subscription {
	to.Reads = readsOf(to.Kind, by)
	return r.answerer.Engine.Subscribe(to)
}

// kindOf returns the kind of a registry, which decides which rules count for it.
func (r reader) kindOf(name string) registry.Kind { return r.control.KindOf(name) }

func (r reader) allows(may *registry.Reads, in, name string) bool {
	return may.AllowEntry(r.kindOf(in), in, name)
}

func (r reader) notices(to registry.Subscribe, by caller) registry.Notices {
	to.Reads = by.reads()
	return r.control.Notices(to)
}

// explain returns what the node holds of the name in q. found is the record that
// the lookup gave, or nil.
func (r reader) explain(q *registry.Query, found *registry.Record, by caller) []registry.Account {
	q.Reads = by.reads()
	if found == nil {
		return r.control.Explain(q, "")
	}
	return r.control.Explain(q, found.Key.Registry)
}

// entries returns a page of cached entries. For a caller who may read only some, it
// looks for one more than the page has, so that more says nothing of the others.
func (r reader) entries(q registry.EntriesQuery, by caller) (rows []registry.EntryRow, more bool) {
	may := by.reads()
	if may == nil {
		return r.control.Entries(q)
	}
	for more = true; more && len(rows) <= q.Limit; {
		var page []registry.EntryRow
		page, more = r.control.Entries(q)
		if len(page) == 0 {
			break
		}
		last := &page[len(page)-1]
		q.After = registry.Key{Registry: last.Registry, Name: last.Name}
		rows = append(rows, slices.DeleteFunc(page, func(e registry.EntryRow) bool { return !r.allows(may, e.Registry, e.Name) })...)
	}
	if more = len(rows) > q.Limit; more {
		rows = rows[:q.Limit]
	}
	return rows, more
}

func (r reader) filters() []registry.NamedFilter {
	if r.answerer.Filters == nil {
		return nil
	}
	return r.answerer.Filters()
}

// personal reports whether two clients with the same request may get different answers.
func (r reader) personal() bool {
	return slices.ContainsFunc(r.filters(), func(f registry.NamedFilter) bool { return f.Private })
}

// reads returns what the caller's token allows it to read.
func (c *call) reads() *registry.Reads {
	if c.token == nil {
		return nil
	}
	return c.token.Reads
}

// readable returns what the caller may read of a report. It may refresh other names,
// too, but learns nothing of them.
func (c *call) readable(all []registry.ReportItem) []registry.ReportItem {
	if c.onlyChanges() {
		all = slices.DeleteFunc(slices.Clone(all), func(one registry.ReportItem) bool { return !c.token.MayChange(one.Registry) })
	}
	may := c.reads()
	if may == nil {
		return all
	}
	some := slices.DeleteFunc(slices.Clone(all), func(one registry.ReportItem) bool { return !c.port.server.reader.allows(may, one.Registry, one.Name) })
	for i := range some {
		if some[i].Error != "" {
			some[i].Error = withheld
		}
	}
	return some
}

// registryNames returns the registries of which the caller may read anything.
func (c *call) registryNames() []string {
	names := c.port.server.deps.RegistryNames()
	if may := c.reads(); may != nil {
		names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !may.ReachIn(c.port.server.reader.kindOf(name), name) })
	}
	return names
}

// MayRead implements [face.Call].
func (c *call) MayRead(registry string) bool { return c.reads().Reach(registry) }

// knownRegistries returns the registries that an error may name: those that the token may
// read, and those to which it is limited.
func (c *call) knownRegistries() []string {
	readable := c.registryNames()
	return slices.DeleteFunc(slices.Clone(c.port.server.deps.RegistryNames()), func(name string) bool {
		return !slices.Contains(c.token.Registries, name) && (c.onlyChanges() || !slices.Contains(readable, name))
	})
}

// onlyChanges reports whether the token reads nothing, and changes only some registries.
func (c *call) onlyChanges() bool {
	return c.token != nil && len(c.token.Registries) > 0 && !c.token.Allows(auth.ScopeRead)
}

// ofNames are the routes of the admin port whose answers are about names. The
// others are about the whole node, and so not for a caller who may read only some
// names.
var ofNames = []string{"/v1/entries", "/v1/entries/search", "/v1/invalidate", "/v1/invalidations/{id}", "/v1/refresh", "/v1/report"}

// checkWhole returns an error if the route tells more than the caller may read.
func (c *call) checkWhole(r *route) error {
	if c.reads() == nil || r.class != classAdmin || slices.Contains(ofNames, r.pattern) {
		return nil
	}
	return c.notWhole()
}

func (c *call) notWhole() error {
	return problem.Forbidden.Because("token %s may read only some names, and this is about the whole node", c.token.Name)
}

// keepPrivate keeps an answer out of caches that serve other callers, too, if
// those may read other names.
func (c *call) keepPrivate() {
	if c.reads() == nil {
		return
	}
	h := &c.ctx.Response.Header
	control := asString(h.Peek(headerCacheControl))
	if strings.HasPrefix(control, "private") || control == "no-store" {
		return
	}
	c.text = append(c.text[:0], "private"...)
	if control != "" {
		c.text = append(append(c.text, ", "...), control...)
	}
	h.SetBytesV(headerCacheControl, c.text)
}
