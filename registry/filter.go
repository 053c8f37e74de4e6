package registry

import (
	"errors"
	"fmt"
	"net/netip"
)

// A Filter decides for each request which of the selected instances an answer
// holds. It may drop, reorder and reweight instances or deny the request, but must not
// change the record. If it returns an error other than [ErrFinal], it leaves
// sel as it was. It must be safe for concurrent use.
type Filter interface {
	Filter(attrs Attrs, rec *Record, sel *Selection) error
}

// A FilterFunc is a Filter made of one function.
type FilterFunc func(attrs Attrs, rec *Record, sel *Selection) error

// Filter calls f.
func (f FilterFunc) Filter(attrs Attrs, rec *Record, sel *Selection) error { return f(attrs, rec, sel) }

// A Rewriter changes documents before they are served. It must be safe for
// concurrent use.
type Rewriter interface {
	// Rewrite returns the document that the request gets instead of doc, or doc
	// itself. doc is the document of rec.Versions[version] or, for
	// [OwnDocument], the record's own, as the filters before this one have left
	// it. Rewrite must not change the bytes of doc.
	Rewrite(attrs Attrs, rec *Record, version int, doc []byte) ([]byte, error)
}

// Attrs are the attributes of a request that a filter may read. The strings may
// alias the request's buffers, so a filter must copy what it keeps. An
// attribute that the protocol does not have is absent.
type Attrs interface {
	// Header returns all lines of a header, joined by ", " or, for Cookie, by "; ".
	Header(name string) (string, bool)
	Query(name string) (string, bool)
	ClientIP() netip.Addr
	ClientZone() string
	// ClientToken returns the name of the client's token, or "" if the client needs none.
	ClientToken() string
}

// ListedAttrs are Attrs that know which headers the request has.
type ListedAttrs interface {
	Attrs
	// HeaderNames returns the names in lower case. The caller may keep them.
	HeaderNames() []string
}

// ZoneAttrs are Attrs whose client can choose its zone. NetworkZone returns the zone that
// the client has if it does not.
type ZoneAttrs interface {
	Attrs
	NetworkZone() string
}

// NonBlockingAttrs are Attrs of a request that a goroutine answers for which other clients
// wait. While NonBlocking returns true, a filter that would take long returns an error that
// matches [ErrFilterFailed] instead. The caller then asks again on another goroutine.
type NonBlockingAttrs interface {
	Attrs
	NonBlocking() bool
}

// ErrFinal is returned by a filter that has done its work and wants no later
// filter to run.
var ErrFinal = errors.New("final")

// A Deny is returned by a filter that refuses the request. It matches
// [ErrDenied].
type Deny struct {
	Filter string
	Status int // 0: 403
	Reason string
}

func (d *Deny) Error() string { return fmt.Sprintf("filter %s denied: %s", d.Filter, d.Reason) }

func (d *Deny) Unwrap() error { return ErrDenied }

// A filterError is the failure of a filter as clients may read it. Its text leaves out the cause, in which
// a plugin may quote its settings, a hidden instance or another client's request.
type filterError struct {
	filter string
	cause  error
}

func (e *filterError) Error() string {
	switch {
	case errors.Is(e.cause, ErrSurveyOver):
		return ErrSurveyOver.Error()
	case errors.Is(e.cause, ErrUnsynced): // the node itself refuses, in place of a filter that it does not run
		return fmt.Sprintf("%v: %s: %v", ErrFilterFailed, e.filter, e.cause)
	}
	return fmt.Sprintf("%v: %s has given no verdict; `edgecache status` says why", ErrFilterFailed, e.filter)
}

func (e *filterError) Unwrap() []error { return []error{ErrFilterFailed, e.cause} }

// Hidden reports whether an error is a denial with status 404. The client must not
// learn that the name exists.
func Hidden(err error) bool {
	deny, ok := errors.AsType[*Deny](err)
	return ok && deny.Status == 404
}

// A NamedFilter is a configured filter.
type NamedFilter struct {
	Name       string
	Filter     Filter
	Rewriter   Rewriter // nil: it changes no documents
	Generation int      // changes when another version takes the place of the filter
	Registries []string // globs; nil: all
	Services   []string // globs; nil: all
	FailClosed bool     // an error of the filter fails the request; otherwise the answer goes out without the filter
	Varies     string   // request headers it reads, for Vary
	Parameters []string // request parameters it reads
	Private    bool     // reads the client's address

	NeverDenies bool // so lists and writes need not ask it, nor do answers without instances
	NeverDrops  bool
	NeverFinal  bool // it never returns ErrFinal or ErrMinKeepFinal
	FallsBack   bool // a verdict that leaves no instance is ignored, so clients can get past it
	OnlyPrefers bool // what it drops is no secret, so documents keep that
}

func isNonBlocking(attrs Attrs) bool {
	a, ok := attrs.(NonBlockingAttrs)
	return ok && a.NonBlocking()
}

// covers reports whether the filter applies to the record.
func (f *NamedFilter) covers(k Key) bool {
	return MatchAny(f.Registries, k.Registry) && MatchAnyPath(f.Services, k.Name)
}
