// Package traffic counts what clients get. Each server reports each request once, when it
// knows the answer. The node's status, history and metrics derive from those counts. The
// busiest clients and the forecast of an outage derive from a sample of the last hour's reads.
package traffic

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// An Outcome says how a request was answered.
type Outcome uint8

// A request that needs several lookups has the last of their outcomes in this order.
const (
	None     Outcome = iota // not known yet
	Local                   // the answer needs no source, as that of a login or a preflight
	Negative                // no such name
	Denied                  // by a filter
	Hit
	Revalidated // a mirror held a response, and asked the origin whether it is still true
	Miss
	Stale
	Pass // the source has answered past the cache
	Write
	Purge
	Refused // for its form, its token or a limit
	Aborted // the client left before the answer
	Error   // the source or the node has failed
	outcomes
)

var outcomeNames = [outcomes]string{"", "local", "negative", "denied", "hit", "revalidated", "miss", "stale", "pass", "write", "purge", "refused", "aborted", "error"}

func (o Outcome) String() string { return outcomeNames[o] }

// OfLookup returns the outcome of a request that gets the result of a lookup.
func OfLookup(a *registry.Answer, err error) Outcome {
	switch {
	case err == nil && a.Stale:
		return Stale
	case err == nil && a.Hit:
		return Hit
	case err == nil:
		return Miss
	case errors.Is(err, registry.ErrNotFound):
		return Negative
	case errors.Is(err, registry.ErrDenied):
		return Denied
	case errors.Is(err, registry.ErrNoRegistry), errors.Is(err, registry.ErrNotCached):
		return Refused
	case errors.Is(err, context.Canceled):
		return Aborted
	}
	return Error
}

// OfRelayed returns the outcome of a request that gets the source's own response.
func OfRelayed(status int, write bool) Outcome {
	switch {
	case isFailure(status):
		return Error
	case write:
		return Write
	}
	return Pass
}

func isFailure(status int) bool {
	return status >= http.StatusInternalServerError && status != http.StatusNotImplemented
}

// ReasonMethod is why a read passes that is no GET, such as a query in a POST.
const ReasonMethod = "method"

// ReasonName is why a read passes whose URL or headers are too long for the cache.
const ReasonName = "name"

// ReasonProxy is why a request passes that the node only forwards to Consul, Nacos or a name server.
const ReasonProxy = "proxy"

// ReasonHandler is why a read fails whose handler has failed although its fetches have not.
const ReasonHandler = "handler"

// ReasonFailedFilter is why a read fails that a filter has not judged.
const ReasonFailedFilter = "failed_filter"

// ReasonGuard is why the copy for a guard's fetch does not count in an outage.
const ReasonGuard = "guard"

// A Client is who asks, and in which protocol. Its strings are kept, so they must not change.
type Client struct {
	Address netip.Addr
	Token   string // its name
	Way     string // lookup, blocking, batch, list, watch, dns, nacos, mirror, binding, or the name of a face
}

// A Request is what one client has asked for, and what it got.
type Request struct {
	Client
	Source string // the registry or mirror; "": no single one
	// Name is the name in the cache, or "" for a list. A request that has passed without one
	// has its target here, without the first slash. People may only see [Request.Shown].
	Name    string
	URL     bool // Name is a mirror's name or a target
	Writes  bool // it is no read, whatever its outcome
	Outcome Outcome
	Reason  string   // why it went past the cache, even if it then failed; a constant
	Unmet   bool     // its If-Match or If-Unmodified-Since was false of the copy, or of the source's response
	Warms   bool     // it only fills the cache, so it says nothing of what clients read
	Held    bool     // a lookup has found an entry, and has missed only because that was too old
	Details *Details // nil: there are none

	// These are no part of Details, for which a hit would allocate.
	Detour  *Detour // nil: none is known
	Scan    *Scan   // not nil: the response may have a detour that is not known yet
	Headers Headers
	Page    bool // a browser asks a web site for a page

	MaxAge    time.Duration // the greatest age that the client takes, if HasMaxAge is set
	HasMaxAge bool
}

// Note adds a part of the work for a request. The part with the last outcome names the source.
func (r *Request) Note(o Outcome, source, name string) {
	if o > r.Outcome || o == r.Outcome && r.Source == "" {
		r.Outcome, r.Source, r.Name = o, source, name
	}
}

// NoteLookup is Note for a lookup.
func (r *Request) NoteLookup(asked registry.Key, a *registry.Answer, err error) {
	source := asked.Registry
	switch {
	case a.Record != nil:
		source = a.Record.Key.Registry
	case source == "":
		source = blamed(err)
	}
	outcome := OfLookup(a, err)
	if outcome > r.Outcome {
		r.Held = outcome == Miss && a.Fwd != registry.ForwardMiss
		if outcome == Error && errors.Is(err, registry.ErrFilterFailed) {
			r.Reason = ReasonFailedFilter
		}
	}
	r.Note(outcome, source, asked.Name)
}

// Settle corrects the outcome by the HTTP status of an answer that the node has made itself.
func (r *Request) Settle(status int) {
	switch {
	case r.Outcome >= Pass || r.Outcome == Denied:
	case isFailure(status):
		r.Outcome = Error
	case status == http.StatusNotFound && r.Outcome != None:
		r.Outcome = Negative
	case status >= http.StatusBadRequest:
		r.Outcome = Refused
	case r.Writes:
		r.Outcome = Write
	case r.Outcome == None:
		r.Outcome = Local
	}
}

type contextKey struct{}

// NewContext returns a context through which a proxy can describe the request that it passes on.
func NewContext(ctx context.Context, r *Request) context.Context {
	return context.WithValue(ctx, contextKey{}, r)
}

// FromContext returns the request of [NewContext], or nil.
func FromContext(ctx context.Context) *Request {
	r, _ := ctx.Value(contextKey{}).(*Request)
	return r
}

// blamed returns the first registry that has failed, or else the first that was asked. One that lists
// the name comes before all, or the coverage of another would count that name.
func blamed(err error) string {
	failed, ok := errors.AsType[*registry.LookupError](err)
	if !ok || len(failed.Registries) == 0 {
		return ""
	}
	for _, one := range failed.Registries {
		if one.Listed {
			return one.Registry
		}
	}
	for _, one := range failed.Registries {
		if one.Err != nil {
			return one.Registry
		}
	}
	return failed.Registries[0].Registry
}

// IsRead reports whether the client has wanted an answer from a source, and was allowed one.
func (r *Request) IsRead() bool {
	switch r.Outcome {
	case Local, Denied, Refused, Aborted, Purge:
		return false
	}
	return !r.Writes
}

// isUnanswerable reports whether a request that is no read would get no answer in an outage either.
func (r *Request) isUnanswerable() bool {
	return r.Outcome != Local && r.Outcome != Aborted && r.Outcome != Purge
}
