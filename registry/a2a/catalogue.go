package a2a

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// The types of the entries that are read. A catalogue may have others.
const (
	typeAgentCard = "application/a2a-agent-card+json"
	typeCatalogue = "application/ai-catalog+json"
)

// An entry is one thing that a catalogue names. It has a URL, or the document
// itself.
type entry struct {
	Identifier string          `json:"identifier"`
	Type       string          `json:"type"`
	MediaType  string          `json:"mediaType"` // the name of Type in older catalogues
	URL        string          `json:"url"`
	Data       json.RawMessage `json:"data"`

	updated time.Time
	where   string // in its catalogue
}

// parseCatalogue returns the agents and catalogues that a catalogue names. It
// reads both AI catalogues and ARD manifests, whose entries agree in what
// matters here. An entry may be a whole catalogue, whose entries then take its
// place. Entries that cannot be read are data errors.
func parseCatalogue(data []byte) ([]entry, []registry.DataError, error) {
	return parseNested(data, "", 0)
}

func parseNested(data []byte, within string, depth int) (entries []entry, dataErrors []registry.DataError, err error) {
	var catalogue struct {
		Entries *[]json.RawMessage `json:"entries"`
	}
	if err := json.Unmarshal(data, &catalogue); err != nil {
		return nil, nil, fmt.Errorf("no catalogue: %w", err)
	}
	if catalogue.Entries == nil {
		return nil, nil, errors.New("no catalogue: a list in the field entries expected")
	}
	for i, raw := range *catalogue.Entries {
		e := entry{where: fmt.Sprintf("%sentries[%d]", within, i)}
		inner, innerDataErrors, err := e.read(raw, depth)
		if err != nil {
			dataErrors = append(dataErrors, registry.DataError{Where: e.where, Err: err})
		}
		entries, dataErrors = append(entries, inner...), append(dataErrors, innerDataErrors...)
	}
	return entries, dataErrors, nil
}

// read reads the JSON of an entry. It returns the entry itself, those of the
// catalogue in it, or nothing if it is something else than these.
func (e *entry) read(raw []byte, depth int) ([]entry, []registry.DataError, error) {
	if err := json.Unmarshal(raw, e); err != nil {
		return nil, nil, err
	}
	if e.Type == "" {
		e.Type = e.MediaType
	}
	e.Type, _, _ = strings.Cut(strings.ToLower(e.Type), ";")
	embedded := len(e.Data) > 0 && string(e.Data) != "null"
	switch {
	case e.Type != typeAgentCard && e.Type != typeCatalogue:
		return nil, nil, nil
	case e.URL == "" && !embedded:
		return nil, nil, errors.New("url or data expected")
	case e.URL != "":
		e.Data = nil
	case e.Type == typeAgentCard && len(e.Data) > maxCard:
		return nil, nil, fmt.Errorf("data: larger than the cap of %s", registry.Size(maxCard))
	case e.Type == typeCatalogue && depth == maxDepth:
		return nil, nil, errTooDeep
	case e.Type == typeCatalogue:
		return parseNested(e.Data, e.where+".data.", depth+1)
	}
	e.updated = updatedAt(raw)
	return []entry{*e}, nil, nil
}

var errTooDeep = fmt.Errorf("catalogues are nested deeper than %d, and are not read any further", maxDepth)

// updatedAt returns the time at which an entry was changed. It is the zero time
// if the entry has none that can be read, because little depends on it.
func updatedAt(raw []byte) time.Time {
	var e struct {
		UpdatedAt time.Time `json:"updatedAt"`
	}
	if json.Unmarshal(raw, &e) != nil {
		return time.Time{}
	}
	return e.UpdatedAt
}

// at returns the place that the entry names.
func (e *entry) at(catalogue *url.URL) (place, error) {
	u, err := catalogue.Parse(e.URL)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" {
		return place{}, fmt.Errorf("%.100q: an https URL expected", e.URL)
	}
	u.User, u.Fragment = nil, ""
	return place{url: u}, nil
}

// nameOf returns the name of an agent in a catalogue: its identifier without the
// scheme, and with colons in place of slashes. So it is a single segment of a
// path, and depends on nothing but the identifier. An agent without an
// identifier has the URL of its card as one.
func nameOf(e *entry, at place) string {
	id := e.Identifier
	if id == "" && at.url != nil {
		id = at.shown()
		for _, path := range cardPaths {
			id = strings.TrimSuffix(id, path)
		}
	}
	for _, scheme := range []string{"urn:air:", "urn:", "https://", "http://"} {
		if len(id) > len(scheme) && strings.EqualFold(id[:len(scheme)], scheme) {
			id = id[len(scheme):]
			break
		}
	}
	return strings.Join(strings.FieldsFunc(id, func(r rune) bool { return r == '/' || r == ':' }), ":")
}
