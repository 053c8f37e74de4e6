package mcp

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

const (
	maxLookups = 512  // in one step
	maxAsks    = 1000 // of the registries, for names that the node does not hold
)

// serveList answers with a page of the versions of all servers, in the order of
// their names and then of the texts of their versions.
func (n *names) serveList(c face.Call) error {
	q, err := parseQuery(c)
	if err != nil {
		return err
	}
	w := walk{call: c, names: n, query: q, state: registry.Answer{Hit: true, Age: 1}} // without an age, the answer has no header Age
	if err := w.run(); err != nil {
		return &face.Failure{Status: http.StatusServiceUnavailable, Detail: "no MCP server is known yet: " + err.Error(), RetryAfter: time.Second}
	}
	return w.write()
}

// A walk goes through the servers and collects the rows of a page, and one more
// if there is one.
type walk struct {
	call  face.Call
	names *names
	query
	rows     []row
	asks     int             // how many names a registry was asked for
	found    bool            // a name had a record
	failed   []face.Found    // the names that may have one that cannot be served
	unlisted bool            // an outage keeps names from the list
	next     cursor          // where the next page begins if this one ends early
	state    registry.Answer // the age and the freshness of the page
}

type row struct {
	registry.Answer
	version int
}

// run takes the first names from the engine. Only a request that needs more goes
// through the list of all names.
func (w *walk) run() error {
	if w.after.version != "" && w.fits(strings.ToLower(w.after.name)) {
		w.look([]registry.Key{{Name: w.after.name}})
	}
	page, err := w.call.Names(&registry.NamesQuery{Kind: registry.KindMCP, After: w.after.name, Limit: w.limit + 1})
	if err != nil {
		return err
	}
	w.include(page.Age, page.Stale, page.Complete)
	w.unlisted = page.Stale && !page.Complete
	first := make([]name, len(page.Rows))
	for i := range page.Rows {
		first[i] = name{page.Rows[i].Name, strings.ToLower(page.Rows[i].Name)}
	}
	w.through(first)
	if len(w.rows) > w.limit || !page.More || len(first) == 0 {
		return nil
	}
	last := first[len(first)-1].text
	rest, err := w.names.after(w.call, last, page.Index)
	if err != nil && len(w.rows) > 0 {
		w.endEarly()
		return nil
	}
	w.through(rest)
	return err
}

// endEarly lets the next page begin after the last row. A later name may be one that a
// filter hides, and the client can read the cursor.
func (w *walk) endEarly() {
	w.next = cursor{name: w.rows[len(w.rows)-1].Record.Key.Name, search: w.search}
}

// through looks up the names that fit, until the page is full. The steps grow,
// because a filter may deny most names. After many names that the registries had
// to be asked for, the page is short, but never empty: clients take an empty page
// for the last one.
func (w *walk) through(list []name) {
	step := w.limit + 1
	keys := make([]registry.Key, 0, step)
	for i := range list {
		if w.fits(list[i].lower) {
			keys = append(keys, registry.Key{Name: list[i].text})
		}
		if len(keys) < step && i < len(list)-1 {
			continue
		}
		if w.look(keys); len(w.rows) > w.limit {
			return
		}
		if w.asks >= maxAsks && len(w.rows) > 0 && i < len(list)-1 {
			w.endEarly()
			return
		}
		keys, step = keys[:0], min(2*step, maxLookups)
	}
}

// look looks up names, and adds the rows that they have.
func (w *walk) look(keys []registry.Key) {
	if len(keys) == 0 {
		return
	}
	var versions []int
	for _, f := range w.call.LookupAll(registry.KindMCP, keys) {
		if !f.Result.Hit {
			w.asks++
		}
		if f.Err != nil {
			known := errors.Is(f.Err, registry.ErrNotFound) || errors.Is(f.Err, registry.ErrDenied)
			if w.include(0, false, known); !known {
				w.failed = append(w.failed, f)
			}
			continue
		}
		w.found = true
		rec := f.Result.Record
		versions = slices.DeleteFunc(w.versions(versions[:0], rec), func(version int) bool { return w.isHidden(rec, version) })
		slices.SortFunc(versions, func(a, b int) int { return strings.Compare(rec.Versions[a].Version, rec.Versions[b].Version) })
		for _, i := range versions {
			w.rows = append(w.rows, row{f.Result.Answer, i})
		}
	}
}

// isHidden reports whether an entry may have remotes that a filter hides.
func (w *walk) isHidden(rec *registry.Record, version int) bool {
	if w.call.Screening(rec.Key.Registry) == registry.ScreensNothing {
		return false
	}
	_, _, err := w.call.Document(rec, version)
	return errors.Is(err, registry.ErrHiddenDocument)
}

// include lets the page be as old as its oldest part.
func (w *walk) include(age time.Duration, stale, complete bool) {
	w.state.Age, w.state.Stale = max(w.state.Age, age), w.state.Stale || stale
	if !complete {
		w.state.Details |= registry.DetailPartial
	}
}

// hidesFailure reports whether an empty page would deny servers that the registry may have.
func (w *walk) hidesFailure() bool {
	nothingWorks := !w.found && w.after.name == ""
	return w.unlisted || slices.ContainsFunc(w.failed, func(f face.Found) bool {
		return (nothingWorks || isOutage(f)) && w.mayTell(f)
	})
}

// isOutage is false for an entry that cannot be read or judged, which would fail the same page for ever.
func isOutage(f face.Found) bool {
	list, err := face.NewList([]face.Found{f}, true)
	return err != nil || len(list.Unknown) > 0
}

// mayTell reports whether the client may learn that a name has failed. A search or a cursor
// must not find out what a filter hides.
func (w *walk) mayTell(f face.Found) bool {
	if w.search == "" && w.after.name == "" {
		return true
	}
	if w.call.Screening("") < registry.ScreensNames {
		return true
	}
	lookup, ok := errors.AsType[*registry.LookupError](f.Err)
	return ok && len(lookup.Registries) > 0 && !slices.ContainsFunc(lookup.Registries, func(o registry.Outcome) bool {
		err := w.call.Admit(registry.Key{Registry: o.Registry, Name: f.Key.Name}) // it also fails for want of the record
		return errors.Is(err, registry.ErrDenied) || errors.Is(err, registry.ErrFilterFailed)
	})
}

func (w *walk) write() error {
	next := ""
	if w.next.name != "" {
		next = w.next.String()
	}
	if len(w.rows) > w.limit {
		w.rows = w.rows[:w.limit]
		last := &w.rows[w.limit-1]
		next = cursor{last.Record.Key.Name, last.Record.Versions[last.version].Version, w.search}.String()
	}
	var p page
	for i := range w.rows {
		r := &w.rows[i]
		p.add(w.call, &r.Answer, r.version)
		w.include(r.Age, r.Stale, true)
		if i == 0 || r.TTL < w.state.TTL {
			w.state.TTL = r.TTL
		}
	}
	if p.count == 0 && (p.lost || w.hidesFailure()) {
		return &face.Failure{Status: http.StatusServiceUnavailable, Detail: "the servers of this page cannot be loaded; edgecache status says why", RetryAfter: time.Second}
	}
	w.include(0, false, !p.lost)
	return w.call.Write(&w.state, mediaTypeJSON, p.finish(next))
}
