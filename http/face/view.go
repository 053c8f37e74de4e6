package face

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/paging"
	"github.com/edgecache/edgecache/registry"
)

// A ViewQuery asks for one body that is made of many services.
type ViewQuery struct {
	// Key has whatever else the builder depends on, see [KeyOf]. Queries with equal
	// fields share a body.
	Key    string
	From   []string // registries, of which the first that lists a name counts; "" stands for all
	Prefix string
	Names  []string // sorted; if there are any, they take the place of the list of From[0]
	Select registry.Select
	Costly bool // the builder runs a client's expression, for which other views must not wait
	New    func() Builder
	// NewTags takes the place of New if the body needs only names and tags. The builder
	// gets them from the registry's own list where that has them.
	NewTags func() TagBuilder
	// Hash returns a hash of what moves the index although the body may not show it.
	// If it is nil, only the body counts.
	Hash func(*registry.Record) uint64
}

// A Builder makes the body of a view. It must not keep records or parts of them
// without a copy, because all services together may not fit into memory.
type Builder interface {
	Add(service *registry.Result) error
	// Finish returns the body, and a hash of what clients regard as its content.
	Finish(gaps *Gaps) (body Body, content uint64, err error)
}

// A TagBuilder also takes services that were not looked up.
type TagBuilder interface {
	Builder
	AddTags(name string, tags []string)
}

// Gaps say what a view lacks, see [List].
type Gaps struct {
	Unknown []string // empty if there are filters, which cannot judge a name without its record
	Lack    error
	Empty   error // Lack, if the view has no service at all
}

// A View is a body that is made of many services. Nobody may change its bytes.
type View struct {
	Body   Body
	Index  uint64          // moves when the content does; the bits that are a hash of it are equal on all nodes
	From   registry.Answer // as old and as stale as the worst part; a view that may lack something is stale
	Live   registry.Answer // the same without the parts that a freeze serves, see [registry.Answer.Lags]
	Lack   error           // why it may lack something; nil: it does not
	Listed bool            // lists of names were all that it took
}

// ErrUnlisted says that there is no view because a list of names is missing.
var ErrUnlisted = errors.New("a registry has not listed its services yet, or not within stale_if_error, or none can list them")

// An IncompleteError says that a view would lack services that the node may soon
// have.
type IncompleteError struct{ error }

func (e IncompleteError) Unwrap() error { return e.error }

// A page of lookups keeps its records alive even if the cache evicts them. Their size
// is known only afterwards, so the first page is short, and each later one has as many
// as should make pageBytes.
const (
	firstPage    = 256
	shortestPage = 32
	longestPage  = 4096
	pageBytes    = 4 << 20
)

// A survey is what one walk through the services of a view has found.
type survey struct {
	Gaps
	from     registry.Answer
	live     registry.Answer
	fresh    time.Duration // for how long all parts stay fresh
	left     time.Duration // for how long all parts may be served
	index    uint64        // the highest of all parts
	records  digest        // of the parts as their registries have them
	selected digest        // of the instances that the request and the filters have kept
	hashed   digest        // of what ViewQuery.Hash returns
	listed   uint64        // the highest index of the parts that came from a registry's list
	services int
	lookups  int
	bytes    int     // of the records that were looked up
	refused  string  // a registry in which a filter has refused a service
	held     []Found // the results of all lookups, unless they are more than a page
}

// A digest is a hash of a sequence of hashes.
type digest uint64

func (d *digest) add(hash uint64) {
	*d = (*d ^ digest(hash)) * 0x9e3779b97f4a7c15
	*d ^= *d >> 29
}

// A walk goes through the services of a view, page by page.
type walk struct {
	survey
	call     Call
	query    *ViewQuery
	engine   Engine
	filtered bool       // filters judge the lookups
	builder  Builder    // nil: the walk only surveys
	tags     TagBuilder // the same builder, if the query has NewTags
	known    []Found    // what the survey has held, which needs no second lookup

	unreadable error // see List
}

func (w *walk) run() error {
	w.from, w.fresh = registry.Answer{Hit: true, Age: 1}, time.Hour // without an age, the answer has no header Age
	w.left = math.MaxInt64
	keys, err := w.keys()
	if err != nil {
		return err
	}
	outage := w.live.Stale
	w.call.Select(w.query.Select)
	if err := w.lookUp(slices.DeleteFunc(keys, w.takeListed), outage); err != nil {
		return err
	}
	if w.services == 0 && w.Lack == nil {
		w.takeGaps(&List{Lack: w.unreadable})
	}
	if w.Lack != nil {
		w.include(0, true, true)
		w.from.Details |= registry.DetailPartial
	}
	if w.services == 0 {
		w.Empty = w.Lack
		return w.refusal()
	}
	return nil
}

// refusal returns the error of a filter that refuses the caller altogether, who would take
// an empty view for the truth.
func (w *walk) refusal() error {
	if w.refused != "" {
		return w.call.Admit(registry.Key{Registry: w.refused})
	}
	return nil
}

// discreet returns why a service is missing, without its name if a filter may hide that.
func (w *walk) discreet(lack error) error {
	if w.call.Screening("") == registry.ScreensNames {
		return namelessError{lack}
	}
	return lack
}

type namelessError struct{ error }

func (e namelessError) Error() string {
	if errors.Is(e.error, registry.ErrFilterFailed) {
		return "a filter has failed for a service"
	}
	return "a service could not be loaded from its registry"
}

func (e namelessError) Unwrap() error { return e.error }

// include lets the view be as old and as stale as one of its parts. lags is false for a stale part only if it is frozen.
func (s *survey) include(age time.Duration, stale, lags bool) {
	if stale == lags {
		s.live.Age, s.live.Stale = max(s.live.Age, age), s.live.Stale || lags
	}
	s.from.Age = max(s.from.Age, age)
	if stale {
		s.from.Stale, s.from.TTL, s.fresh = true, -time.Second, 0
	}
}

// keys returns the services of the view, in the order of their names.
func (w *walk) keys() (keys []registry.Key, err error) {
	q := w.query
	for _, name := range q.Names {
		keys = append(keys, registry.Key{Registry: q.From[0], Name: name})
	}
	if len(keys) > 0 {
		return keys, nil
	}
	for _, from := range q.From {
		for page, err := range paging.Names(registry.NamesQuery{Registry: from, Prefix: q.Prefix, Kind: registry.KindService, Listed: true}, w.call.Names) {
			if err != nil {
				return nil, err
			}
			if !page.Complete {
				return nil, ErrUnlisted
			}
			w.index = max(w.index, page.Index)
			w.include(page.Age, page.Stale, page.Lags())
			keys = slices.Grow(keys, len(page.Rows))
			for _, row := range page.Rows {
				keys = append(keys, registry.Key{Registry: row.Registry, Name: row.Name})
			}
		}
	}
	if len(q.From) > 1 {
		slices.SortStableFunc(keys, func(a, b registry.Key) int { return strings.Compare(a.Name, b.Name) })
		keys = slices.CompactFunc(keys, func(a, b registry.Key) bool { return a.Name == b.Name })
	}
	return keys, nil
}

// takeListed takes a service from its registry's list, and reports whether that
// was enough.
func (w *walk) takeListed(key registry.Key) bool {
	if w.query.NewTags == nil || w.filtered {
		return false
	}
	tags, index, ok := w.engine.ListedTags(key)
	if !ok {
		return false
	}
	w.note(key, index)
	w.listed = max(w.listed, index)
	if w.tags != nil {
		w.tags.AddTags(key.Name, tags)
	}
	return true
}

// note notes a service by an index that moves with its content.
func (s *survey) note(key registry.Key, index uint64) {
	s.services++
	s.index = max(s.index, index)
	s.records.add(hashOf(key.Name))
	s.records.add(index)
}

// lookUp looks up services, page by page.
func (w *walk) lookUp(keys []registry.Key, outage bool) error {
	if slices.EqualFunc(w.known, keys, func(f Found, k registry.Key) bool { return f.Key == k }) {
		return w.take(w.known, outage)
	}
	for length := firstPage; len(keys) > 0; {
		page, before := keys[:min(length, len(keys))], w.bytes
		found := w.call.LookupAll(registry.KindService, page)
		if err := w.take(found, outage); err != nil {
			return err
		}
		if w.bytes <= pageBytes && w.lookups <= longestPage {
			w.held = append(w.held, found...)
		} else {
			w.held = nil
		}
		each := 1 + (w.bytes-before)/len(page)
		keys, length = keys[len(page):], min(max(pageBytes/each, shortestPage), longestPage)
	}
	return nil
}

// take takes the results of one page.
func (w *walk) take(found []Found, outage bool) error {
	w.lookups += len(found)
	list, err := gapsIn(found, outage)
	if errors.Is(err, registry.ErrSurveyOver) {
		return err
	}
	if err != nil {
		return w.incomplete(w.discreet(err))
	}
	w.takeGaps(&list)
	w.unreadable = cmp.Or(w.unreadable, list.unreadable)
	for i := range found {
		f := &found[i]
		if f.Err == nil || errors.Is(f.Err, registry.ErrNotFound) {
			w.fresh = min(w.fresh, f.Result.TTL)
		}
		if errors.Is(f.Err, registry.ErrDenied) {
			w.refused = f.Key.Registry
		}
		if f.Err != nil {
			continue
		}
		out := &f.Result
		w.bytes += out.Record.Size()
		w.note(f.Key, out.Index)
		w.records.add(out.Original().Hash())
		w.selected.add(out.Selection.Tag(out.Record))
		w.include(out.Age, out.Stale, out.Lags())
		if out.Bound > 0 && out.Age <= out.Bound { // a watch may keep a service fresh beyond that
			w.left = min(w.left, out.Bound-out.Age)
		}
		if w.builder == nil {
			continue
		}
		if err := w.builder.Add(out); err != nil {
			return err
		}
		if w.query.Hash != nil {
			w.hashed.add(w.query.Hash(out.Record))
		}
	}
	return nil
}

func (w *walk) takeGaps(list *List) {
	if list.Lack == nil {
		return
	}
	w.Lack = w.discreet(list.Lack)
	w.records.add(1)
	if w.filtered {
		return
	}
	w.Unknown = append(w.Unknown, list.Unknown...)
	for _, name := range list.Unknown {
		w.records.add(hashOf(name))
	}
}

// incomplete returns the error of a view that is still loading. If memory is
// full, each try evicts what the last one has loaded.
func (w *walk) incomplete(err error) error {
	if w.engine.Full() {
		err = fmt.Errorf("cache.memory is too small to hold all services, so raise it: %w", err)
	}
	return IncompleteError{err}
}
