// Package catalog is the face that lists all agents and MCP servers of this node
// in one catalogue: as an AI Catalog (version 0.9) and as the manifest of Agentic
// Resource Discovery (ARD, version 0.91). It also serves the server cards of MCP
// servers to which the entries lead.
//
// An entry keeps the identifier that its publisher gave it. The format lets
// nobody else make a name of the form urn:air, so other entries are named by
// their URL at this node.
package catalog

import (
	"fmt"
	"hash/fnv"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/model/paging"
	"github.com/edgecache/edgecache/registry"
)

const (
	mediaType = "application/ai-catalog+json"

	// most is how many entries a catalogue lists itself. A larger list is
	// divided into catalogues of about this size.
	most = 1000
)

// A format is one of the two forms of the catalogue.
type format struct {
	path string
	ard  bool
}

var formats = []format{{path: "/.well-known/ai-catalog.json"}, {path: "/.well-known/ard.json", ard: true}}

// Face returns the face.
func Face() face.Face {
	f := face.Face{Name: "catalog", Public: true, Routes: []face.Route{{Method: "GET", Pattern: "/mcp/{name}/server-card", Serve: serverCard}}}
	for _, form := range formats {
		f.Routes = append(f.Routes, face.Route{Method: "GET", Pattern: form.path, Serve: form.serve})
	}
	return f
}

// A part is what one catalogue lists: the names of one kind or, if kind is "", of
// all, whose hash has the remainder index when divided by of. A division by names
// would tell clients names that a filter hides from them.
type part struct {
	kind      registry.Kind
	index, of uint64
}

func (f format) serve(c face.Call) error {
	p, err := requested(c)
	if err != nil {
		return err
	}
	names, answer, err := p.names(c)
	if err != nil {
		return err
	}
	w := &writer{format: f, call: c, origin: c.Origin(), answer: answer, seen: map[string]bool{}}
	w.begin()
	for _, kind := range kinds {
		if list := names[kind]; len(list) > most && p.of == 1 {
			w.parts(kind, (len(list)+most-1)/most)
		} else if err := w.entries(kind, list); err != nil {
			return err
		}
	}
	if w.outage && len(w.seen) == 0 { // an empty catalogue would say that there is nothing
		return face.Fail(http.StatusServiceUnavailable, "the registries fail, and the node holds no entry of the catalogue")
	}
	if w.lacks {
		answer.Details |= registry.DetailPartial
	}
	return c.Write(answer, mediaType, w.end())
}

var kinds = []registry.Kind{registry.KindAgent, registry.KindMCP}

// requested returns the part that a URL written by [writer.parts] asks for, and
// everything for the plain path.
func requested(c face.Call) (part, error) {
	p := part{of: 1}
	kind, divided := c.Query("kind")
	if !divided {
		return p, nil
	}
	index, _ := c.Query("part")
	of, _ := c.Query("of")
	var errs [2]error
	p.kind = registry.Kind(kind)
	p.index, errs[0] = strconv.ParseUint(index, 10, 32)
	p.of, errs[1] = strconv.ParseUint(of, 10, 32)
	if errs[0] != nil || errs[1] != nil || p.index >= p.of || p.kind != registry.KindAgent && p.kind != registry.KindMCP {
		return p, face.Fail(http.StatusBadRequest, "there is no such part; follow the URLs in the catalogue without parameters")
	}
	return p, nil
}

// names returns the names of the part, by kind, and the state of the list. If the
// names of one kind are not known, those of the other are served.
func (p part) names(c face.Call) (map[registry.Kind][]registry.Key, *registry.Answer, error) {
	names, answer := map[registry.Kind][]registry.Key{}, &registry.Answer{Hit: true}
	var failed error
	known := false
	for _, kind := range kinds {
		if p.kind != "" && p.kind != kind {
			continue
		}
		list, err := p.namesOf(c, kind, answer)
		if err != nil {
			failed = err
			continue
		}
		known, names[kind] = known || len(list) > 0, list
	}
	if failed != nil && !known { // an empty catalogue would say that there is nothing
		return nil, nil, failed
	}
	if failed != nil {
		answer.Details |= registry.DetailPartial
	}
	return names, answer, nil
}

func (p part) namesOf(c face.Call, kind registry.Kind, answer *registry.Answer) ([]registry.Key, error) {
	var keys []registry.Key
	for page, err := range paging.Names(registry.NamesQuery{Kind: kind}, c.Names) {
		if err != nil {
			return nil, fmt.Errorf("names of kind %s: %w", kind, err)
		}
		for i := range page.Rows {
			if name := page.Rows[i].Name; p.of == 1 || hashOf(name)%p.of == p.index {
				keys = append(keys, registry.Key{Name: name})
			}
		}
		answer.Index, answer.Age = max(answer.Index, page.Index), max(answer.Age, page.Age)
		answer.Stale = answer.Stale || page.Stale
		if !page.Complete {
			answer.Details |= registry.DetailPartial
		}
	}
	return keys, nil
}

func hashOf(name string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(name))
	return h.Sum64()
}

// pathTo returns the URL path of a name, below the path of its protocol.
func pathTo(protocol, name string) string { return "/" + protocol + "/" + url.PathEscape(name) }

func timestamp(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
