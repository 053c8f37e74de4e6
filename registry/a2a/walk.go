package a2a

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// These bound what catalogues can make a node do.
const (
	maxDepth      = 4        // of catalogues that name each other
	maxCatalogues = 100      // that are read
	maxAgents     = 10_000   // in all catalogues
	maxCatalogue  = 8 << 20  // bytes of one catalogue
	maxAll        = 64 << 20 // bytes of all catalogues
	parallel      = 8        // requests at a time
)

// A document is a catalogue at one place, with its last good content.
type document struct {
	at         place
	asked      time.Time         // when the newest request with a result began
	evidence   registry.Evidence // of the content
	base       string            // the URL from which the content came, after redirects
	err        error             // that result; nil: the content is current
	etag, date string
	size       int64
	entries    []entry
	dataErrors []registry.DataError
}

// absent reports whether the newest answer was that there is nothing.
func (d *document) absent() bool {
	up, ok := errors.AsType[*registry.UpstreamError](d.err)
	return ok && isAbsence(up)
}

// mayRecover reports whether the newest request has failed, and the server has not asked to be left alone.
func (d *document) mayRecover() bool {
	up, ok := errors.AsType[*registry.UpstreamError](d.err)
	return ok && !isAbsence(up) && !fault.Refuses(up)
}

// A walk reads all catalogues once, beginning with those of the operator.
type walk struct {
	*listing
	source  *Source
	since   time.Time                    // catalogues that were asked for since then are not asked for again
	tried   *document                    // is asked for despite its pause; nil: none
	reached map[string]*document         // by URL
	behind  map[string]registry.Evidence // by URL, for catalogues that a stale one names: the evidence for that one
	size    atomic.Int64                 // bytes of all catalogues
}

// walk needs the turn of the directory.
func (s *Source) walk(ctx context.Context, since time.Time) *listing {
	w := walk{source: s, since: since, reached: map[string]*document{}, behind: map[string]registry.Evidence{},
		listing: &listing{began: time.Now(), agents: map[string]*agent{}}}
	w.oldest = w.began
	if watch.IsTry(ctx) {
		w.tried = s.directory.longestFailed()
	}
	level := s.directory.roots
	for depth := 0; len(level) > 0; depth++ {
		found := w.read(ctx, level)
		level = nil
		for _, documents := range found {
			for _, d := range w.present(documents, depth) {
				level = append(level, w.add(d, depth)...)
			}
		}
	}
	s.directory.documents = w.reached
	return w.listing
}

// read returns the documents at the places of each catalogue, and asks for those
// that are due. A catalogue that was reached before is left out, so that a cycle
// ends.
func (w *walk) read(ctx context.Context, level [][]place) [][]*document {
	var requests sync.WaitGroup
	defer requests.Wait()
	slots := make(chan struct{}, parallel)
	found := make([][]*document, len(level))
	for i, places := range level {
		for _, at := range places {
			key := at.asked()
			if w.reached[key] != nil {
				continue
			}
			if len(w.reached) == maxCatalogues {
				w.leaveOut(at, registry.DataError{Err: fmt.Errorf("there are more than %d catalogues", maxCatalogues)})
				return found
			}
			d := w.source.directory.documents[key]
			if d == nil || d.at.ours != at.ours {
				d = &document{at: at}
			}
			w.reached[key] = d
			found[i] = append(found[i], d)
			due := w.since
			if d.err != nil {
				due = later(due, w.began.Add(-retryPause))
			}
			if !d.asked.Before(due) && d != w.tried {
				if d.asked.Before(w.oldest) {
					w.oldest = d.asked
				}
				w.size.Add(d.size)
				continue
			}
			requests.Go(func() {
				slots <- struct{}{}
				w.ask(ctx, d)
				<-slots
			})
		}
	}
	return found
}

// ask brings a document up to date. If that fails, the document keeps its
// content.
func (w *walk) ask(ctx context.Context, d *document) {
	asked := time.Now()
	call, _ := registry.MeterAge(ctx) // the evidence stays with the document, for the callers whom it concerns
	resp, err := w.source.get(call, d.at, outbound.Credentials{}, maxCatalogue, fetch.Request{
		ETag: d.etag, LastModified: d.date, Header: http.Header{"Accept": {typeCatalogue + ", application/json"}},
	})
	if errors.Is(ctx.Err(), context.Canceled) {
		return // that says nothing about the catalogue
	}
	d.asked, d.err = asked, nil
	switch {
	case errors.Is(err, registry.ErrNotModified):
	case err != nil:
		d.err = w.source.ofOne(d.at, err)
	default:
		entries, dataErrors, err := parseCatalogue(textfile.Decode(resp.Body))
		if err != nil {
			d.err = w.source.ofOne(d.at, fmt.Errorf("%s: %w", d.at.shown(), err))
			break
		}
		d.entries, d.dataErrors, d.size = entries, dataErrors, int64(len(resp.Body))
		d.etag, d.date, d.base = resp.ETag, changedAt(resp), resp.URL
	}
	if d.err == nil {
		d.evidence = resp.Evidence
	}
	if w.size.Add(d.size) > maxAll {
		d.err = w.source.ofOne(d.at, fmt.Errorf("%s: all catalogues together are larger than %s", d.at.shown(), registry.Size(maxAll)))
		d.entries, d.dataErrors, d.size, d.etag, d.date = nil, nil, 0, "", ""
	}
}

// present returns the documents of one catalogue that have entries, and notes
// what is wrong with the others. A catalogue need not be at all its places.
func (w *walk) present(documents []*document, depth int) []*document {
	var present []*document
	current := false
	for _, d := range documents {
		current = current || d.err == nil
	}
	for _, d := range documents {
		_, denied := errors.AsType[allowlist.Denial](d.err)
		switch {
		case current && d.absent():
			continue
		case depth > 0 && d.entries == nil && (denied || d.absent()): // the catalogue that names it is wrong
			w.leaveOut(d.at, registry.DataError{Err: d.err})
			continue
		case d.err != nil:
			w.missing = append(w.missing, d.err)
		}
		present = append(present, d)
	}
	return present
}

// add adds the agents of a catalogue, and returns the catalogues that it names.
func (w *walk) add(d *document, depth int) (nested [][]place) {
	for _, f := range d.dataErrors {
		w.leaveOut(d.at, f)
	}
	from := w.sighting(d)
	w.evidence = w.evidence.And(from.evidence)
	for i := range d.entries {
		e := &d.entries[i]
		at, err := e.at(d.at.url)
		switch {
		case err != nil:
		case e.Type == typeAgentCard:
			err = w.addAgent(e, at, from)
		case depth == maxDepth:
			err = errTooDeep
		default:
			nested = append(nested, []place{at})
			if from.stale {
				w.behind[at.asked()] = from.evidence
			}
		}
		if err != nil {
			w.leaveOut(d.at, registry.DataError{Where: e.where, Err: err})
		}
	}
	return nested
}

// sighting returns what holds for all agents in a catalogue.
func (w *walk) sighting(d *document) sighting {
	outer, behind := w.behind[d.at.asked()]
	return sighting{url: d.base, evidence: d.evidence.And(outer), stale: behind || d.err != nil || d.evidence.Stale}
}

func (w *walk) addAgent(e *entry, at place, from sighting) error {
	a := &agent{name: nameOf(e, at), identifier: e.Identifier, card: e.Data, updated: e.updated, from: from}
	if a.card == nil {
		a.places = []place{at}
	}
	if err := registry.CheckName(a.name); err != nil {
		return fmt.Errorf("identifier %.100q: %w", e.Identifier, err)
	}
	other := w.agents[a.name]
	switch {
	case other == nil && len(w.agents) == maxAgents:
		return fmt.Errorf("there are more than %d agents", maxAgents)
	case other != nil && other.identifier != a.identifier:
		return fmt.Errorf("identifier %.100q: its name %s is taken by %.100q", e.Identifier, a.name, other.identifier)
	case other == nil || a.updated.After(other.updated): // two entries with one identifier are versions of one agent
		w.agents[a.name] = a
	}
	return nil
}
