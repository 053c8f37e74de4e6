package catalog

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// A writer writes a catalogue.
type writer struct {
	format
	call   face.Call
	origin string
	answer *registry.Answer // of the whole catalogue, which is as old as its oldest entry
	body   []byte
	seen   map[string]bool // identifiers, each of which may occur once
	lacks  bool            // an entry could not be had
	outage bool            // that was because its registry fails
}

// An entry is one element of a catalogue.
type entry struct {
	identifier, mediaType, url string
	title, description         string
	version                    string
	updated                    int64
	tags, queries              []string
}

func (w *writer) begin() { w.body = append(w.body, `{"specVersion":"0.9","entries":[`...) }

func (w *writer) end() []byte { return append(w.body, "]}\n"...) }

// parts writes entries that lead to the parts of a list.
func (w *writer) parts(kind registry.Kind, of int) {
	for i := range of {
		at := fmt.Sprintf("%s%s?kind=%s&part=%d&of=%d", w.origin, w.path, kind, i, of)
		w.add(entry{identifier: at, mediaType: mediaType, url: at, title: fmt.Sprintf("%s, part %d of %d", kind, i+1, of)})
	}
}

// entries writes the entries for the names. It leaves out those that a filter
// hides from the client, and those that cannot be had now. It fails if the node
// refuses to answer.
func (w *writer) entries(kind registry.Kind, names []registry.Key) error {
	for len(names) > 0 {
		some := names[:min(len(names), most)]
		names = names[len(some):]
		for _, found := range w.call.LookupAll(kind, some) {
			if errors.Is(found.Err, registry.ErrUnsynced) {
				return found.Err
			}
			if found.Err != nil {
				w.lacks = w.lacks || !errors.Is(found.Err, registry.ErrNotFound) && !errors.Is(found.Err, registry.ErrDenied)
				w.outage = w.outage || errors.Is(found.Err, registry.ErrRegistryFailed) || errors.Is(found.Err, registry.ErrRegistryTimeout)
				continue
			}
			e := agentEntry(found.Result.Record, w.origin)
			if kind == registry.KindMCP {
				e = serverEntry(found.Result.Record, w.origin)
			}
			if e.url != "" {
				w.add(e)
				w.answer.Age, w.answer.Stale = max(w.answer.Age, found.Result.Age), w.answer.Stale || found.Result.Stale
			}
		}
	}
	return nil
}

func agentEntry(rec *registry.Record, origin string) entry {
	if rec.Document == nil {
		return entry{}
	}
	at := pathTo("a2a", rec.Key.Name)
	e := entry{mediaType: "application/a2a-agent-card+json", url: origin + at + "/.well-known/agent-card.json"}
	e.describe(rec, origin+at)
	if skills, _ := rec.Metadata.Get("skills"); skills != "" {
		e.tags = strings.Split(skills, ",")
	}
	e.queries = examples(rec.Document)
	return e
}

func serverEntry(rec *registry.Record, origin string) entry {
	if rec.Document == nil { // all its versions were deleted
		return entry{}
	}
	at := pathTo("mcp", rec.Key.Name)
	e := entry{mediaType: cardType, url: origin + at + "/server-card"}
	e.describe(rec, origin+at)
	return e
}

// describe fills in what both kinds have.
func (e *entry) describe(rec *registry.Record, own string) {
	e.identifier, _ = rec.Metadata.Get("identifier")
	if e.identifier == "" {
		e.identifier = own
	}
	if e.title, _ = rec.Metadata.Get("title"); e.title == "" {
		e.title = rec.Key.Name
	}
	e.description, _ = rec.Metadata.Get("description")
	e.version = rec.Latest()
	for i := range rec.Versions {
		if rec.Versions[i].Version == e.version {
			e.updated = rec.Versions[i].Updated
		}
	}
}

// add writes one entry. In an AI Catalog, an entry should not repeat what its
// card says.
func (w *writer) add(e entry) {
	if w.seen[e.identifier] {
		return
	}
	w.seen[e.identifier] = true
	if len(w.seen) > 1 {
		w.body = append(w.body, ',')
	}
	w.body = append(w.body, "\n{"...)
	w.field(`"identifier":`, e.identifier)
	w.field(`,"type":`, e.mediaType)
	w.field(`,"url":`, e.url)
	if w.ard || e.mediaType == mediaType {
		w.field(`,"displayName":`, e.title)
	}
	if w.ard {
		w.field(`,"description":`, e.description)
		w.field(`,"version":`, e.version)
		w.list(`,"capabilities":`, e.tags)
		w.list(`,"representativeQueries":`, e.queries)
	}
	if e.updated > 0 {
		w.field(`,"updatedAt":`, timestamp(e.updated))
	}
	w.body = append(w.body, '}')
}

func (w *writer) field(key, value string) {
	if value != "" {
		w.body = registry.AppendString(append(w.body, key...), value)
	}
}

func (w *writer) list(key string, values []string) {
	if len(values) == 0 {
		return
	}
	w.body = append(append(w.body, key...), '[')
	for i, v := range values {
		if i > 0 {
			w.body = append(w.body, ',')
		}
		w.body = registry.AppendString(w.body, v)
	}
	w.body = append(w.body, ']')
}

// mostQueries is how many examples of requests ARD expects at most.
const mostQueries = 5

// examples returns requests that an agent can answer, as its card gives them for
// its skills. ARD finds entries by them.
func examples(card []byte) []string {
	var c struct {
		Skills []struct {
			Examples []string `json:"examples"`
		} `json:"skills"`
	}
	_ = json.Unmarshal(card, &c) // without examples, the entry is still useful
	var list []string
	for round := 0; len(list) < mostQueries; round++ {
		found := false
		for _, s := range c.Skills {
			if round < len(s.Examples) && len(list) < mostQueries {
				list, found = append(list, s.Examples[round]), true
			}
		}
		if !found {
			break
		}
	}
	return list
}
