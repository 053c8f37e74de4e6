package registry

import (
	"context"
	"errors"
	"time"
)

// An Engine answers lookups. In a node, the cache is the engine.
type Engine interface {
	// Lookup returns the answer for q.Name, and asks registries if it must. On
	// failure it returns a [*LookupError], and an Answer in which Index, Age
	// and Details are still valid: a name that does not exist has an index too.
	// A hit allocates nothing.
	Lookup(ctx context.Context, q *Query) (Answer, error)
	// Names returns one page of names in byte order.
	Names(ctx context.Context, q *NamesQuery) (NamesPage, error)
	// Subscribe follows changes. The caller must close the subscription.
	Subscribe(s Subscribe) Subscription
	Charger
}

// An Answer is a record with its freshness and the way in which the engine got
// it.
type Answer struct {
	Record    *Record // sealed; nil with an error
	Kind      Kind
	Index     uint64        // when the answer last changed on this node
	Age       time.Duration // since the registry last confirmed it
	TTL       time.Duration // freshness left; negative once stale
	Stale     bool
	Hit       bool    // answered without a call of a registry
	Stored    bool    // of a miss: kept for the next lookup
	Collapsed bool    // of a miss: another caller's fetch was shared
	Fwd       Forward // of a miss: why a registry was asked
	FwdStatus int     // of a miss: the registry's HTTP-like status, 0 unknown
	Details   Details

	// Limited says that the registry itself allows nobody to use the answer for
	// longer than Left, even as a stale one.
	Limited bool
	Left    time.Duration

	// Bound is the age up to which the engine serves the answer as a stale one.
	// 0: the engine does not say.
	Bound time.Duration

	original *Record // see Result.Original; nil: no filter has replaced Record
}

// Lags reports whether the answer is stale because the node may lack a newer one. A frozen answer is stale
// too, but on a node that is synced it is the one that clients are meant to get. So a protocol that has rules for
// an outage asks this, and tells of the age by Stale.
func (a *Answer) Lags() bool {
	return a.Stale && a.Details&(DetailFrozen|DetailUnsynced) != DetailFrozen
}

// Forward says why a registry was asked, in the words of RFC 9211.
type Forward uint8

// The reasons to ask a registry.
const (
	ForwardMiss    Forward = iota // nothing was held
	ForwardStale                  // what was held was not fresh
	ForwardRequest                // what was held was older than the request allows
)

func (f Forward) String() string {
	switch f {
	case ForwardStale:
		return "stale"
	case ForwardRequest:
		return "request"
	}
	return "miss"
}

// Details is a set of reasons why an answer is as it is.
type Details uint16

// The details of Cache-Status, in the order in which they are written.
const (
	DetailSWR Details = 1 << iota // stale-while-revalidate
	DetailSIE                     // stale-if-error
	DetailVerifyTimeout
	DetailInvalidated
	DetailEmptyUnconfirmed
	DetailNegative
	DetailDisk
	DetailPeer
	DetailPartial
	DetailUnsynced
	DetailFrozen   // see [Freeze]
	DetailUnshared // a web site's response has no lifetime, so it is stored only for revalidation
	DetailTicket   // a response may be made for one request, so it is stored only to be compared with the next
)

// DetailTokens are the tokens of all details, by bit.
var DetailTokens = append(DetailNames[:], "frozen", "unshared", "ticket")

// DetailNames are the first of [DetailTokens]. Their number is part of their type, so it cannot grow.
var DetailNames = [...]string{"stale-while-revalidate", "stale-if-error", "verify-timeout", "invalidated",
	"empty-unconfirmed", "negative", "disk", "peer", "partial", "unsynced"}

// A NamesQuery asks for a page of names.
type NamesQuery struct {
	Registry string // "": all
	Prefix   string
	Kind     Kind   // "": any
	After    string // names above this one only
	Limit    int    // > 0
	Reads    *Reads // what the caller may read; the list has nothing else
	// Bounded leaves out names whose entries are too old to be served, where these stand
	// in for a list. A caller that looks each name up wants them, to learn that they fail.
	Bounded bool
	// NoCache has the lists loaded again. If that fails, the page is of those that are held.
	NoCache bool
	// Listed leaves out the registries that cannot list their names, unless none can.
	Listed bool
}

// A NamesPage is one page of a list, in byte order, one row per name.
type NamesPage struct {
	Rows     []NameRow
	Index    uint64 // when the list last changed
	Age      time.Duration
	Stale    bool
	Complete bool // every registry in question listed its names
	More     bool // names follow the last row
	Frozen   bool // it is stale only because a freeze adds names
}

// Lags is [Answer.Lags] for a page.
func (p *NamesPage) Lags() bool { return p.Stale && !p.Frozen }

// A NameRow is one name. Registry is the first registry, in configured order,
// that lists the name.
type NameRow struct {
	Name     string `json:"name"`
	Registry string `json:"registry"`
	Kind     Kind   `json:"kind"`
}

// Subscribe says what a subscription follows: single names, or all names with a
// prefix. It follows them in one registry or, if Registry is empty, as resolved
// through all registries.
type Subscribe struct {
	Registry string
	Names    []string
	Prefix   *string // nil: none; "" is all
	Kind     Kind
	Lists    bool   // wake for changes of the list of names only
	Resume   string // a token of an earlier subscription, "": none
	Reads    *Reads // what the caller may read; it hears of nothing else
	Authors  bool   // notices say who invalidated
}

// A Subscription collects names whose answer may have changed. Each name is
// pending at most once, so a slow reader does not make the subscription grow.
type Subscription interface {
	// Resumed reports whether the subscription goes on from Subscribe.Resume.
	// If it does, the names that have changed since then are pending. If not,
	// the caller must list all names again.
	Resumed() bool
	// Wake has a value whenever Take would return something.
	Wake() <-chan struct{}
	// Take appends the pending names to buf, and returns them with a token from
	// which another subscription can resume. If reset is true, too much has
	// changed, and the caller must list all names again.
	Take(buf []string) (names []string, token string, reset bool)
	// Pending returns how many names Take would return.
	Pending() int
	// Close ends the subscription.
	Close()
}

// A Result is a selected and filtered answer. Its zero value is ready to use
// and may be reused.
type Result struct {
	Answer
	Selection Selection
	Filters   []FilterOutcome
	Vary      string // request headers that filters read; "": none
	Private   bool
}

// Original returns the record without the weights and priorities that filters have given it.
func (r *Result) Original() *Record {
	if r.original != nil {
		return r.original
	}
	return r.Record
}

// Unfiltered returns the filters that have failed, so that the answer goes out
// without them. It allocates nothing if there are none.
func (r *Result) Unfiltered() (filters []string) {
	for i := range r.Filters {
		if r.Filters[i].Outcome == "skipped" {
			filters = append(filters, r.Filters[i].Filter)
		}
	}
	return filters
}

// A FilterOutcome is the outcome of one filter: "applied"; "min_keep" if the
// filter would have left too few instances, so that all of them stay; or
// "skipped" if it failed and the answer goes out without it.
type FilterOutcome struct{ Filter, Outcome string }

// An Answerer answers the requests of all protocols: it looks up a record,
// selects instances, and runs the filters.
type Answerer struct {
	Engine  Engine
	Filters func() []NamedFilter // in config order; nil: none
	// Found is told of each query that has found a record, before the filters run. It must not keep q. It may be nil.
	Found func(q *Query, rec *Record)
}

// Answer looks up q, selects instances, and runs the filters. It sets q.Attrs
// to attrs, which may be nil if there are no filters. After an error,
// out.Answer is valid as far as [Engine.Lookup] says.
func (a *Answerer) Answer(ctx context.Context, q *Query, attrs Attrs, out *Result) error {
	out.Filters, out.Vary, out.Private, out.Selection.Unsteady = out.Filters[:0], "", false, false
	var err error
	q.Attrs = attrs
	out.Answer, err = a.Engine.Lookup(ctx, q)
	if err != nil {
		return err
	}
	if a.Found != nil {
		a.Found(q, out.Record)
	}
	q.Select.Apply(out.Record, &out.Selection)
	if a.Filters == nil {
		return nil
	}
	return out.filter(a.Filters(), attrs, false)
}

// Judge is [Answerer.Answer] for a sealed record that the caller has already. It runs
// the given filters.
func Judge(filters []NamedFilter, attrs Attrs, rec *Record, s *Select, out *Result) error {
	out.Answer, out.Filters, out.Vary, out.Private = Answer{Record: rec, Kind: rec.Kind}, out.Filters[:0], "", false
	s.Apply(rec, &out.Selection)
	return out.filter(filters, attrs, false)
}

// StandIn returns the record that filters judge if there is none to show them.
func StandIn(key Key, kind Kind) *Record {
	rec := &Record{Key: key, Kind: kind}
	rec.Seal(0)
	return rec
}

// IsStandIn reports whether a sealed record comes from [StandIn]. Any other has an index.
func (r *Record) IsStandIn() bool { return r.Index == 0 }

// Deniers returns the filters up to the last one that may deny a name. Those before it
// count, because they choose what it sees.
func Deniers(filters []NamedFilter, key Key) []NamedFilter {
	for i := len(filters) - 1; i >= 0; i-- {
		if f := &filters[i]; !f.NeverDenies && f.covers(key) {
			return filters[:i+1]
		}
	}
	return nil
}

// filter runs the filters that cover the record, or only those of them that do more than prefer.
//
// A filter that never denies has nothing to decide if no instance is selected, as for a value
// or the request to a mirror. It is then asked only if its final verdict would spare the request
// a later filter's denial. If it fails there, that filter decides, so nothing gets past it.
func (r *Result) filter(filters []NamedFilter, attrs Attrs, withoutPreferences bool) error {
	for i := range filters {
		f := &filters[i]
		if !f.covers(r.Record.Key) || withoutPreferences && f.OnlyPrefers && !f.NeverDrops {
			continue
		}
		idle := f.NeverDenies && r.Selection.Len(r.Record) == 0
		spared := idle && (f.NeverFinal || Deniers(filters[i+1:], r.Record.Key) == nil)
		if !spared || len(r.Record.Instances) > 0 { // the document depends on the filter even if no instance is selected
			r.varyBy(f)
		}
		if spared {
			continue
		}
		err := f.Filter.Filter(attrs, r.Record, &r.Selection)
		if next := r.Selection.Reweighted; next != nil {
			r.original, r.Record, r.Selection.Reweighted = r.Original(), next, nil
		}
		switch {
		case err == nil:
			r.Filters = append(r.Filters, FilterOutcome{f.Name, "applied"})
		case err == ErrFinal: //nolint:errorlint // it is never wrapped
			r.Filters = append(r.Filters, FilterOutcome{f.Name, "applied"})
			return nil
		case err == ErrMinKeep || err == ErrMinKeepFinal: //nolint:errorlint // likewise
			r.Filters = append(r.Filters, FilterOutcome{f.Name, "min_keep"})
			if err == ErrMinKeepFinal { //nolint:errorlint // likewise
				return nil
			}
		case errors.Is(err, ErrDenied):
			return err
		case idle && !isNonBlocking(attrs):
			r.Filters = append(r.Filters, FilterOutcome{f.Name, "skipped"})
		case f.FailClosed, errors.Is(err, ErrFilterFailed):
			return &LookupError{Name: r.Record.Key.Name, Err: &filterError{filter: f.Name, cause: err}}
		default:
			r.Filters = append(r.Filters, FilterOutcome{f.Name, "skipped"})
		}
	}
	return nil
}

func (r *Result) varyBy(f *NamedFilter) {
	if f.Varies != "" {
		if r.Vary != "" {
			r.Vary += ", "
		}
		r.Vary += f.Varies
	}
	r.Private = r.Private || f.Private
}
