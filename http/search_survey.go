package http

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/internal/toolsearch"
	"github.com/edgecache/edgecache/internal/model/paging"
	"github.com/edgecache/edgecache/registry"
)

const (
	// firstWait is how long a search waits for all the records that the node does not
	// hold. Without it, the first search of a registry that is not warm would be empty.
	firstWait = time.Second
	// waitAgain is the time after which a search waits again for a record that was late.
	waitAgain = 15 * time.Minute
	// mostSurveys bounds the memory of the kept surveys.
	mostSurveys = 16
)

// A finder has what the ranked searches of one kind of records share.
type finder struct {
	kind   registry.Kind
	corpus *toolsearch.Corpus
	engine face.Engine

	mu      sync.Mutex                 // protects the fields below
	surveys map[string]*survey         // by audience
	late    map[registry.Key]time.Time // when a search waited in vain
}

// A survey is what one caller finds by looking up all records of a kind. It never
// changes once it is made.
type survey struct {
	selection *toolsearch.Selection
	records   []surveyed // by the documents of the selection
	age       time.Duration
	stale     bool
	unknown   int
	complete  bool

	began   time.Time
	fresh   time.Duration // for how long the fresh records stay so
	version uint64
}

type surveyed struct {
	key   registry.Key
	age   time.Duration
	stale bool
}

func newFinder(kind registry.Kind, read toolsearch.Reader, engine face.Engine) *finder {
	return &finder{kind: kind, corpus: toolsearch.NewCorpus(read), engine: engine, surveys: map[string]*survey{}, late: map[registry.Key]time.Time{}}
}

// surveyFor returns what the caller may search. As with [face.Views], callers with the
// same rights share a survey until anything changes, unless there are filters.
func (f *finder) surveyFor(c *call) (*survey, error) {
	if len(c.port.server.filters()) > 0 {
		return f.survey(c)
	}
	audience, version := c.Audience().Key, f.engine.Version()
	f.mu.Lock()
	v := f.surveys[audience]
	f.mu.Unlock()
	if v != nil && v.holds(version) {
		return v, nil
	}
	v, err := f.survey(c)
	if err != nil {
		return nil, err
	}
	v.version = version
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.surveys, func(_ string, old *survey) bool { return !old.holds(version) })
	if len(f.surveys) < mostSurveys {
		f.surveys[audience] = v
	}
	return v, nil
}

func (v *survey) holds(version uint64) bool {
	return v.version == version && time.Since(v.began) < v.fresh
}

// names returns the sorted names of the records, which the caller may all read.
func (v *survey) names() []string {
	names := make([]string, len(v.records))
	for i := range v.records {
		names[i] = v.records[i].key.Name
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// A surveyor makes a survey.
type surveyor struct {
	survey
	call      *call
	kind      registry.Kind
	documents []toolsearch.Document
	query     registry.Query
	result    registry.Result
	missing   []registry.Key // the node is fetching them
	vary      string         // request headers that filters read
}

func (f *finder) survey(c *call) (*survey, error) {
	w := &surveyor{survey: survey{began: time.Now(), fresh: time.Hour}, call: c, kind: f.kind}
	if err := w.walk(); err != nil {
		return nil, err
	}
	if f.await(c, w.missing) {
		w = &surveyor{survey: survey{began: time.Now(), fresh: time.Hour}, call: c, kind: f.kind}
		if err := w.walk(); err != nil {
			return nil, err
		}
	}
	if w.vary != "" {
		c.vary(w.vary)
	}
	v := w.survey
	v.selection = f.corpus.Select(w.documents, f.engine)
	return &v, nil
}

func (w *surveyor) walk() error {
	for page, err := range paging.Names(registry.NamesQuery{Kind: w.kind}, w.names) {
		if err != nil {
			return err
		}
		w.age, w.stale, w.complete = max(w.age, page.Age), w.stale || page.Stale, page.Complete
		for i := range page.Rows {
			if err := w.look(registry.Key{Registry: page.Rows[i].Registry, Name: page.Rows[i].Name}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *surveyor) names(q *registry.NamesQuery) (registry.NamesPage, error) {
	s := w.call.port.server
	return s.reader.names(s.base, *q, w.call)
}

// look takes one record from memory.
func (w *surveyor) look(key registry.Key) error {
	c, s, out := w.call, w.call.port.server, &w.result
	w.query = registry.Query{Registry: key.Registry, Name: key.Name, MaxAge: -1, Timeout: atOnce, Select: registry.DefaultSelect, Aside: true}
	err := s.reader.answer(s.base, &w.query, c, out)
	if out.Vary != "" {
		w.vary = out.Vary
	}
	var document []byte
	var unfiltered []string
	if err == nil {
		document, _, unfiltered, err = s.reader.document(c, out.Record, registry.OwnDocument)
	}
	switch {
	case errors.Is(err, registry.ErrUnsynced):
		return err
	case errors.Is(err, registry.ErrNotFound), errors.Is(err, registry.ErrDenied), errors.Is(err, registry.ErrFilterFailed), errors.Is(err, registry.ErrNoDocument):
	case w.kind == registry.KindTools && s.hides(c, key.Name):
	case err != nil:
		if w.unknown++; errors.Is(err, registry.ErrRegistryTimeout) {
			w.missing = append(w.missing, key)
		}
	default:
		c.tellUnfiltered(out.Unfiltered())
		c.tellUnfiltered(unfiltered)
		w.take(key, document)
	}
	return nil
}

func (w *surveyor) take(key registry.Key, document []byte) {
	out := &w.result
	hash := out.Record.DocumentHash(registry.OwnDocument, document)
	w.documents = append(w.documents, toolsearch.Document{Key: key, Bytes: document, Hash: hash, Rewritten: hash != out.Record.Hash()})
	w.records = append(w.records, surveyed{key, max(out.Age, 0), out.Stale})
	w.age, w.stale = max(w.age, out.Age), w.stale || out.Stale
	if !out.Stale {
		w.fresh = min(w.fresh, out.TTL)
	}
	if out.Limited {
		w.fresh = min(w.fresh, out.Left)
	}
}

// await waits for records that are being fetched, and reports whether any has come. A
// server that hangs holds up one search, and not each.
func (f *finder) await(c *call, missing []registry.Key) (came bool) {
	s, end := c.port.server, time.Now().Add(firstWait)
	var out registry.Result
	for _, key := range missing {
		f.mu.Lock()
		_, late := f.late[key]
		f.mu.Unlock()
		if late {
			continue
		}
		q := registry.Query{Registry: key.Registry, Name: key.Name, MaxAge: -1, Timeout: max(time.Until(end), atOnce), Select: registry.DefaultSelect, Aside: true}
		if err := s.reader.answer(s.base, &q, c, &out); !errors.Is(err, registry.ErrRegistryTimeout) {
			came = true
			continue
		}
		f.mu.Lock()
		f.late[key] = end
		f.mu.Unlock()
	}
	return came
}

// sweep forgets what no search has needed lately.
func (f *finder) sweep(now time.Time) {
	f.corpus.Sweep(now, f.engine)
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.surveys)
	maps.DeleteFunc(f.late, func(_ registry.Key, at time.Time) bool { return now.Sub(at) > waitAgain })
}
